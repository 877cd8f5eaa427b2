package manager

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"holdfast/api/holdfast"
	"holdfast/internal/testsupport/compat"
	"holdfast/internal/wire/clusterformat"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// A field that no fixture contains could be lost without any test failing. The table of settings has the fields of the newest format, so
// this test finds them as soon as a release with that format is recorded.
func TestReleasedFixturesHaveEveryField(t *testing.T) {
	releases := compat.Fixtures(t, "eventful")
	objects, format := objectsStoredBy(t, releases[len(releases)-1].Release)
	if format < clusterformat.Oldest || len(objects) == 0 {
		t.Fatalf("the fixtures of the last release have format %d, and %d objects", format, len(objects))
	}

	for _, f := range storedSettings() {
		hasField := func(o state.Object) bool {
			if o == nil {
				return false
			}
			wrapped := &holdfast.Object{} // a new kind is a field of that
			wrapped.SetValue(o)
			_, found := clusterformat.Fields{f}.FirstSetIn(wrapped)
			return found
		}
		if isStored := slices.ContainsFunc(objects, hasField); isStored != (format == clusterformat.Newest) {
			t.Errorf("a fixture of format %d has the field %s.%s: %t; see scripts/fixtures/write.sh", format, f.Message.Name(), f.Name, isStored)
		}
	}
}

// objectsStoredBy returns the present and earlier objects in the clusters of a release, and its cluster format.
func objectsStoredBy(t *testing.T, release string) (objects []state.Object, format uint32) {
	for _, name := range []string{"plain", "restored", "running", "eventful", "taken-over"} {
		for _, f := range compat.Fixtures(t, name) {
			if f.Release != release {
				continue
			}
			stored := replayed(t, fixtureDir(f.Unpack(t)))
			format = stored.store.ClusterFormat()
			for _, table := range store.Tables() {
				objects = slices.AppendSeq(objects, table.After(stored.store.Root(), ""))
			}
			log := stored.store.Log()
			for revision := range log.Between(log.Floor(), stored.revision) {
				for _, c := range revision.Changes {
					objects = append(objects, c.Old, c.New)
				}
			}
		}
	}
	return objects, format
}

// storedSettings returns the stored fields that the newest format has added, with those of the messages that it has added.
func storedSettings() (fields clusterformat.Fields) {
	for _, f := range clusterformat.Settings() {
		if !strings.HasSuffix(f.Message.Name(), "Request") {
			fields = append(fields, withNestedFields(f)...)
		}
	}
	return fields
}

// withNestedFields returns a field, and the fields of the messages in it at any depth.
func withNestedFields(f clusterformat.Field) clusterformat.Fields {
	fields := clusterformat.Fields{f}
	field, _ := f.Message.FieldByName(f.Name)
	message := field.Type
	for message.Kind() == reflect.Pointer || message.Kind() == reflect.Slice {
		message = message.Elem()
	}
	isSpec := strings.HasSuffix(message.Name(), "Spec") // a new field may hold a copy of a spec, whose own fields are not new
	if message.Kind() != reflect.Struct || message.PkgPath() != f.Message.PkgPath() || isSpec {
		return fields
	}
	for nested := range message.Fields() {
		if nested.Tag.Get("protobuf") != "" {
			fields = append(fields, withNestedFields(clusterformat.Field{Message: message, Name: nested.Name})...)
		}
	}
	return fields
}
