package display

import "testing"

func TestCutBytes(t *testing.T) {
	for text, want := range map[string]string{"": "", "abcd": "abcd", "abcde": "abcd…", "abc€": "abc…", "a\xff": "a\uFFFD"} {
		if got := CutBytes(text, 4, "…"); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}
