package protofield_test

import (
	"bytes"
	"fmt"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"

	"holdfast/internal/wire/protofield"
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

// The short cut of First agrees with protowire for every tag and length of one byte.
func TestFirstAgreesWithProtowire(t *testing.T) {
	for _, rest := range []int{0, 1, 8, 200} {
		for head := range 1 << 16 {
			data := append([]byte{byte(head >> 8), byte(head)}, make([]byte, rest)...)
			number, kind, _, size := protofield.First(data)
			wantNumber, wantKind, wantSize := protowire.ConsumeField(data)
			if number != wantNumber || kind != wantKind || size != wantSize {
				t.Fatalf("% x: field %d of type %d and size %d, want %d, %d, %d", data, number, kind, size, wantNumber, wantKind, wantSize)
			}
		}
	}
}
