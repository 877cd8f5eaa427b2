package schema

import (
	"maps"
	"net/url"
	"slices"
	"strconv"

	"github.com/santhosh-tekuri/jsonschema/v6"
)

// subschemas returns each schema that a check can reach, once.
func subschemas(c *jsonschema.Compiler, root *jsonschema.Schema, document any) (all []*jsonschema.Schema) {
	todo := []*jsonschema.Schema{root}
	for _, at := range dynamicAnchors(document, nil) { // the library does not export its links to these
		if anchored, err := c.Compile(location + (&url.URL{Fragment: at}).String()); err == nil { // else it is data, such as a default
			todo = append(todo, anchored)
		}
	}
	seen := map[*jsonschema.Schema]bool{nil: true}
	for len(todo) > 0 {
		s := todo[0]
		todo = todo[1:]
		if !seen[s] {
			seen[s], all, todo = true, append(all, s), append(todo, children(s)...)
		}
	}
	return all
}

// children returns the schemas that a schema applies. Some are nil.
func children(s *jsonschema.Schema) []*jsonschema.Schema {
	all := []*jsonschema.Schema{
		s.Ref, s.RecursiveRef, s.Not, s.If, s.Then, s.Else, s.PropertyNames, s.UnevaluatedProperties, s.Contains, s.Items2020, s.UnevaluatedItems,
	}
	all = slices.Concat(all, s.AllOf, s.AnyOf, s.OneOf, s.PrefixItems)
	all = slices.AppendSeq(all, maps.Values(s.Properties))
	all = slices.AppendSeq(all, maps.Values(s.PatternProperties))
	all = slices.AppendSeq(all, maps.Values(s.DependentSchemas))
	if s.DynamicRef != nil {
		all = append(all, s.DynamicRef.Ref)
	}
	if tuple, ok := s.Items.([]*jsonschema.Schema); ok { // as draft 7 writes prefixItems
		all = append(all, tuple...)
	}
	for _, schemaOrOther := range append(slices.Collect(maps.Values(s.Dependencies)), s.AdditionalProperties, s.Items, s.AdditionalItems) {
		child, _ := schemaOrOther.(*jsonschema.Schema)
		all = append(all, child)
	}
	return all
}

// dynamicAnchors returns the JSON pointers of the objects that have a $dynamicAnchor.
func dynamicAnchors(tree any, path []string) (found []string) {
	switch tree := tree.(type) {
	case map[string]any:
		if _, ok := tree["$dynamicAnchor"].(string); ok {
			found = append(found, pointer(path))
		}
		for key, part := range tree {
			found = append(found, dynamicAnchors(part, append(path, key))...)
		}
	case []any:
		for i, part := range tree {
			found = append(found, dynamicAnchors(part, append(path, strconv.Itoa(i)))...)
		}
	}
	return found
}
