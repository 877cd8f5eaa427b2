package resource

import (
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"holdfast/internal/cli/yamltext"
	"holdfast/internal/host/textfile"
)

// yamlReader turns YAML into JSON. Converting through Go's types would round long numbers, and rewrite dates and names.
type yamlReader struct {
	purpose purpose
	lines   []string

	// budget is the number of bytes that may still be produced. Aliases can make a small file expand without limit.
	budget int
}

// place is the part of a resource in which a node stands. An alias is read for its own place, and not for that of its anchor.
type place int

const (
	inResource place = iota // the object with the fields of a resource
	inText                  // names and labels, which are strings even if they look like numbers
	inData                  // the value and the status
)

// below returns the place of the value of a key.
func (p place) below(key string) place {
	switch {
	case p != inResource:
		return p
	case key == "value", key == "status":
		return inData
	}
	return inText
}

func readYAML(text string, purpose purpose) (all []document, _ error) {
	r := &yamlReader{purpose: purpose, lines: splitLines(text), budget: 2 * textfile.MaxSize}
	for d := yaml.NewDecoder(strings.NewReader(text)); ; {
		var file yaml.Node
		if err := d.Decode(&file); errors.Is(err, io.EOF) {
			return all, nil
		} else if err != nil {
			return nil, explainSyntax(err, text)
		}
		nodes := file.Content
		if len(nodes) == 1 && nodes[0].Kind == yaml.SequenceNode {
			nodes = nodes[0].Content
		}
		for _, n := range nodes {
			tree, err := r.value(n, inResource, 1)
			if err != nil {
				return nil, err
			}
			if tree != nil { // a document may be empty
				all = append(all, document{tree, n.Line})
			}
		}
	}
}

// splitLines splits a text at the line breaks that the parser counts.
func splitLines(text string) []string {
	breaks := strings.NewReplacer("\r\n", "\n", "\r", "\n", "\u0085", "\n", "\u2028", "\n", "\u2029", "\n")
	return strings.Split(breaks.Replace(text), "\n")
}

func explainSyntax(err error, text string) error {
	if line, why := yamltext.Encoding(err.Error(), text); line > 0 {
		return errorAt(line, "%s", why)
	}

	why := yamltext.WithSyntax(strings.TrimPrefix(err.Error(), "yaml: "))
	hidesBrace := regexp.MustCompile(`^[^#]*\{[^#]*: #[^ ][^{]*\}`).MatchString // as in {color: #f00}
	if i := slices.IndexFunc(splitLines(text), hidesBrace); i >= 0 {
		why += fmt.Sprintf("; in line %d, # begins a comment, so put the value in quotes", i+1)
	}
	return fmt.Errorf("the file is not valid JSON or YAML: %s", why)
}

func (r *yamlReader) value(n *yaml.Node, at place, depth int) (any, error) {
	r.budget -= 1 + len(n.Value)
	if r.budget < 0 {
		return nil, errorAt(n.Line, "the YAML aliases expand to more data than a transaction can hold")
	}
	switch {
	case n.Kind == yaml.AliasNode:
		return r.value(n.Alias, at, depth)
	case n.Kind == yaml.ScalarNode:
		return scalar(n, at)
	case depth > maxDepth:
		return nil, errTooDeep(n.Line)
	case n.Kind == yaml.MappingNode:
		return r.object(n, at, depth)
	}

	array := make([]any, len(n.Content))
	for i, element := range n.Content {
		if n.Style&yaml.FlowStyle == 0 && isMissing(element) && r.hasValueAsComment(element.Line) {
			return nil, errorAt(element.Line, "an element %s", takenForComment)
		}
		var err error
		if array[i], err = r.value(element, at, depth+1); err != nil {
			return nil, err
		}
	}
	return array, nil
}

func (r *yamlReader) object(n *yaml.Node, at place, depth int) (map[string]any, error) {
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
		case key.Style == 0 && strings.HasPrefix(key.Value, "\u00a0"): // it looks indented, but belongs to the outer object
			return nil, errorAt(key.Line, "the key %q begins with a space", key.Value)
		case value.Line > key.Line && key.Column == n.Column && looksLikeMember(value): // after "? KEY", every value has its own line
			return nil, errorAt(value.Line, "%.60q would be one string; put a space after the colon, or put it in quotes", value.Value)
		}

		var err error
		if isMissing(value) {
			object[key.Value], err = r.missingValue(n, key, at)
		} else {
			object[key.Value], err = r.value(value, at.below(key.Value), depth+1)
		}
		if err != nil {
			return nil, err
		}
	}

	for _, m := range merges {
		if err := r.merge(object, m, at, depth); err != nil {
			return nil, err
		}
	}
	return object, nil
}

// looksLikeMember reports whether an unquoted string has the form KEY:VALUE, and is no URL.
func looksLikeMember(n *yaml.Node) bool {
	key, rest, hasColon := strings.Cut(n.Value, ":")
	isPlainString := n.Kind == yaml.ScalarNode && n.Style == 0 && n.ShortTag() == "!!str"
	return isPlainString && hasColon && !strings.Contains(key, " ") && !strings.HasPrefix(rest, "//")
}

const takenForComment = "has no value, because # begins a comment; put the value in quotes"

// isMissing reports whether YAML has made a null where nothing is written.
func isMissing(n *yaml.Node) bool {
	if n.Kind == yaml.AliasNode {
		n = n.Alias
	}
	return n.Kind == yaml.ScalarNode && n.Value == "" && n.Style == 0 && n.ShortTag() == "!!null"
}

// missingValue returns what a key without a value stands for. That is an error if it looks like a typo, or if null would remove something.
func (r *yamlReader) missingValue(object, key *yaml.Node, at place) (any, error) {
	isInBraces := object.Style&yaml.FlowStyle != 0
	isSameAsNoField := slices.Contains([]string{"labels", "ttl"}, key.Value)

	switch {
	case r.hasValueAsComment(key.Line):
		return nil, errorAt(key.Line, "%q %s", key.Value, takenForComment)
	case isInBraces && strings.Contains(key.Value, ":"):
		return nil, errorAt(key.Line, "%q has no value; put a space after the colon", key.Value)
	case isInBraces:
		return nil, errorAt(key.Line, "%q has no value; add one, or put a value that contains a comma in quotes", key.Value)
	case r.purpose == asPatch, at == inResource && !isSameAsNoField:
		return nil, errorAt(key.Line, `%q has no value; write null or "" if you mean that`, key.Value)
	case at == inText:
		return "", nil
	}
	return nil, nil
}

// hasValueAsComment reports whether a line without a value goes on like "color: #f00". People put a space after the # of a comment.
func (r *yamlReader) hasValueAsComment(line int) bool {
	if line < 1 || line > len(r.lines) {
		return false
	}
	_, comment, _ := strings.Cut(strings.ReplaceAll(r.lines[line-1], "\t", " "), " #")
	return comment != "" && comment[0] != ' ' && comment[0] != '#'
}

// merge adds the keys of "<<" that an object does not have yet.
func (r *yamlReader) merge(object map[string]any, n *yaml.Node, at place, depth int) error {
	tree, err := r.value(n, at, depth+1) // one level more, so that an anchor that merges itself ends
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
