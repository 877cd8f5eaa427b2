package archive

import (
	"bytes"
	"compress/gzip"
	"io"
	"strings"
	"testing"
)

func TestWatch(t *testing.T) {
	plain := archiveOf(t, "top/", "top/f")
	var zipped bytes.Buffer
	w := gzip.NewWriter(&zipped)
	_, err := w.Write(plain)
	check(t, err)
	check(t, w.Close())
	for name, c := range map[string]struct {
		data []byte
		want string // empty for an error
	}{
		"plain":          {plain, "top/ top/f"},
		"padded":         {append(bytes.Clone(plain), make([]byte, 1<<20)...), "top/ top/f"},
		"gzip":           {zipped.Bytes(), "top/ top/f"},
		"another format": {bytes.Repeat([]byte("\xfd7zXZ"), 1<<16), ""},
	} {
		var names []string
		r, finish := Watch(bytes.NewReader(c.data), func(name string) { names = append(names, name) })
		passed, err := io.ReadAll(r)
		check(t, err)
		if err := finish(); !bytes.Equal(passed, c.data) || strings.Join(names, " ") != c.want || (err != nil) != (c.want == "") {
			t.Errorf("%s: passed %d of %d bytes, with the names %q and the error %v", name, len(passed), len(c.data), names, err)
		}
	}
}
