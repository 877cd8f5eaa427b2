package engines

import (
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"

	"holdfast/api"
	"holdfast/internal/descriptors"
)

// firstOwnField is the lowest number of the fields that Holdfast adds to SwarmKit's messages.
const firstOwnField = 1000

// ownFields returns the paths of all fields of ours below a message. It goes through lists, too.
func ownFields(d protoreflect.MessageDescriptor) (paths [][]protoreflect.FieldDescriptor) {
	for i := range d.Fields().Len() {
		f := d.Fields().Get(i)
		var below [][]protoreflect.FieldDescriptor
		if f.Message() != nil && !f.IsMap() && f.Message().ParentFile().Package() != "google.protobuf" {
			below = ownFields(f.Message())
		}
		for _, rest := range below {
			paths = append(paths, append([]protoreflect.FieldDescriptor{f}, rest...))
		}
		if f.Number() >= firstOwnField {
			paths = append(paths, []protoreflect.FieldDescriptor{f})
		}
	}
	return paths
}

// set gives the field at a path a value that is not its default.
func set(m protoreflect.Message, path []protoreflect.FieldDescriptor) {
	f := path[0]
	var part protoreflect.Message
	switch {
	case f.IsList() && f.Message() != nil:
		part = m.Mutable(f).List().AppendMutable().Message()
	case f.Message() != nil:
		part = m.Mutable(f).Message()
	default:
		m.Set(f, protoreflect.ValueOf(map[protoreflect.Kind]any{
			protoreflect.BoolKind: true, protoreflect.StringKind: "a", protoreflect.EnumKind: protoreflect.EnumNumber(1),
			protoreflect.Uint32Kind: uint32(7), protoreflect.Uint64Kind: uint64(7),
			protoreflect.Int32Kind: int32(7), protoreflect.Int64Kind: int64(7),
		}[f.Kind()]))
		return
	}
	if len(path) > 1 {
		set(part, path[1:])
	} else if first := part.Descriptor().Fields().Get(0); !first.IsList() && !first.IsMap() {
		set(part, []protoreflect.FieldDescriptor{first})
	}
}

// forget removes what an engine does not know.
func forget(m protoreflect.Message) {
	m.Range(func(f protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		switch {
		case f.Number() >= firstOwnField:
			m.Clear(f)
		case f.Message() == nil || f.IsMap():
		case f.IsList():
			for i := range v.List().Len() {
				forget(v.List().Get(i).Message())
			}
		default:
			forget(v.Message())
		}
		return true
	})
}

type spec[T any] interface {
	*T
	Marshal() ([]byte, error)
	Unmarshal([]byte) error
	Equal(any) bool
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// checkMerge sets each field of ours in turn, and lets an engine that does not know it change something else.
func checkMerge[T any, P spec[T]](t *testing.T, name protoreflect.Name, base P, change func(P), merge func(sent, stored P) P) {
	t.Helper()
	d := must(must(descriptors.New()).FindMessageByName(protoreflect.FullName("docker.swarmkit.v1").Append(name))).Descriptor()
	typed := func(m proto.Message) P {
		p := P(new(T))
		return must(p, p.Unmarshal(must(proto.Marshal(m))))
	}
	paths := ownFields(d)
	for _, path := range paths {
		m := dynamicpb.NewMessage(d)
		set(must(m, proto.Unmarshal(must(base.Marshal()), m)), path)
		stored, want := typed(m), typed(m)
		forget(m)
		sent := typed(m)
		if sent.Equal(stored) {
			t.Errorf("%s was not set", path[len(path)-1].FullName())
		}
		change(sent)
		change(want)
		if got := merge(sent, stored); !got.Equal(want) {
			t.Errorf("%s: got %v, want %v", path[len(path)-1].FullName(), got, want)
		}
	}
	if t.Logf("%s has %d fields of ours", name, len(paths)); len(paths) == 0 {
		t.Error("none were found")
	}
}

func TestUpdatesLoseNoField(t *testing.T) {
	labels := map[string]string{"a": "b"}
	service := &api.ServiceSpec{
		Mode: &api.ServiceSpec_Replicated{Replicated: &api.ReplicatedService{Replicas: 1}},
		Task: api.TaskSpec{Runtime: &api.TaskSpec_Container{Container: &api.ContainerSpec{Image: "app"}}},
	}
	for _, engine := range []string{"20.10.24+dfsg1", "28.5.2", "29.1.0", ""} {
		checkMerge(t, "ServiceSpec", service, func(s *api.ServiceSpec) { s.Annotations.Labels = labels },
			func(sent, stored *api.ServiceSpec) *api.ServiceSpec {
				return must(mergeService(sent, stored, apiVersion(engine)))
			})
	}
	checkMerge(t, "NodeSpec", &api.NodeSpec{}, func(s *api.NodeSpec) { s.Annotations.Labels = labels }, mergeNode)
	checkMerge(t, "ClusterSpec", &api.ClusterSpec{}, func(s *api.ClusterSpec) { s.Orchestration.TaskHistoryRetentionLimit = 9 },
		func(sent, stored *api.ClusterSpec) *api.ClusterSpec { return must(mergeCluster(sent, stored)) })
}
