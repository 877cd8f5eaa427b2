// Package yamltext writes YAML that is read as it was meant, and explains the errors of the YAML parser.
//
//	text, err := yamltext.FromJSON(data)
//	message := yamltext.WithSyntax(err.Error()) + yamltext.Pasted(text)
package yamltext

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// WithSyntax adds the usual causes to a message of the parser that names none. It returns other messages unchanged.
func WithSyntax(message string) string {
	if strings.HasSuffix(message, "found character that cannot start any token") {
		return message + " (indent with spaces, not tabs; quote values that begin with @ or %)"
	}
	return message
}

// Encoding explains a message about bytes that YAML does not allow, in which the parser gives only an offset. For other messages, the
// line is 0.
func Encoding(message, text string) (line int, why string) {
	m := regexp.MustCompile(`(?:yaml|YAML): offset (\d+): (.*)`).FindStringSubmatch(message)
	if m == nil {
		return 0, ""
	}
	offset, err := strconv.Atoi(m[1])
	if err != nil {
		return 0, ""
	}

	if strings.HasPrefix(m[2], "control characters") {
		return lineAt(text, offset), "YAML does not allow control characters; remove them, and save the file as UTF-8"
	}
	return lineAt(text, offset), "the text is not valid UTF-8; save the file as UTF-8"
}

// Pasted returns what to append to an error if the text seems to be copied from a web page, or else "". An editor does not show a
// no-break space, and the parser often fails only in a later line.
func Pasted(text string) string {
	for _, c := range []struct{ pattern, advice string }{
		{"(?m)^```", "has a Markdown code fence; remove it"},
		{`(?m)^ *(-|[\w.-]+:)?\x{A0}`, "has a no-break space (U+00A0); replace it with a space"},
	} {
		if at := regexp.MustCompile(c.pattern).FindStringIndex(text); at != nil {
			return fmt.Sprintf("; line %d %s", lineAt(text, at[0]), c.advice)
		}
	}
	return ""
}

func lineAt(text string, offset int) int {
	return 1 + strings.Count(text[:min(offset, len(text))], "\n")
}
