package protofield_test

import (
	"bytes"
	"fmt"
	"testing"

	"holdfast/internal/protofield"
)

func TestAll(t *testing.T) {
	for message, want := range map[string]string{
		"":                             "",
		"\x08\x96\x01\x12\x02hi":       `1 150 "", 2 0 "hi", `,
		"\x1d\x01\x02\x03\x04\x08\x01": `3 0 "", 1 1 "", `,
		"\x08\x01\x12\x05hi":           `1 1 "", error`,
		"\x00":                         "error",
	} {
		got := ""
		for f, err := range protofield.All([]byte(message)) {
			if err != nil {
				got += "error"
			} else {
				got += fmt.Sprintf("%d %d %q, ", f.Number, f.Varint, f.Bytes)
			}
		}
		if got != want {
			t.Errorf("%q: got %s, want %s", message, got, want)
		}
	}
}

func FuzzAll(f *testing.F) {
	f.Add([]byte("\x08\x96\x01\x12\x02hi"))
	f.Fuzz(func(t *testing.T, message []byte) {
		var again []byte
		for field, err := range protofield.All(message) {
			if err != nil {
				return
			}
			again = append(again, field.Raw...)
		}
		if !bytes.Equal(again, message) {
			t.Errorf("the fields of %q make %q", message, again)
		}
	})
}
