package schemaversion

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"strings"

	"holdfast/api"
)

// Required is the part of a schema that says which properties a value must have in any case. It follows properties, additionalProperties,
// items, allOf and references by a JSON pointer. What only some branch requires, as in anyOf or if, does not count.
type Required struct {
	names      []string
	properties map[string]*Required
	others     *Required // for the properties that are not listed
	items      *Required
	all        []*Required // of allOf and $ref
}

// RequiredBy returns what a schema requires, or nil if that is nothing.
func RequiredBy(s *api.Schema) *Required {
	var root any
	if !strings.Contains(s.GetJSON(), `"required"`) || json.Unmarshal([]byte(s.JSON), &root) != nil {
		return nil
	}
	return (&compiler{root, map[string]*Required{}}).reference("#")
}

type compiler struct {
	root  any
	known map[string]*Required // by reference, which may be recursive
}

func (c *compiler) reference(ref string) *Required {
	if c.known[ref] != nil {
		return c.known[ref]
	}

	at := c.root
	steps := strings.Split(ref, "/")
	if steps[0] != "#" {
		at = nil
	}
	for _, step := range steps[1:] {
		keywords, _ := at.(map[string]any)
		at = keywords[strings.NewReplacer("~1", "/", "~0", "~").Replace(step)]
	}

	c.known[ref] = &Required{}
	*c.known[ref] = *c.compile(at)
	return c.known[ref]
}

func (c *compiler) compile(schema any) *Required {
	keywords, _ := schema.(map[string]any)
	r := &Required{properties: map[string]*Required{}}

	names, _ := keywords["required"].([]any)
	for _, name := range names {
		if text, ok := name.(string); ok {
			r.names = append(r.names, text)
		}
	}

	properties, _ := keywords["properties"].(map[string]any)
	for name, property := range properties {
		r.properties[name] = c.compile(property)
	}
	if others := keywords["additionalProperties"]; others != nil && keywords["patternProperties"] == nil {
		r.others = c.compile(others)
	}
	if items := keywords["items"]; items != nil && keywords["prefixItems"] == nil {
		r.items = c.compile(items)
	}

	parts, _ := keywords["allOf"].([]any)
	for _, part := range parts {
		r.all = append(r.all, c.compile(part))
	}
	if ref, ok := keywords["$ref"].(string); ok {
		r.all = append(r.all, c.reference(ref))
	}
	return r
}

// MissingIn returns the path of a required property that a value lacks, such as "disks[0].size", or "".
func (r *Required) MissingIn(value []byte) string {
	var tree any
	if json.Unmarshal(value, &tree) != nil {
		return ""
	}
	return strings.TrimPrefix(r.missing(tree, nil), ".")
}

// missing is MissingIn for a decoded value. applied has the schemas that have led to r without a step into the value. r may be nil.
func (r *Required) missing(value any, applied []*Required) string {
	if r == nil || slices.Contains(applied, r) {
		return ""
	}
	for _, part := range r.all {
		if path := part.missing(value, append(applied, r)); path != "" {
			return path
		}
	}

	switch value := value.(type) {
	case map[string]any:
		return r.missingInObject(value)
	case []any:
		for i, element := range value {
			if path := r.items.missing(element, nil); path != "" {
				return "[" + strconv.Itoa(i) + "]" + path
			}
		}
	}
	return ""
}

func (r *Required) missingInObject(fields map[string]any) string {
	for _, name := range r.names {
		if _, has := fields[name]; !has {
			return "." + name
		}
	}
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		if path := cmp.Or(r.properties[name], r.others).missing(fields[name], nil); path != "" {
			return "." + name + path
		}
	}
	return ""
}
