package compose

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"

	"holdfast/internal/cli/yamltext"
)

// effective returns a Compose file with everything that is in the request: merged, with
// variables and env files resolved, and only with the services of the selected profiles.
// Loading this file again gives the same request. It needs no variables, except those that
// contain the data of secrets and configs.
//
// For a secret, it has the name of the file or variable with the data, but never the data itself.
func (c *converter) effective() (string, error) {
	sections, err := c.sections()
	if err != nil {
		return "", err
	}
	var out strings.Builder
	for _, name := range []string{"services", "networks", "volumes", "secrets", "configs"} {
		section, ok := sections[name].(map[string]any)
		if !ok || len(section) == 0 {
			continue
		}
		for key, one := range section {
			section[key] = escapeDollars(one)
		}
		text, err := yamltext.Compose(map[string]any{name: section})
		if err != nil {
			return "", fmt.Errorf("%s: %w", name, err)
		}
		out.Write(text)
	}
	return out.String(), nil
}

// sections returns compose-go's project as a tree. Its JSON leaves out the data of secrets, and
// of configs that come from a variable.
func (c *converter) sections() (map[string]any, error) {
	data, err := c.project.MarshalJSON()
	if err != nil {
		return nil, err
	}
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.UseNumber()
	var sections map[string]any
	if err := decoder.Decode(&sections); err != nil {
		return nil, err
	}
	for key, service := range mappings(sections, "services") {
		c.tidyService(key, service)
	}
	for _, network := range mappings(sections, "networks") {
		dropEmpty(network, "ipam")
	}
	for key, volume := range mappings(sections, "volumes") {
		if c.isClusterVolume(key) {
			volume[clusterSpec] = copyTree(c.raw("volumes", key, clusterSpec))
		}
	}
	for _, secret := range mappings(sections, "secrets") {
		delete(secret, "content") // in case compose-go ever includes it
	}
	return sections, nil
}

// tidyService removes the empty values that compose-go writes for keys which are not in the
// files, and restores values that it lost.
func (c *converter) tidyService(key string, service map[string]any) {
	for _, name := range []string{"command", "entrypoint"} {
		if service[name] == nil {
			delete(service, name)
		}
	}
	deploy := mapping(service, "deploy")
	// compose-go stores these with too little precision.
	if cpus := c.raw("services", key, "cpus"); cpus != nil {
		service["cpus"] = cpus
	}
	for _, which := range []string{"limits", "reservations"} {
		if cpus := c.raw("services", key, "deploy", "resources", which, "cpus"); cpus != nil {
			mapping(deploy, "resources", which)["cpus"] = fmt.Sprint(cpus)
		}
	}
	dropEmpty(deploy, "placement", "resources")
	dropEmpty(service, "deploy")
	volumes, _ := service["volumes"].([]any)
	for i, v := range volumes {
		v, ok := v.(map[string]any)
		if !ok {
			continue
		}
		// compose-go omits this value because it is the default in Compose. In Docker's stacks it is not.
		if bind := c.project.Services[key].Volumes[i].Bind; bind != nil && bool(bind.CreateHostPath) {
			mapping(v, "bind")["create_host_path"] = true
		}
		dropEmpty(v, "bind", "volume")
	}
}

// copyTree returns a deep copy. Volumes can share a spec through an alias, and escapeDollars must not change it twice.
func copyTree(node any) any {
	switch node := node.(type) {
	case []any:
		list := make([]any, len(node))
		for i, element := range node {
			list[i] = copyTree(element)
		}
		return list
	case map[string]any:
		copied := make(map[string]any, len(node))
		for key, value := range node {
			copied[key] = copyTree(value)
		}
		return copied
	}
	return node
}

// dropEmpty removes empty mappings.
func dropEmpty(node map[string]any, keys ...string) {
	for _, key := range keys {
		if below, ok := node[key].(map[string]any); ok && len(below) == 0 {
			delete(node, key)
		}
	}
}

// mappings returns the mappings in a section, by key.
func mappings(sections map[string]any, name string) map[string]map[string]any {
	found := map[string]map[string]any{}
	for key, one := range mapping(sections, name) {
		if one, ok := one.(map[string]any); ok {
			found[key] = one
		}
	}
	return found
}

// mapping returns the mapping at a path, or a new empty one.
func mapping(node map[string]any, path ...string) map[string]any {
	for _, key := range path {
		below, ok := node[key].(map[string]any)
		if !ok {
			return map[string]any{}
		}
		node = below
	}
	return node
}

// escapeDollars doubles each $ in the values of a tree, so that it is literal when the file is
// loaded again. Keys are not changed, because they cannot contain variables.
func escapeDollars(node any) any {
	switch node := node.(type) {
	case string:
		return strings.ReplaceAll(node, "$", "$$")
	case []any:
		for i, element := range node {
			node[i] = escapeDollars(element)
		}
	case map[string]any:
		for key, value := range node {
			node[key] = escapeDollars(value)
		}
	}
	return node
}
