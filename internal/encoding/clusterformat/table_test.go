package clusterformat_test

import (
	"cmp"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	gogo "github.com/gogo/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"holdfast/api"
	"holdfast/internal/encoding/clusterformat"
	"holdfast/internal/encoding/descriptors"
	"holdfast/internal/orchestration/servicelabel"
)

// Each row must find its own field, and nothing in an empty message.
func TestEveryRowMatches(t *testing.T) {
	all := clusterformat.NewerThan(1)
	if !slices.IsSortedFunc(all, func(a, b clusterformat.Field) int { return cmp.Compare(b.Format, a.Format) }) {
		t.Error("the newest formats must come first")
	}
	for _, f := range all {
		message := reflect.New(f.Message)
		if got, found := all.FirstSetIn(message.Interface()); found {
			t.Errorf("an empty %s has %+v", f.Message, got)
		}
		field := message
		for name := range strings.SplitSeq(f.Name, ".") {
			field = field.Elem().FieldByName(name)
			set(field)
		}
		if got, _ := clusterformat.NewerThan(f.Format - 1).FirstSetIn(message.Interface()); got != f {
			t.Errorf("got %+v, want %+v", got, f)
		}
		if got, found := clusterformat.NewerThan(f.Format).FirstSetIn(message.Interface()); found {
			t.Errorf("format %d lacks %+v", f.Format, got)
		}
	}
}

func set(field reflect.Value) {
	switch field.Kind() {
	case reflect.Pointer:
		field.Set(reflect.New(field.Type().Elem()))
	case reflect.Slice:
		field.Set(reflect.MakeSlice(field.Type(), 1, 1))
	case reflect.Bool:
		field.SetBool(true)
	case reflect.String:
		field.SetString("x")
	default:
		field.Set(reflect.ValueOf(1).Convert(field.Type()))
	}
}

func TestLabelsSetTheirFields(t *testing.T) {
	all := clusterformat.NewerThan(1)
	for _, f := range all {
		if f.Label == "" {
			continue
		}
		value := map[string]string{"Canary": "1", "Sticky": "true"}[f.Name]
		spec := &api.ServiceSpec{Annotations: api.Annotations{Labels: map[string]string{f.Label: cmp.Or(value, "1m")}}}
		faults := servicelabel.Apply(nil, spec)
		if got, _ := all.FirstSetIn(spec); got != f || len(faults) > 0 {
			t.Errorf("the label %s sets %+v: %v", f.Label, got, faults)
		}
	}
}

// A manager of the last release ignores every field that was added since. So each new field of an object, or of a request that changes
// objects, needs a row.
func TestNewFieldsHaveARow(t *testing.T) {
	baseline, err := os.ReadFile("../../testsupport/compat/testdata/interfaces/proto.txt")
	if err != nil {
		t.Fatal(err)
	}
	// Clients set these by themselves, so a row would make them fail on an earlier format. A manager that ignores them does what it
	// always did.
	optional := []protoreflect.Name{"keep_replicas", "expect_ignores_recorded", "start_name", "end_name", "same_incarnation"}
	optional = append(optional, "put") // a manager refuses an operation that it does not know
	seen := map[protoreflect.FullName]bool{}
	var check func(protoreflect.MessageDescriptor)
	check = func(m protoreflect.MessageDescriptor) {
		if seen[m.FullName()] || m.IsMapEntry() || m.ParentFile().Package() == "google.protobuf" {
			return
		}
		seen[m.FullName()] = true
		for i := range m.Fields().Len() {
			f := m.Fields().Get(i)
			isReleased := strings.Contains(string(baseline), "message "+string(m.FullName())+": "+string(f.Name())+" = ")
			switch {
			case slices.Contains(optional, f.Name()):
			case !isReleased && formatOf(f) != clusterformat.Newest:
				t.Errorf("%s is new, and the table does not give it format %d", f.FullName(), clusterformat.Newest)
			case isReleased && f.Message() != nil:
				check(f.Message())
			}
		}
	}
	for _, request := range writeRequests(t) {
		check(request)
	}
	if !seen["docker.swarmkit.v1.SlotState"] {
		t.Error("the check has not reached the stored objects")
	}
}

func writeRequests(t *testing.T) (requests []protoreflect.MessageDescriptor) {
	files, err := descriptors.New()
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []protoreflect.FullName{"docker.swarmkit.v1.Control", "holdfast.v1.Objects", "holdfast.v1.Stacks"} {
		service, err := files.FindDescriptorByName(name)
		if err != nil {
			t.Fatal(err)
		}
		methods := service.(protoreflect.ServiceDescriptor).Methods()
		for i := range methods.Len() {
			isVerb := func(verb string) bool { return strings.HasPrefix(string(methods.Get(i).Name()), verb) }
			if slices.ContainsFunc([]string{"Create", "Update", "Remove", "Txn", "Deploy", "Rollback"}, isVerb) {
				requests = append(requests, methods.Get(i).Input())
			}
		}
	}
	return requests
}

// formatOf returns the format that the table gives a field, or 0.
func formatOf(field protoreflect.FieldDescriptor) uint32 {
	for _, f := range clusterformat.NewerThan(1) {
		message := gogo.MessageName(reflect.New(f.Message).Interface().(gogo.Message))
		if message == string(field.ContainingMessage().FullName()) && strings.EqualFold(f.Name, field.JSONName()) {
			return f.Format
		}
	}
	return 0
}
