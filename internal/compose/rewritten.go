package compose

import (
	"fmt"
	"maps"
	"strings"

	"go.yaml.in/yaml/v4"
)

// textKeys returns the mappings whose values are text, but in which Compose also accepts numbers, booleans and dates.
// compose-go parses such a value and formats it again, so 1.10 becomes 1.1.
func textKeys() keys {
	return keys{
		"services": {anyKey: {
			"environment": nil, "labels": nil, "sysctls": nil,
			"deploy":   {"labels": nil},
			"logging":  {"options": nil},
			"networks": {anyKey: {"driver_opts": nil}},
		}},
		"networks": {anyKey: {"labels": nil, "driver_opts": nil, "ipam": {"options": nil}}},
		"volumes":  {anyKey: {"labels": nil, "driver_opts": nil}},
		"secrets":  {anyKey: {"labels": nil, "driver_opts": nil}},
		"configs":  {anyKey: {"labels": nil}},
	}
}

// restoreValues gives the unquoted values that YAML has changed the text that the user typed. docs are those that the model was loaded
// from. It starts from the model, so that it leaves out a value that is overridden, or that belongs to a service which is not deployed.
func (s *sources) restoreValues(model map[string]any, docs []document) (restored []rereading) {
	for section, k := range textKeys() {
		for name, object := range mappings(model, section) {
			found := restoreIn(object, s.definitions(docs, section, name), k[anyKey], "")
			for _, r := range found {
				r.service = name
				if section == "services" {
					restored = append(restored, r)
				}
			}
		}
	}
	return restored
}

// restoreIn compares the keys k of a merged value with the definitions of that value. path is that of the value within its object.
func restoreIn(merged any, definitions []position, k keys, path string) (restored []rereading) {
	if k == nil {
		used := textValues(merged)
		for key, p := range lastValues(definitions) {
			if text, changed := rewrite(p.node); changed && used[key] == text {
				setText(merged, key, p.node.Value)
				restored = append(restored, rereading{section: path, name: key, before: text, place: p.String(), remedy: quoteRemedy})
			}
		}
		return restored
	}

	values, _ := merged.(map[string]any)
	for key, value := range values {
		below, isText := k.below(key)
		if !isText {
			continue
		}
		var children []position
		for _, p := range definitions {
			children = append(children, p.child(key))
		}
		restored = append(restored, restoreIn(value, children, below, strings.TrimPrefix(path+"."+key, "."))...)
	}
	return restored
}

// setText changes a value in what textValues reads.
func setText(merged any, key, text string) {
	switch merged := merged.(type) {
	case map[string]any:
		merged[key] = text
	case []any:
		for i, entry := range merged {
			if strings.HasPrefix(fmt.Sprint(entry), key+"=") {
				merged[i] = key + "=" + text
			}
		}
	}
}

// lastValues returns, for each key in the definitions of a mapping, the value that takes precedence.
func lastValues(definitions []position) map[string]position {
	last := map[string]position{}
	for _, definition := range definitions {
		own := map[string]position{}
		for key, p := range definition.children() {
			if _, overridden := own[key]; !overridden {
				own[key] = p
			}
		}
		maps.Copy(last, own)
	}
	return last
}

// textValues returns the values of a merged mapping as text. compose-go turns some mappings into lists of KEY=VALUE when it merges.
func textValues(merged any) map[string]string {
	values := map[string]string{}
	switch merged := merged.(type) {
	case map[string]any:
		for key, value := range merged {
			values[key] = fmt.Sprint(value)
		}
	case []any:
		for _, entry := range merged {
			key, value, _ := strings.Cut(fmt.Sprint(entry), "=")
			values[key] = value
		}
	}
	return values
}

// rewrite returns the text that compose-go makes of a value, and whether the user wrote something else. A null has a meaning of its
// own in Compose, and the author of a tag such as !!float has chosen the type.
func rewrite(n *yaml.Node) (string, bool) {
	var value any
	if n.Kind != yaml.ScalarNode || n.Style != 0 || n.ShortTag() == "!!str" || n.Decode(&value) != nil || value == nil {
		return "", false
	}
	text := fmt.Sprint(value)
	return text, text != n.Value
}
