package compose

import (
	"fmt"
	"maps"
	"regexp"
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

// warnOfRewrites reports the unquoted values that YAML has changed. It starts from the merged files, so that it does not report
// a value that is overridden, or that belongs to a service which is not deployed.
func (s *sources) warnOfRewrites(model map[string]any, rep *report) {
	for section, k := range textKeys() {
		for name, object := range mappings(model, section) {
			warnOfRewritesIn(object, s.definitions(s.merged, section, name), k[anyKey], rep)
		}
	}
}

// warnOfRewritesIn compares the keys k of a merged value with the definitions of that value.
func warnOfRewritesIn(merged any, definitions []position, k keys, rep *report) {
	if k == nil {
		used := textValues(merged)
		for key, p := range lastValues(definitions) {
			if text, changed := rewrite(p.node); changed && used[key] == text {
				rep.rewritten(p, describeRewrite(key, p.node.Value, text))
			}
		}
		return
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
		warnOfRewritesIn(value, children, below, rep)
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

// describeRewrite leaves out the value if its key suggests a password, because warnings end up in the logs of CI jobs.
func describeRewrite(key, written, used string) string {
	if regexp.MustCompile(`(?i)passw|passphrase|secret|token|credential|(^|[^a-z])(pass|pwd|pin|(api)?key)$`).MatchString(key) {
		return "YAML changes the unquoted value, which is not shown because it may be a secret; put it in quotes to keep it as written"
	}
	return fmt.Sprintf("YAML changes the unquoted value %s to %q; put it in quotes to keep it as written", written, used)
}
