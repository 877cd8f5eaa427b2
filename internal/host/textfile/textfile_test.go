package textfile_test

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"holdfast/internal/host/textfile"
)

func TestDecode(t *testing.T) {
	for _, c := range []struct{ name, data, want, fails string }{
		{name: "empty"},
		{name: "spaces stay", data: "A= 1 \n", want: "A= 1 \n"},
		{name: "BOM", data: "\xef\xbb\xbfA=1\n", want: "A=1\n"},
		{name: "CRLF", data: "A=1\r\nB=2\r\n", want: "A=1\nB=2\n"},
		{name: "CR", data: "A=1\rB=2\r", fails: "CR alone"},
		{name: "CR after the only line", data: "token\r", want: "token"},
		{name: "CR in a value", data: "A=1\r2\nB=3\r", want: "A=1\r2\nB=3"},
		{name: "UTF-16LE", data: "\xff\xfeA\x00=\x00\xeb\x00\r\x00\n\x00", want: "A=ë\n"},
		{name: "UTF-16BE", data: "\xfe\xff\x00A\x00=\x00\xeb", want: "A=ë"},
		{name: "UTF-16 without a mark", data: "A\x00=\x001\x00", fails: "without a byte order mark"},
		{name: "Latin-1 is the caller's to judge", data: "A=\xeb", want: "A=\xeb"},
		{name: "half a character", data: "\xff\xfeA\x00=", fails: "middle"},
		{name: "UTF-32", data: "\xff\xfe\x00\x00A\x00\x00\x00", fails: "is not text"},
		{name: "the line of a zero", data: "A=1\nB=\x00", fails: "line 2: "},
		{name: "the line of half a character", data: "\xff\xfeA\x00\n\x00B", fails: "line 2: "},
		{name: "binary", data: "abc\x00", fails: "is not text"},
	} {
		got, err := textfile.Decode([]byte(c.data))
		if got != c.want || (err != nil) != (c.fails != "") || err != nil && !strings.Contains(err.Error(), c.fails) {
			t.Errorf("%s: got %q, %v", c.name, got, err)
		}
	}
}

func TestReadHasALimit(t *testing.T) {
	name := filepath.Join(t.TempDir(), "large")
	if err := os.WriteFile(name, bytes.Repeat([]byte("x"), textfile.MaxSize+1), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := textfile.Read(name); err == nil || err.Error() != name+": the input is larger than 4 MiB" {
		t.Errorf("got %v", err)
	}
}

func TestErrorsNameTheFileOnce(t *testing.T) {
	dir := t.TempDir()
	for _, name := range []string{dir, filepath.Join(dir, "missing")} {
		if _, err := textfile.Read(name); err == nil || strings.Count(err.Error(), name) != 1 {
			t.Errorf("got %v", err)
		}
	}
}

func FuzzDecode(f *testing.F) {
	f.Add([]byte("\xff\xfeA\x00\r\x00"))
	f.Add([]byte("A=1\r\n"))
	f.Fuzz(func(t *testing.T, data []byte) {
		text, err := textfile.Decode(data)
		if plain := !bytes.ContainsAny(data, "\r\x00\xef\xfe\xff\uFEFF"); plain && (err != nil || text != string(data)) {
			t.Errorf("%q became %q, %v", data, text, err)
		}
		if strings.ContainsRune(text, 0) {
			t.Errorf("%q has a zero", text)
		}
	})
}
