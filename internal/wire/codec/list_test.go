package codec_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc/mem"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/wire/codec"
)

func encodedList(t *testing.T, objects, bytesEach int) []byte {
	list := &holdfast.ListResponse{Revision: uint64(objects), Continue: "next", Remaining: 3}
	for i := range objects {
		o := &holdfast.Object{}
		o.SetValue(&api.Config{ID: fmt.Sprint(i), Spec: api.ConfigSpec{Data: []byte(strings.Repeat("x", bytesEach))}})
		list.Objects = append(list.Objects, o)
	}
	data, err := list.Marshal()
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// A large list is decoded in parts, with the same outcome as the generated code.
func TestLargeList(t *testing.T) {
	large, malformedObject := encodedList(t, 3000, 500), []byte{0x0a, 0x01, 0xff}
	for name, c := range map[string]struct {
		data  []byte
		fails bool
	}{
		"many objects":           {data: large},
		"objects above a part":   {data: encodedList(t, 3, 400_000)},
		"objects after the rest": {data: slices.Concat(large, encodedList(t, 2000, 500))},
		"truncated":              {data: large[:len(large)/2], fails: true},
		"malformed object":       {data: slices.Concat(malformedObject, large), fails: true},
	} {
		var want holdfast.ListResponse
		wantErr := want.Unmarshal(c.data)
		got := holdfast.ListResponse{Objects: []*holdfast.Object{{}}}
		err := codec.NewMeasured().Unmarshal(mem.BufferSlice{mem.SliceBuffer(c.data)}, &got)
		if (err != nil) != c.fails || (wantErr != nil) != c.fails {
			t.Errorf("%s: got %v, and %v from the generated code", name, err, wantErr)
		} else if !c.fails && !got.Equal(&want) {
			t.Errorf("%s: the list has %d objects and differs from the one with %d", name, len(got.Objects), len(want.Objects))
		}
	}
}
