package compose

import (
	"cmp"
	"fmt"
	"iter"
	"path/filepath"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"holdfast/internal/host/textfile"
)

// UnsetUse is a place where a variable that is not set has an effect on the stack.
type UnsetUse struct {
	Variable string
	// Service is the full name of the service, or "" if the place is in a network, volume, secret or config.
	Service string
	// Field begins the paths of a service's fields that can depend on the variable, as the managers' diffs write them. It is empty if
	// only objects of other kinds can.
	Field string
	// IsOptional is set if the file passes the variable on without a value. That is harmless, unless a service loses a value.
	IsOptional bool
}

const (
	containerField = "spec.task.container"
	envField       = containerField + ".env"
)

// fieldOf returns UnsetUse.Field for the keys below a service.
func fieldOf(path []string) string {
	keyed := map[string]string{"environment": envField, "labels": containerField + ".labels", "deploy.labels": "spec.annotations.labels"}
	plain := map[string]string{
		"image": "spec.annotations.labels[" + labelImage + "]", "command": containerField + ".args", "entrypoint": containerField + ".command",
		"hostname": containerField + ".hostname", "user": containerField + ".user", "healthcheck": containerField + ".healthcheck",
		"volumes": containerField + ".mounts", "env_file": envField, "ports": "spec.endpoint", "networks": "spec.task.networks",
		"logging": "spec.task.logDriver", "deploy.placement": "spec.task.placement", "deploy.resources": "spec.task.resources",
	}

	for n := 1; n <= len(path); n++ {
		key := strings.Join(path[:n], ".")
		if field, isKeyed := keyed[key]; isKeyed && n < len(path) && !strings.Contains(path[n], "$") {
			return field + "[" + path[n] + "]"
		}
		if field := cmp.Or(keyed[key], plain[key]); field != "" {
			return field
		}
	}
	return "spec"
}

// unsetUses returns the places where some variables are used by what is deployed. Keys that are ignored or overridden do not count.
func (c *converter) unsetUses(written *sources, variables []string) (uses []UnsetUse) {
	if len(variables) == 0 {
		return nil
	}

	for section, k := range supportedKeys() {
		for name, object := range mappings(c.model, section) {
			if isUnused := (section == "networks" && !c.usedNetworks[name]) || (section == "volumes" && !c.usedVolumes[name]); isUnused {
				continue
			}

			definitions := written.definitions(written.merged, section, name)
			for path, text := range effectiveTexts(definitions, k[anyKey]) {
				if _, isKept := object[path[0]]; !isKept { // compose-go has removed it, or a switch has
					continue
				}
				for _, variable := range unsetIn(text, variables) {
					use := UnsetUse{Variable: variable}
					if section == "services" {
						use.Service, use.Field = c.scoped(name, ""), fieldOf(path)
					} else if section == "volumes" { // the spec of a mount defines its volume
						use.Field = containerField + ".mounts"
					}
					uses = append(uses, use)
				}
			}
		}
	}
	return uses
}

// effectiveTexts yields the values in the keys k of some definitions that no later definition replaces, with their paths.
func effectiveTexts(definitions []position, k keys) iter.Seq2[[]string, string] {
	return func(yield func([]string, string) bool) {
		var visit func(definitions []position, k keys, path []string) bool
		visit = func(definitions []position, k keys, path []string) bool {
			definitions = withoutReplaced(definitions, path)
			if n := len(definitions); n > 0 && definitions[n-1].node.Kind == yaml.ScalarNode {
				return len(path) == 0 || yield(path, definitions[n-1].node.Value)
			}

			for key, children := range childrenByKey(definitions, k) {
				if !visit(children.positions, children.keys, append(slices.Clip(path), key)) {
					return false
				}
			}
			return true
		}
		visit(definitions, k, nil)
	}
}

// withoutReplaced returns the definitions of the value at a path that contribute to the merged value.
func withoutReplaced(definitions []position, path []string) []position {
	isCommand := len(path) > 0 && slices.Contains([]string{"command", "entrypoint", "test"}, path[len(path)-1])
	for i, p := range slices.Backward(definitions) {
		switch {
		case p.node.Tag == "!reset":
			return definitions[i+1:]
		case p.node.Tag == "!override", isCommand:
			return definitions[i:]
		}
	}
	return definitions
}

// child has the definitions of a key or an entry, and the keys below it that count.
type child struct {
	positions []position
	keys      keys
}

// childrenByKey groups what some definitions contain, as far as it is in the keys k.
func childrenByKey(definitions []position, k keys) map[string]*child {
	all := map[string]*child{}
	for _, definition := range definitions {
		isList, seen := definition.node.Kind == yaml.SequenceNode, map[string]bool{}
		for key, p := range definition.children() {
			below, counts := k, true
			if !isList && k != nil {
				below, counts = k.below(key)
			}
			if isList && (key == "" || seen[key]) { // it replaces no other entry
				key = p.String()
			}
			if !counts || seen[key] { // a mapping's own key comes before one that it merges
				continue
			}

			seen[key] = true
			all[key] = cmp.Or(all[key], &child{keys: below})
			all[key].positions = append(all[key].positions, p)
		}
	}
	return all
}

// unsetIn returns which of some variables a text uses without a default.
func unsetIn(text string, variables []string) []string {
	var rep report
	isSet := func(name string) (string, bool) { return "x", !slices.Contains(variables, name) }
	_, _ = (&substitution{report: &rep}).substitute(text, isSet) // compose-go has accepted the text
	return distinct(rep.unsets)
}

// warnOfUnset warns about each variable that becomes an empty string.
func warnOfUnset(uses []UnsetUse, rep *report) {
	for _, use := range uses {
		rep.warn(fmt.Sprintf("variable %s is not set: using an empty string", use.Variable))
	}
}

// EnvFileWith returns the path of a file .env in the current folder, or beside the first Compose file, that sets one of some variables.
// It returns "" if there is none.
func (o Options) EnvFileWith(variables []string) string {
	for _, name := range []string{".env", filepath.Join(filepath.Dir(o.Files[0]), ".env")} {
		if !isRegular(under(o.Dir, name)) {
			continue
		}

		// The result is only advice, so a file that cannot be read counts as empty.
		text, _ := textfile.Read(under(o.Dir, name))
		found, _ := parseEnvFile(text, nil, map[string]string{})
		if slices.ContainsFunc(variables, func(variable string) bool { return found[variable] != "" }) {
			return name
		}
	}
	return ""
}
