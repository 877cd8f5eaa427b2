package complete

import (
	"slices"
	"testing"
)

func TestOnlyPlainWordsAreOffered(t *testing.T) {
	got, _ := request{typed: "a"}.offer([]string{"a$(reboot)", "a`reboot`", "a b", "a\n", "a\x1b[2J", "b", "a-1.x_y", "a-1.x_y"})
	if !slices.Equal(got, []string{"a-1.x_y"}) {
		t.Errorf("got %q", got)
	}
}
