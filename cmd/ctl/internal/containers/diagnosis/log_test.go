package diagnosis

import (
	"strings"
	"testing"
)

func TestLastError(t *testing.T) {
	for output, want := range map[string]string{
		"":                               "",
		"starting|no key| ":              "no key",
		"ERROR one|FATAL two|goodbye":    "FATAL two",
		"TypeError: x|    at onError ()": "TypeError: x",
	} {
		if got := (Finding{Output: strings.Split(output, "|")}).LastError(); got != want {
			t.Errorf("%q: got %q, want %q", output, got, want)
		}
	}
}
