package manager

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"holdfast/internal/encoding/clusterformat"
	"holdfast/internal/testsupport/compat"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// A field that no fixture contains could be lost without any test failing. The releases that have the fixture eventful were recorded with
// this check.
func TestReleasedFixturesHaveEveryField(t *testing.T) {
	for _, release := range compat.Fixtures(t, "eventful") {
		t.Run(release.Release, func(t *testing.T) {
			objects, format := objectsStoredBy(t, release.Release)
			fields := storedFieldsOf(format)
			if len(fields) == 0 {
				t.Fatalf("format %d has added no field", format)
			}
			for _, f := range fields {
				hasField := func(o state.Object) bool {
					_, found := clusterformat.Fields{f}.FirstSetIn(o)
					return found
				}
				if !slices.ContainsFunc(objects, hasField) {
					t.Errorf("no fixture has the field %s.%s; add it to scripts/fixtures/write.sh", f.Message.Name(), f.Name)
				}
			}
		})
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

// storedFieldsOf returns the stored fields that a format has added, with those of the messages that it has added.
func storedFieldsOf(format uint32) (fields clusterformat.Fields) {
	for _, f := range clusterformat.NewerThan(format - 1) {
		if f.Format == format && !strings.HasSuffix(f.Message.Name(), "Request") {
			fields = append(fields, withNestedFields(f, clusterformat.NewerThan(format))...)
		}
	}
	return fields
}

// withNestedFields returns a field, and the fields of the messages in it at any depth, except for those that were added later.
func withNestedFields(f clusterformat.Field, later clusterformat.Fields) clusterformat.Fields {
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
		isNested := func(other clusterformat.Field) bool { return other.Message == message && other.Name == nested.Name }
		if nested.Tag.Get("protobuf") != "" && !slices.ContainsFunc(later, isNested) {
			fields = append(fields, withNestedFields(clusterformat.Field{Message: message, Name: nested.Name}, later)...)
		}
	}
	return fields
}
