package main

import (
	"os"
	"path/filepath"
	"testing"
)

func TestReadToken(t *testing.T) {
	file := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(file, []byte("\xff\xfeT\x00 \x00\r\x00\n\x00"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ given, file, want string }{{"\uFEFFT\r", "", "T"}, {"", file, "T"}, {"T", file, ""}, {"", file + "s", ""}} {
		if got, err := readToken("--token", c.given, c.file); got != c.want || (err != nil) != (c.want == "") {
			t.Errorf("%+v: got %q, %v", c, got, err)
		}
	}
}
