package moby

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/gogo/protobuf/proto"
)

// words are the values of Docker's types for choices.
var words = map[string]string{
	"RuntimeType": "container", "Isolation": "default process hyperv", "SeccompMode": "default unconfined custom",
	"AppArmorMode": "default disabled", "Type": "bind volume tmpfs npipe cluster", "Consistency": "default consistent cached delegated",
	"Propagation": "rprivate private rshared shared rslave slave", "RestartPolicyCondition": "none on-failure any",
	"FailureAction": "pause continue rollback", "UpdateOrder": "stop-first start-first", "ResolutionMode": "vip dnsrr",
	"IPProtocol": "tcp udp sctp", "PortConfigPublishMode": "ingress host", "NodeRole": "worker manager",
	"NodeAvailability": "active pause drain", "ExternalCAProtocol": "cfssl",
}

// alternatives are the fields of Docker's types of which only one may be set.
var alternatives = map[string]string{
	"swarm.ServiceMode": "Replicated Global ReplicatedJob GlobalJob", "swarm.CredentialSpec": "Config File Registry",
	"swarm.ConfigReference": "File Runtime", "swarm.GenericResource": "NamedResourceSpec DiscreteResourceSpec",
}

// filler sets every field of Docker's types and of ours, each to another value, so that a field that is forgotten or mixed up shows.
type filler struct {
	*rand.Rand
	t    *testing.T
	root string // a certificate
}

func pick[T any](f filler, among []T) T { return among[f.IntN(len(among))] }

func full[T any](f filler) *T {
	out := new(T)
	f.fill(reflect.ValueOf(out).Elem(), reflect.StructField{})
	return out
}

func (f filler) fill(v reflect.Value, field reflect.StructField) {
	n := 1 + f.IntN(250)
	switch p := v.Addr().Interface().(type) {
	case *netip.Addr:
		*p = netip.MustParseAddr(f.text("Gateway", n))
		return
	case *netip.Prefix:
		*p = netip.MustParsePrefix(f.text("Subnet", n))
		return
	case *[]byte:
		*p = []byte(f.text(field.Name, n))
		return
	}
	switch _, enum, _ := strings.Cut(field.Tag.Get("protobuf"), "enum="); {
	case enum != "":
		v.SetInt(int64(pick(f, slices.Sorted(maps.Values(proto.EnumValueMap(enum))))))
	case v.Kind() == reflect.Struct:
		f.fields(v)
	case v.Kind() == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		f.fill(v.Elem(), field)
	case v.Kind() == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 2, 2))
		f.fill(v.Index(0), field)
		f.fill(v.Index(1), field)
	case v.Kind() == reflect.Map:
		value := reflect.New(v.Type().Elem()).Elem()
		f.fill(value, field)
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(reflect.ValueOf("key"), value)
	case v.Kind() == reflect.Bool:
		v.SetBool(n%2 == 0)
	case words[v.Type().Name()] != "":
		v.SetString(pick(f, strings.Fields(words[v.Type().Name()])))
	case v.Type().Name() == "string":
		v.SetString(f.text(field.Name, n))
	case v.CanInt() || v.CanUint() || v.CanFloat():
		v.Set(reflect.ValueOf(n).Convert(v.Type()))
	default:
		f.t.Fatalf("%s stays unset: there are no values for the type %s", field.Name, v.Type())
	}
}

func (f filler) fields(v reflect.Value) {
	unset := strings.Fields(alternatives[v.Type().String()])
	if len(unset) > 0 {
		unset[f.IntN(len(unset))] = ""
	}
	for field, value := range v.Fields() {
		switch {
		case strings.HasPrefix(field.Name, "XXX_") || slices.Contains(unset, field.Name):
		case value.Kind() == reflect.Interface:
			cases := v.Addr().Interface().(interface{ XXX_OneofWrappers() []any }).XXX_OneofWrappers() //nolint:errcheck // every message with a oneof has it
			value.Set(reflect.New(reflect.TypeOf(pick(f, cases)).Elem()))
			f.fields(value.Elem().Elem())
		default:
			f.fill(value, field)
		}
	}
}

func (f filler) text(field string, n int) string {
	switch field {
	case "Gateway", "Nameservers", "Reserved":
		return fmt.Sprintf("10.0.0.%d", n)
	case "Subnet", "Range", "Addr", "Addresses", "DefaultAddressPool":
		return fmt.Sprintf("10.0.%d.0/24", n)
	case "Options": // those of a tmpfs are JSON
		return fmt.Sprintf(`[["option","%d"]]`, n)
	case "CACert":
		return f.root
	}
	return fmt.Sprint(field, n)
}

// noteSet records for each field of a value whether it has ever been set.
func noteSet(set map[string]bool, v reflect.Value) {
	switch v.Kind() {
	case reflect.Pointer:
		noteSet(set, v.Elem())
	case reflect.Slice:
		for _, element := range v.Seq2() {
			noteSet(set, element)
		}
	case reflect.Struct:
		for field, value := range v.Fields() {
			if name := v.Type().Name() + "." + field.Name; field.IsExported() {
				set[name] = set[name] || !value.IsZero()
				noteSet(set, value)
			}
		}
	}
}
