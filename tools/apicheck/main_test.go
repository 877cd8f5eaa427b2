package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const library = `package lib
import "io"
const Half = 0.5
type Options struct { Out io.Writer; hidden int }
type List[T any] struct { items []T }
func (List[T]) Len() int { return 0 }
func First[T any](l List[T]) T { return l.items[0] }
type Closer interface { Close() }
`

// newModule returns functions that write a file of a new module, and that check or record the module.
func newModule(t *testing.T) (write func(name, text string), expect func(record bool, want string)) {
	dir := t.TempDir()
	baseline := filepath.Join(dir, "baseline")
	write = func(name, text string) {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	expect = func(record bool, want string) {
		t.Helper()
		if err := run(dir, baseline, record); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	return write, expect
}

func TestOnlyFormatMayRise(t *testing.T) {
	write, expect := newModule(t)
	const file = "manager/state/store/format.go"
	write("go.mod", "module holdfast\ngo 1.26\n")
	write("baseline.txt", "holdfast/manager/state/store\n")
	write(file, "package store\nconst Format, FormatSlots = 2, 2")
	expect(true, "")
	for values, want := range map[string]string{
		"3, 2":         "",
		"1, 2":         "Format: value changed",
		"3, 3":         "FormatSlots: value changed",
		"uint32(3), 2": "Format: changed",
	} {
		write(file, "package store\nconst Format, FormatSlots = "+values)
		expect(false, want)
	}
}

func TestMovedType(t *testing.T) {
	write, expect := newModule(t)
	const kept = "type Kept struct{ Revision int }\nfunc (*Kept) Close() {}"
	write("go.mod", "module lib\ngo 1.26\n")
	write("baseline.txt", "lib\n")
	write("lib.go", "package lib\nfunc Keep() Kept { return Kept{} }\n"+kept)
	expect(true, "")
	write("lib.go", "package lib\nimport \"lib/internal/moved\"\ntype Kept = moved.Kept\nfunc Keep() Kept { return Kept{} }")
	for old, want := range map[string]string{"nothing": "", "Revision": "Kept.Revision: removed", "Close": "Close: removed"} {
		write("internal/moved/moved.go", "package moved\n"+strings.Replace(kept, old, "Other", 1))
		expect(false, want)
	}
	write("internal/moved/moved.go", "package moved\n"+kept+"\ntype Other struct{}")
	write("lib.go", "package lib\nimport \"lib/internal/moved\"\ntype Kept = moved.Other\nfunc Keep() Kept { return Kept{} }")
	expect(false, "Kept: changed from")
	write("lib.go", "package lib\nimport \"lib/internal/moved\"\ntype Kept = moved.Kept\nfunc Keep() *Kept { return nil }")
	expect(false, "Keep: changed from")
}

func TestCheck(t *testing.T) {
	write, expect := newModule(t)
	write("go.mod", "module lib\ngo 1.26\n")
	write("baseline.txt", "lib\n")
	write("lib.go", library)
	expect(false, "no such file")
	expect(true, "")
	for _, c := range []struct{ old, changed, want string }{
		{"hidden int", "Added int", ""},
		{"func First", "func first", "First: removed"},
		{"Len() int", "Len() uint", "Len: changed"},
		{"io.Writer", "io.Reader", "Options.Out: changed"},
		{"0.5", "0.25", "Half: value changed"},
		{"hidden int", "hidden []int", "old is comparable"},
		{"Close()", "Close(); Flush()", "Closer.Flush: added"},
	} {
		write("lib.go", strings.Replace(library, c.old, c.changed, 1))
		if c.want != "" {
			expect(true, c.want) // recording must not accept the change
		}
		expect(false, c.want)
	}
	write("lib.go", library)
	write("internal/extra/extra.go", "package extra\n")
	expect(false, "")
	write("extra/extra.go", "package extra\n")
	expect(false, "lib/extra is a new public package")
}
