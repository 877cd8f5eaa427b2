package ca

import (
	"errors"
	"regexp"
	"strings"
)

// restoreLines gives PEM text the lines that encoding/pem needs. CI systems and shells replace line breaks with spaces or with \n, remove
// them, indent the lines, or leave quotes around the text. None of that is ambiguous, because base64 has no such characters.
func restoreLines(data []byte) ([]byte, error) {
	text := strings.NewReplacer(`\n`, "\n", `\r`, "\n").Replace(string(data))
	text = strings.Trim(strings.TrimSpace(text), `"'`)
	boundary := regexp.MustCompile(`-----(BEGIN|END)[A-Z0-9\s]+-----`)
	open := 0
	text = boundary.ReplaceAllStringFunc(text, func(line string) string {
		if strings.HasPrefix(line, "-----BEGIN") {
			open++
		} else {
			open--
		}
		return "\n" + strings.Join(strings.Fields(line), " ") + "\n"
	})
	if open != 0 {
		return nil, errors.New("the PEM text is incomplete: a BEGIN or END line is missing")
	}
	var lines strings.Builder
	for line := range strings.Lines(text) {
		if trimmed := strings.TrimSpace(line); trimmed != "" { // encoding/pem itself ignores the spaces in a line of base64
			lines.WriteString(trimmed + "\n")
		}
	}
	return []byte(lines.String()), nil
}
