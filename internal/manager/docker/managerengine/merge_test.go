package managerengine

import (
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"

	"holdfast/api"
	"holdfast/internal/manager/rules"
	"holdfast/internal/testsupport/compat"
	"holdfast/internal/wire/descriptors"
)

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
	paths := compat.OwnFields(d)
	for _, path := range paths {
		m := dynamicpb.NewMessage(d)
		set(must(m, proto.Unmarshal(must(base.Marshal()), m)), path)
		stored, want := typed(m), typed(m)
		compat.ForgetOwnFields(m)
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

func TestEngineKeepsBindOptions(t *testing.T) {
	withMount := func(m *api.Mount) *api.ServiceSpec {
		return &api.ServiceSpec{
			Mode: &api.ServiceSpec_Global{Global: &api.GlobalService{}},
			Task: api.TaskSpec{Runtime: &api.TaskSpec_Container{Container: &api.ContainerSpec{Image: "app", Mounts: []*api.Mount{m}}}},
		}
	}
	options := &api.Mount_BindOptions{Createmountpoint: true, Readonlynonrecursive: true}
	stored := withMount(&api.Mount{Source: "/a", Target: "/a", Readonly: true, BindOptions: options})
	for name, c := range map[string]struct {
		sent *api.Mount
		want *api.Mount_BindOptions
	}{
		"the same mount":   {&api.Mount{Source: "/a", Target: "/a", Readonly: true, BindOptions: &api.Mount_BindOptions{}}, options},
		"a writable mount": {&api.Mount{Source: "/a", Target: "/a"}, &api.Mount_BindOptions{Createmountpoint: true}},
		"another mount":    {&api.Mount{Source: "/a", Target: "/b"}, nil},
	} {
		got := must(mergeService(withMount(c.sent), stored, apiVersion("28.5.2"))).Task.GetContainer().Mounts[0]
		if !got.BindOptions.Equal(c.want) {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

func TestRotationWithoutSpecKeepsSettings(t *testing.T) {
	stored := rules.DefaultClusterSpec()
	stored.EncryptionConfig.AutoLockManagers = true
	if got := must(mergeCluster(&api.ClusterSpec{Annotations: api.Annotations{Name: "default"}}, &stored)); !got.Equal(&stored) {
		t.Errorf("got %v", got)
	}
}
