package resource

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"strings"

	"go.yaml.in/yaml/v4"

	"holdfast/internal/host/textfile"
)

// yamlReader turns YAML into JSON. Converting through Go's types would round long numbers, and rewrite dates.
type yamlReader struct {
	// budget is the number of bytes that may still be produced. Aliases can make a small file expand without limit.
	budget int
}

func readYAML(text string) (all []document, _ error) {
	r := &yamlReader{budget: 2 * textfile.MaxSize}
	for d := yaml.NewDecoder(strings.NewReader(text)); ; {
		var file yaml.Node
		if err := d.Decode(&file); errors.Is(err, io.EOF) {
			return all, nil
		} else if err != nil {
			return nil, fmt.Errorf("the file is not valid JSON or YAML: %s", strings.TrimPrefix(err.Error(), "yaml: "))
		}
		nodes := file.Content
		if len(nodes) == 1 && nodes[0].Kind == yaml.SequenceNode {
			nodes = nodes[0].Content
		}
		for _, n := range nodes {
			tree, err := r.value(n, 1)
			if err != nil {
				return nil, err
			}
			if tree != nil { // a document may be empty
				all = append(all, document{tree, n.Line})
			}
		}
	}
}

func (r *yamlReader) value(n *yaml.Node, depth int) (any, error) {
	r.budget -= 1 + len(n.Value)
	if r.budget < 0 {
		return nil, errorAt(n.Line, "the YAML aliases expand to more data than a transaction can hold")
	}
	switch {
	case n.Kind == yaml.AliasNode:
		return r.value(n.Alias, depth)
	case n.Kind == yaml.ScalarNode:
		return scalar(n)
	case depth > maxDepth:
		return nil, errTooDeep(n.Line)
	case n.Kind == yaml.MappingNode:
		return r.object(n, depth)
	}
	array := make([]any, len(n.Content))
	for i, element := range n.Content {
		var err error
		if array[i], err = r.value(element, depth+1); err != nil {
			return nil, err
		}
	}
	return array, nil
}

func (r *yamlReader) object(n *yaml.Node, depth int) (map[string]any, error) {
	object := map[string]any{}
	var merges []*yaml.Node
	for i := 0; i+1 < len(n.Content); i += 2 {
		key, value := n.Content[i], n.Content[i+1]
		_, seen := object[key.Value]
		r.budget -= len(key.Value)
		switch {
		case key.Kind != yaml.ScalarNode:
			return nil, errorAt(key.Line, "a key must be a string")
		case key.ShortTag() == "!!merge":
			merges = append(merges, value)
			continue
		case seen:
			return nil, errorAt(key.Line, "duplicate key %q", key.Value)
		}
		var err error
		if object[key.Value], err = r.value(value, depth+1); err != nil {
			return nil, err
		}
	}
	for _, m := range merges {
		if err := r.merge(object, m, depth); err != nil {
			return nil, err
		}
	}
	return object, nil
}

// merge adds the keys of "<<" that an object does not have yet.
func (r *yamlReader) merge(object map[string]any, n *yaml.Node, depth int) error {
	tree, err := r.value(n, depth+1) // one level more, so that an anchor that merges itself ends
	if err != nil {
		return err
	}
	sources, isList := tree.([]any)
	if !isList {
		sources = []any{tree}
	}
	for _, source := range sources {
		members, ok := source.(map[string]any)
		if !ok {
			return errorAt(n.Line, "the merge key << requires an object or a list of objects")
		}
		for key, value := range members {
			if _, has := object[key]; !has {
				object[key] = value
			}
		}
	}
	return nil
}

func scalar(n *yaml.Node) (any, error) {
	switch tag := n.ShortTag(); {
	case tag == "!!null":
		return nil, nil
	case tag == "!!bool":
		return strings.EqualFold(n.Value, "true"), nil
	case tag == "!!int", tag == "!!float":
		return number(n)
	case tag != "!!str" && tag != "!!timestamp" && tag != "!!merge":
		return nil, errorAt(n.Line, "values with the YAML tag %s cannot be converted to JSON", tag)
	}
	return n.Value, nil
}

// number returns a number as it is written, if JSON allows that.
func number(n *yaml.Node) (json.Number, error) {
	text := strings.TrimPrefix(n.Value, "+")
	digits := strings.TrimPrefix(text, "-")
	if beginsWithDigit := digits != "" && digits[0] >= '0' && digits[0] <= '9'; beginsWithDigit && json.Valid([]byte(text)) {
		return json.Number(text), nil
	}
	if len(digits) > 1 && digits[0] == '0' && digits[1] >= '0' && digits[1] <= '9' {
		return "", errorAt(n.Line, "%s could be octal, decimal or a string; remove the leading 0, or put it in quotes", n.Value)
	}
	var v any
	err := n.Decode(&v)
	if f, isFloat := v.(float64); err != nil || isFloat && (math.IsInf(f, 0) || math.IsNaN(f)) {
		return "", errorAt(n.Line, "%s is not a valid JSON number; put it in quotes if it is a string", n.Value)
	}
	return json.Number(fmt.Sprint(v)), nil
}
