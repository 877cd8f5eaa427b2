package moby

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"reflect"
	"strings"
	"testing"

	"github.com/gogo/protobuf/proto"
)

// oracle asks the engine's conversion, and compares.
type oracle struct {
	requests *json.Encoder
	answers  *json.Decoder
	set      map[string]bool // the fields of Docker's types that we have shown
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func startOracle(t *testing.T) *oracle {
	cmd := exec.Command("go", "run", "./oracle")
	cmd.Stderr = os.Stderr
	in, err := cmd.StdinPipe()
	check(t, err)
	out, err := cmd.StdoutPipe()
	check(t, err)
	check(t, cmd.Start())
	t.Cleanup(func() {
		check(t, in.Close())
		check(t, cmd.Wait())
	})
	return &oracle{json.NewEncoder(in), json.NewDecoder(out), map[string]bool{}}
}

func (o *oracle) ask(t *testing.T, kind string, data []byte) (answer []byte, refusal string) {
	call := struct {
		Kind, Refusal string
		Data          []byte
	}{Kind: kind, Data: data}
	check(t, o.requests.Encode(call))
	check(t, o.answers.Decode(&call))
	return call.Data, call.Refusal
}

func encode(t *testing.T, value any) []byte {
	text, err := json.Marshal(value)
	check(t, err)
	return text
}

func decode[T any](t *testing.T, text []byte) *T {
	out := new(T)
	check(t, json.Unmarshal(text, out))
	return out
}

// shows compares our JSON for an object with the engine's.
func (o *oracle) shows(t *testing.T, object proto.Message, ours any) {
	kind := reflect.TypeOf(object).Elem().Name()
	data, err := proto.Marshal(object)
	check(t, err)
	theirs, refusal := o.ask(t, kind, data)
	if refusal != "" {
		t.Fatalf("%s: %s", kind, refusal)
	}
	noteSet(o.set, reflect.ValueOf(ours))
	compare(t, kind, decode[any](t, encode(t, ours)), decode[any](t, theirs))
}

// reads compares our spec for a request with the engine's. It returns nil if either refuses it.
func (o *oracle) reads(t *testing.T, resource string, body []byte) proto.Message {
	ours, err := read(t, resource, body)
	typ := reflect.TypeOf(ours).Elem()
	data, refusal := o.ask(t, typ.Name(), body)
	if (err != nil) != (refusal != "") {
		differs(t, fmt.Sprintf("%s refusal: ours %v, theirs %s", typ.Name(), err, refusal))
	}
	if err != nil || refusal != "" {
		return nil
	}
	theirs := reflect.New(typ).Interface().(proto.Message)
	check(t, proto.Unmarshal(data, theirs))
	compare(t, typ.Name(), ours, theirs)
	return ours
}

func compare(t *testing.T, kind string, ours, theirs any) {
	values := map[string][2]string{}
	for side, value := range []any{ours, theirs} {
		flatten(kind, reflect.ValueOf(value), func(at, text string) {
			both, ok := values[at]
			if !ok {
				both = [2]string{"none", "none"}
			}
			both[side] = text
			values[at] = both
		})
	}
	for at, both := range values {
		if both[0] != both[1] {
			differs(t, fmt.Sprintf("%s: ours %s, theirs %s", at, both[0], both[1]))
		}
	}
}

func differs(t *testing.T, how string) {
	for _, d := range deliberate {
		if d.MatchString(how) {
			return
		}
	}
	t.Error(how)
}

// flatten reports the values in a message or in decoded JSON with their paths, and "{}" for each part that is there.
func flatten(at string, v reflect.Value, found func(at, text string)) {
	switch v.Kind() {
	case reflect.Invalid:
	case reflect.Pointer, reflect.Interface:
		flatten(at, v.Elem(), found)
	case reflect.Struct:
		found(at, "{}")
		for field, value := range v.Fields() {
			if (value.Kind() == reflect.Struct || !value.IsZero()) && !strings.HasPrefix(field.Name, "XXX_") {
				flatten(at+"."+field.Name, value, found)
			}
		}
	case reflect.Map, reflect.Slice:
		if v.Type() == reflect.TypeFor[map[string]any]() {
			found(at, "{}")
		}
		for key, value := range v.Seq2() {
			flatten(fmt.Sprintf("%s.%v", at, key), value, found)
		}
	default:
		found(at, fmt.Sprintf("%#v", v))
	}
}
