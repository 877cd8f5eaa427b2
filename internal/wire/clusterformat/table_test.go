package clusterformat_test

import (
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/reflect/protoreflect"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/wire/clusterformat"
	"holdfast/internal/wire/descriptors"
)

// Each row must find its own field, and nothing in an empty message. The first row is an example, since the table may be empty.
func TestEveryRowMatches(t *testing.T) {
	all := append(clusterformat.Fields{clusterformat.NewField[api.Service]("Homes", "homes")}, clusterformat.Settings()...)
	for i, f := range all {
		message := reflect.New(f.Message)
		if got, found := all.FirstSetIn(message.Interface()); found {
			t.Errorf("an empty %s has %+v", f.Message, got)
		}

		set(message.Elem().FieldByName(f.Name))
		if got, _ := all.FirstSetIn([]*struct{ Nested any }{{message.Interface()}}); got != f {
			t.Errorf("got %+v, want %+v", got, f)
		}
		if err := clusterformat.Check(clusterformat.Oldest, message.Interface()); errkind.Is(err, errkind.Refused) != (i > 0) {
			t.Errorf("%+v in the oldest format: %v", f, err)
		}
		if err := clusterformat.Check(clusterformat.Newest, message.Interface()); err != nil {
			t.Errorf("%+v in the newest format: %v", f, err)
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

// A manager of the last release ignores every field that was added since. So each new field of an object, or of a request that changes
// objects, needs a row.
func TestNewFieldsHaveARow(t *testing.T) {
	baseline, err := os.ReadFile("../../testsupport/compat/testdata/interfaces/proto.txt")
	if err != nil {
		t.Fatal(err)
	}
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
			case !isReleased && !hasRow(f):
				t.Errorf("%s is new, and is not in the table", f.FullName())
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

func hasRow(field protoreflect.FieldDescriptor) bool {
	return slices.ContainsFunc(clusterformat.Settings(), func(f clusterformat.Field) bool {
		// The field of a oneof has a struct of its own, such as Object_LocalVolume.
		message, _, _ := strings.Cut(f.Message.Name(), "_"+f.Name)
		return message == string(field.ContainingMessage().Name()) && strings.EqualFold(f.Name, field.JSONName())
	})
}
