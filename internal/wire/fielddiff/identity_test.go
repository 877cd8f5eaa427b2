package fielddiff

import (
	"strings"
	"testing"

	"google.golang.org/protobuf/reflect/protoreflect"

	"holdfast/internal/wire/descriptors"
)

// All names in the table exist in the .proto files.
func TestIdentitiesExist(t *testing.T) {
	files, err := descriptors.New()
	if err != nil {
		t.Fatal(err)
	}
	find := func(name string) protoreflect.Descriptor {
		found, err := files.FindDescriptorByName(protoreflect.FullName("docker.swarmkit.v1." + name))
		if err != nil {
			t.Errorf("%s: %v", name, err)
		}
		return found
	}
	ids := newIdentities()
	for name := range ids.texts {
		if fd, ok := find(name).(protoreflect.FieldDescriptor); !ok || !fd.IsList() || fd.Kind() != protoreflect.StringKind {
			t.Errorf("%s is not a list of texts", name)
		}
	}
	for name, fields := range ids.messages {
		top, ok := find(name).(protoreflect.MessageDescriptor)
		if !ok {
			t.Errorf("%s is not a message", name)
			continue
		}
		for path := range strings.FieldsFuncSeq(fields, func(r rune) bool { return r == '|' || r == '/' }) {
			md := top
			for step := range strings.SplitSeq(path, ".") {
				fd := md.Fields().ByName(protoreflect.Name(step))
				if fd == nil || fd.Cardinality() == protoreflect.Repeated {
					t.Errorf("%s has no single field %s", name, path)
					break
				}
				md = fd.Message()
			}
		}
	}
}
