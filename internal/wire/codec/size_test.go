package codec_test

import (
	"errors"
	"math"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"

	"github.com/gogo/protobuf/proto"
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/wire/codec"
)

// message is implemented by gogo's messages.
type message interface {
	proto.Message
	Marshal() ([]byte, error)
	Unmarshal(data []byte) error
}

func messages() []message {
	return []message{
		&api.Service{}, &api.Node{}, &api.Cluster{}, &api.Task{}, &api.UpdateClusterRequest{},
		&holdfast.TxnRequest{}, &holdfast.DeployRequest{}, &holdfast.StageRequest{}, &holdfast.ReadRequest{},
		&holdfast.WatchRequest{}, &holdfast.Batch{}, &holdfast.SnapshotChunk{},
	}
}

// memory returns how much memory a decoded message takes in addition to its own struct.
func memory(v reflect.Value) int {
	n := 0
	switch v.Kind() {
	case reflect.String:
		return v.Len()
	case reflect.Slice:
		if v.Type().Elem().Kind() == reflect.Uint8 {
			return v.Len()
		}
		for i := range v.Len() {
			n += int(v.Type().Elem().Size()) + memory(v.Index(i))
		}
	case reflect.Map:
		for key, value := range v.Seq2() {
			n += int(key.Type().Size()+value.Type().Size()) + memory(key) + memory(value)
		}
	case reflect.Pointer:
		if !v.IsNil() {
			n = int(v.Type().Elem().Size()) + memory(v.Elem())
		}
	case reflect.Interface:
		if !v.IsNil() {
			n = memory(v.Elem())
		}
	case reflect.Struct:
		for i := range v.NumField() {
			n += memory(v.Field(i))
		}
	}
	return n
}

// fill sets the fields of a message to random values.
func fill(r *rand.Rand, v reflect.Value, depth int) {
	switch v.Kind() {
	case reflect.String:
		v.SetString(strings.Repeat("x", r.IntN(20)))
	case reflect.Int32, reflect.Int64:
		v.SetInt(r.Int64N(1 << r.IntN(31)))
	case reflect.Uint32, reflect.Uint64:
		v.SetUint(r.Uint64N(1 << r.IntN(31)))
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), r.IntN(4), 4))
		for i := range v.Len() {
			if e := v.Index(i); e.Kind() == reflect.Pointer { // generated code never has nil elements in a list
				e.Set(reflect.New(e.Type().Elem()))
				fill(r, e.Elem(), depth+1)
			} else {
				fill(r, e, depth+1)
			}
		}
	case reflect.Map:
		v.Set(reflect.MakeMap(v.Type()))
		for range r.IntN(4) {
			key, value := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
			fill(r, key, depth+1)
			fill(r, value, depth+1)
			v.SetMapIndex(key, value)
		}
	case reflect.Pointer:
		if r.IntN(1+depth) < 3 {
			v.Set(reflect.New(v.Type().Elem()))
			fill(r, v.Elem(), depth+1)
		}
	case reflect.Struct:
		for i := range v.NumField() {
			if v.Type().Field(i).Tag.Get("protobuf") != "" {
				fill(r, v.Field(i), depth+1)
			}
		}
		choices, ok := v.Addr().Interface().(interface{ XXX_OneofWrappers() []any })
		if !ok {
			return
		}
		for _, w := range choices.XXX_OneofWrappers() {
			wrapper := reflect.New(reflect.TypeOf(w).Elem())
			for i := range v.NumField() {
				if f := v.Field(i); f.Kind() == reflect.Interface && wrapper.Type().Implements(f.Type()) && r.IntN(2) == 0 {
					if inner := wrapper.Elem().Field(0); inner.Kind() == reflect.Pointer {
						inner.Set(reflect.New(inner.Type().Elem()))
					}
					fill(r, wrapper.Elem(), depth+1)
					f.Set(wrapper)
				}
			}
		}
	}
}

// The computed size must equal the size of what decoding really allocates.
func TestSizeOfRandom(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	var sizes codec.Sizes
	for _, m := range messages() {
		for range 300 {
			m.Reset()
			fill(r, reflect.ValueOf(m).Elem(), 0)
			data, err := m.Marshal()
			if err != nil {
				t.Fatal(err)
			}
			checkSize(t, &sizes, data, m)
		}
	}
}

// checkSize compares the computed size of data with the size of the decoded message. data must
// be the encoding of a message.
func checkSize(t *testing.T, sizes *codec.Sizes, data []byte, m message) {
	t.Helper()
	m.Reset()
	if err := m.Unmarshal(data); err != nil {
		t.Fatalf("%T: %v", m, err)
	}
	got, err := sizes.Of(data, m, math.MaxInt)
	if want := memory(reflect.ValueOf(m).Elem()); got != want || err != nil {
		t.Fatalf("%T: size is %d, %v; decoded it has %d:\n%v", m, got, err, want, m)
	}
}

// FuzzSize looks for input that decodes to more memory than its computed size.
func FuzzSize(f *testing.F) {
	r := rand.New(rand.NewPCG(3, 4))
	for _, m := range messages() {
		fill(r, reflect.ValueOf(m).Elem(), 0)
		data, err := m.Marshal()
		if err != nil {
			f.Fatal(err)
		}
		f.Add(data)
	}
	var sizes codec.Sizes
	f.Fuzz(func(t *testing.T, data []byte) {
		for _, m := range messages() {
			size, err := sizes.Of(data, m, math.MaxInt)
			if err != nil || m.Unmarshal(data) != nil {
				continue
			}
			if got := memory(reflect.ValueOf(m).Elem()); got > size {
				t.Fatalf("%T: size is %d, and decoded it has %d", m, size, got)
			}
			again, err := m.Marshal()
			if err != nil {
				t.Fatal(err)
			}
			if m.Reset(); m.Unmarshal(again) != nil { // gogo encodes negative enums in a packed list incorrectly
				continue
			}
			checkSize(t, &sizes, again, m)
		}
	})
}

// field encodes several fields with the same number.
func field(number protowire.Number, contents ...string) string {
	var data []byte
	for _, c := range contents {
		data = protowire.AppendString(protowire.AppendTag(data, number, protowire.BytesType), c)
	}
	return string(data)
}

func TestSizeRefuses(t *testing.T) {
	nested := ""
	for range 200 {
		nested = field(14, nested) // raft messages may be nested
	}
	for _, c := range []struct {
		name string
		data string
		into any
		want string
	}{
		{"empty elements", strings.Repeat(field(2, ""), 1000), &holdfast.TxnRequest{}, codec.ErrTooLarge.Error()},
		{"empty elements of another list", strings.Repeat(field(7, ""), 1000), &pb.Message{}, codec.ErrTooLarge.Error()},
		{"numbers", field(1, field(2, strings.Repeat("\x01", 1000))), &holdfast.WatchRequest{}, ""},
		{"many numbers", field(1, field(2, strings.Repeat("\x01", 10_000))), &holdfast.WatchRequest{}, codec.ErrTooLarge.Error()},
		{"many labels", strings.Repeat(field(2, field(1, "a")), 1000), &api.Annotations{}, codec.ErrTooLarge.Error()},
		{"a number beyond its list", field(1, field(2, "\x01\x80")+field(4, "")), &holdfast.WatchRequest{}, "cut off"},
		// Generated code would use the rest of the message as the key, in each entry.
		{"a key beyond its entry", field(2, "\x0a\x7f") + strings.Repeat("x", 200), &api.Annotations{}, "labels: unexpected EOF"},
		{"a key that is a number", field(2, "\x08\x01"), &api.Annotations{}, "wire type"},
		{"a field number over 32 bits", "\x8a\x80\x80\x80\x80\x02\x00", &api.Annotations{}, "invalid field number"},
		{"nested too deep", nested, &pb.Message{}, "nested"},
		{"no message", "", "text", "not a message"},
	} {
		t.Run(c.name, func(t *testing.T) {
			size, err := new(codec.Sizes).Of([]byte(c.data), c.into, 30_000)
			if c.want == "" && err != nil || c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want)) {
				t.Errorf("size is %d, error %v; want %q", size, err, c.want)
			}
		})
	}
}

// Messages that are decoded without a check must be small even in the worst case.
func TestSmallMessage(t *testing.T) {
	// This is the largest struct that the fewest bytes can encode.
	worst := strings.Repeat(field(2, field(1, field(7, ""))), codec.SmallMessage/6)
	for _, m := range messages() {
		size, err := new(codec.Sizes).Of([]byte(worst), m, 1<<20)
		if errors.Is(err, codec.ErrTooLarge) {
			t.Errorf("%T: %d bytes", m, size)
		}
	}
}

// A client rejects a reply that generated code would decode to a huge message.
func TestReplyIsMeasured(t *testing.T) {
	data := strings.Repeat(field(2, "\x0a\xff\x07"), 1000)
	err := codec.New().Unmarshal(mem.BufferSlice{mem.SliceBuffer(data)}, &api.Annotations{})
	if err == nil || !strings.Contains(err.Error(), "labels") {
		t.Errorf("error is %v", err)
	}
}

func BenchmarkSize(b *testing.B) {
	data, err := service(strings.Repeat("x", 2000)).Marshal()
	if err != nil {
		b.Fatal(err)
	}
	var sizes codec.Sizes
	b.ReportAllocs()
	for b.Loop() {
		if _, err := sizes.Of(data, &api.Service{}, math.MaxInt); err != nil {
			b.Fatal(err)
		}
	}
}
