package yamltext

import (
	"bytes"
	"encoding/json"
	"regexp"
	"strconv"
	"strings"
	"unicode"

	"go.yaml.in/yaml/v4"
)

// mayNotBeString matches the strings that some parser of YAML 1.1 or 1.2 takes for another type, and a few more. The encoder by itself
// quotes only what its own parser would misread.
const mayNotBeString = `(?i)^(` +
	`[-+]?([\d._]|e[-+]?\d)[-+\d._,: \ta-fotxz]*` + // numbers of any base and size, dates and times
	`|[-+]?\.(inf|nan)|y|yes|n|no|on|off|true|false|null` +
	`|<<|=|:.+` + // the merge key, the default value of YAML 1.1, and Ruby's symbols
	`)$`

// FromJSON returns JSON as YAML in which every parser finds the same values. A conversion through Go's numbers would round long ones.
func FromJSON(data []byte) ([]byte, error) {
	var tree any
	d := json.NewDecoder(bytes.NewReader(data))
	d.UseNumber()
	if err := d.Decode(&tree); err != nil {
		return nil, err
	}
	ambiguous := regexp.MustCompile(mayNotBeString)
	return encode(tree, func(s string) bool { return ambiguous.MatchString(s) || isUnsafeBlock(s) || hasOddSpace(s) })
}

// Compose returns a tree as the text of a Compose file, and changes the tree. Its numbers may be of the type json.Number.
//
// The text is part of the digest of a release. Another quote therefore makes the deployment of an unchanged file a new release.
func Compose(tree map[string]any) ([]byte, error) {
	return encode(tree, func(s string) bool { return strings.Contains(s, "\t") || isUnsafeBlock(s) })
}

func encode(tree any, needsQuotes func(string) bool) ([]byte, error) {
	const indent = 2
	return yaml.Dump(withLiterals(tree, needsQuotes),
		yaml.WithIndent(indent), yaml.WithCompactSeqIndent(true), yaml.WithQuotePreference(yaml.QuoteLegacy))
}

// withLiterals replaces the numbers in a tree with YAML nodes, which are printed as they are written. It also marks strings for quoting.
func withLiterals(tree any, needsQuotes func(string) bool) any {
	switch tree := tree.(type) {
	case json.Number:
		return number(string(tree))
	case string:
		if needsQuotes(tree) {
			return quoted(tree)
		}
	case []any:
		for i, element := range tree {
			tree[i] = withLiterals(element, needsQuotes)
		}
	case map[string]any:
		members := map[any]any{}
		for key, member := range tree {
			members[withLiterals(key, needsQuotes)] = withLiterals(member, needsQuotes)
		}
		return members
	}
	return tree
}

// number returns the node for a number of JSON. The encoder leaves out a tag that its own parser would infer.
func number(text string) *yaml.Node {
	n := &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!float", Value: text}
	_, signedErr := strconv.ParseInt(text, 10, 64)
	_, unsignedErr := strconv.ParseUint(text, 10, 64)

	switch {
	case signedErr == nil || unsignedErr == nil:
		n.Tag = "!!int"
	case strings.ContainsAny(text, "eE"): // a parser of YAML 1.1 takes 1e3 for a string
		n.Style = yaml.TaggedStyle
	}
	return n
}

// isUnsafeBlock reports whether the encoder would print a string as a block that is read as another string: one that begins with space or
// has Unicode's line breaks.
func isUnsafeBlock(s string) bool {
	isBlock := strings.Contains(s, "\n")
	return (isBlock && strings.IndexFunc(s, unicode.IsSpace) == 0) || strings.ContainsAny(s, "\u0085\u2028\u2029")
}

// hasOddSpace reports whether a string has a space that YAML does not take for one, such as a no-break space. Without quotes, that would
// pass for a mistake in the indentation.
func hasOddSpace(s string) bool {
	return strings.ContainsFunc(s, func(r rune) bool { return r > unicode.MaxASCII && unicode.IsSpace(r) })
}

type quoted string

// MarshalYAML implements yaml.Marshaler.
func (q quoted) MarshalYAML() (any, error) {
	return &yaml.Node{Kind: yaml.ScalarNode, Style: yaml.DoubleQuotedStyle, Value: string(q)}, nil
}
