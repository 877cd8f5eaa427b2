package compose

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"holdfast/internal/encoding/jsonvalue"
	"holdfast/internal/host/textfile"
)

// checkLinkedJSON checks a file that include or extends names, if it is a .json file, and returns the warnings about it. compose-go reads
// such a file by itself, as YAML. So the file may have only the comments that YAML knows: any other would become part of a key or a value.
func checkLinkedJSON(name string, content []byte) (warnings []string, _ error) {
	text, err := textfile.Decode(content)
	if err != nil {
		return nil, nil //nolint:nilerr // compose-go reports this fault
	}
	if err := checkLinkedStrings(name, text); err != nil {
		return nil, err
	}
	cleaned, warnings, err := jsonvalue.CleanFile(name, text)
	if err != nil || cleaned == text {
		return nil, err
	}
	if slices.EqualFunc(parseAll(text), parseAll(cleaned), sameNodes) {
		return warnings, nil
	}
	return nil, fmt.Errorf("%s:%d: YAML would misread this comment, and a file that include or extends names is read as YAML; "+
		`begin each comment with " #", or remove it`, name, lineOfForeignComment(text, cleaned))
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
	lines, line := strings.Split(text, "\n"), 0
	for respelledLines := strings.Split(respelled, "\n"); lines[line] == respelledLines[line]; {
		line++
	}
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

// lineOfForeignComment returns the line of the first comment that YAML does not know, or else 1. cleaned is the text with spaces in place
// of its comments.
func lineOfForeignComment(text, cleaned string) int {
	cleanedLines := strings.Split(cleaned, "\n")
	for number, line := range strings.Split(text, "\n") {
		for i := range len(line) {
			beginsComment := line[i] != cleanedLines[number][i] && (line[i] == '#' || line[i] == '/')
			if !beginsComment {
				continue
			}
			if followsSpace := i == 0 || line[i-1] == ' ' || line[i-1] == '\t'; line[i] == '/' || !followsSpace {
				return number + 1
			}
			break // the rest of the line is a comment of YAML's
		}
	}
	return 1
}
