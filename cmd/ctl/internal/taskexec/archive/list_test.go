package archive

import (
	"bytes"
	"compress/gzip"
	"strings"
	"testing"
)

func TestList(t *testing.T) {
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
		err := List(bytes.NewReader(c.data), func(name string) { names = append(names, name) })
		if strings.Join(names, " ") != c.want || (err != nil) != (c.want == "") {
			t.Errorf("%s: got the names %q and the error %v", name, names, err)
		}
	}
}
