package display_test

import (
	"os/exec"
	"testing"

	"holdfast/internal/cli/display"
)

func TestQuotedWordsSurviveTheShell(t *testing.T) {
	for _, word := range []string{"", "plain/file.txt", "my prod.backup", "it's", "$HOME `id` *", "~", "a\nb", "Zoë"} {
		out, err := exec.CommandContext(t.Context(), "sh", "-c", "printf %s "+display.ShellWord(word)).Output()
		if err != nil || string(out) != word {
			t.Errorf("%q became %q, %v", word, out, err)
		}
	}
	if got := display.ShellFile("-x"); got != "./-x" {
		t.Errorf("got %s", got)
	}
}
