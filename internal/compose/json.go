package compose

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"holdfast/internal/host/textfile"
	"holdfast/internal/wire/jsonvalue"
)

// checkLinkedJSON checks a file that include or extends names, if it is a .json file, and returns the warnings about it. compose-go reads
// such a file by itself, as YAML. So the file may have no comment, which would become part of a key or a value.
func checkLinkedJSON(name string, content []byte) (warnings []string, _ error) {
	text, err := textfile.Decode(content)
	if err != nil {
		return nil, nil //nolint:nilerr // compose-go reports this fault
	}
	cleaned, warnings, err := jsonvalue.CleanFile(name, text)
	if err != nil {
		return nil, err
	}

	// Commas are the only other thing that is cleaned, and YAML allows those.
	withComments, without := strings.ReplaceAll(text, ",", " "), strings.ReplaceAll(cleaned, ",", " ")
	if withComments != without {
		line := 1 + strings.Count(text[:jsonvalue.FirstDifference(withComments, without)], "\n")
		return nil, fmt.Errorf("%s:%d: YAML would misread this comment, and a file that include or extends names is read as YAML; remove it",
			name, line)
	}
	return warnings, checkLinkedStrings(name, cleaned)
}

// checkLinkedStrings refuses JSON with a string that YAML cannot read, or reads as another one.
func checkLinkedStrings(name, text string) error {
	respelled := jsonvalue.ForYAML(text)
	if respelled == text {
		return nil
	}
	if parsed := parseAll(text); parsed != nil && slices.EqualFunc(parsed, parseAll(respelled), sameNodes) {
		return nil
	}
	line := strings.Count(text[:jsonvalue.FirstDifference(text, respelled)], "\n")
	return fmt.Errorf("%s:%d: YAML would misread a string in this line, and a file that include or extends names is read as YAML; "+
		`write \/ as /, a surrogate pair as its character, and a control character as \uXXXX`, name, line+1)
}

// parseAll returns the YAML documents of a text, or nil if one of them is not well-formed.
func parseAll(text string) (all []*yaml.Node) {
	for decoder := yaml.NewDecoder(strings.NewReader(text)); ; {
		parsed := &yaml.Node{}
		if err := decoder.Decode(parsed); errors.Is(err, io.EOF) {
			return all
		} else if err != nil {
			return nil
		}
		all = append(all, parsed)
	}
}

func sameNodes(a, b *yaml.Node) bool {
	return a.Kind == b.Kind && a.Value == b.Value && slices.EqualFunc(a.Content, b.Content, sameNodes)
}
