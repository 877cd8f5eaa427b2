package controlapi_test

import (
	"context"
	"strconv"
	"testing"
	"time"

	"github.com/gogo/protobuf/types"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"

	"holdfast/api"
	"holdfast/internal/testsupport/compat"
	"holdfast/internal/testsupport/inprocess"
	"holdfast/internal/wire"
	"holdfast/internal/wire/descriptors"
	"holdfast/manager"
)

type specOf[T any] interface {
	*T
	Marshal() ([]byte, error)
	Unmarshal([]byte) error
	Equal(any) bool
}

// updater replaces the spec of one object, and returns the spec that is stored then.
type updater[P any] func(ctx context.Context, spec P) (P, error)

// checkSwarmKitClient stores each spec, and then sends it back as swarmctl does: without our fields and headers, and with a new label.
// Together, the specs must set all fields of ours, so that a new field is not forgotten.
func checkSwarmKitClient[T any, P specOf[T]](
	t *testing.T, name protoreflect.Name, annotations func(P) *api.Annotations, specs map[P]updater[P],
) {
	t.Helper()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
	}
	files, err := descriptors.New()
	check(err)
	kind, err := files.FindMessageByName(protoreflect.FullName("docker.swarmkit.v1").Append(name))
	check(err)
	knowing := metadata.AppendToOutgoingContext(t.Context(), wire.Format, strconv.Itoa(wire.KnownFormat))
	isSet := map[int]bool{}
	paths := compat.OwnFields(kind.Descriptor())
	for spec, update := range specs {
		want, err := update(knowing, spec)
		check(err)
		annotations(want).Labels = map[string]string{"changed": "true"}
		m, sent := dynamicpb.NewMessage(kind.Descriptor()), P(new(T))
		data, err := want.Marshal()
		check(err)
		check(proto.Unmarshal(data, m))
		for i, path := range paths {
			isSet[i] = isSet[i] || path.IsSet(m)
		}
		compat.ForgetOwnFields(m)
		data, err = proto.Marshal(m)
		check(err)
		check(sent.Unmarshal(data))
		if got, err := update(t.Context(), sent); err != nil || !got.Equal(want) {
			t.Errorf("%s from SwarmKit's client: got %v, %v; want %v", name, got, err, want)
		}
		if got, err := update(knowing, sent); err != nil || got.Equal(want) {
			t.Errorf("%s from a client that names its format: nothing was cleared: %v", name, err)
		}
	}
	for i, path := range paths {
		isRefused := path[0].Name() == "rollback" && path.Last().Name() != "progress_deadline" // a rollback has no canaries
		if !isSet[i] && !isRefused {
			t.Errorf("no spec sets %s below %s", path.Last().FullName(), path[0].FullName())
		}
	}
}

// A follower gives a call a request ID when it forwards it, which must not make the leader take the caller for one of Holdfast's.
func TestSwarmKitClientLosesNoField(t *testing.T) {
	t.Parallel()
	c := api.NewControlClient(inprocess.StartThree(t, manager.Config{})[1].Control(t))
	hour := types.DurationProto(time.Hour)

	service := func(name string, job bool, change func(*api.ServiceSpec)) (*api.ServiceSpec, updater[*api.ServiceSpec]) {
		spec := serviceSpec(name)
		if job {
			spec.Mode = &api.ServiceSpec_GlobalJob{GlobalJob: &api.GlobalJob{}}
		}
		created, err := c.CreateService(t.Context(), &api.CreateServiceRequest{Spec: spec})
		if err != nil {
			t.Fatal(err)
		}
		s := created.Service
		change(spec)
		return spec, func(ctx context.Context, spec *api.ServiceSpec) (*api.ServiceSpec, error) {
			r, err := c.UpdateService(ctx, &api.UpdateServiceRequest{ServiceID: s.ID, ServiceVersion: &s.Meta.Version, Spec: spec})
			if err == nil {
				s = r.Service
			}
			return s.Spec.Copy(), err
		}
	}
	job, updateJob := service("job", true, func(s *api.ServiceSpec) { s.Schedule = &api.Schedule{Cron: "0 0 * * *", Suspended: true} })
	web, updateWeb := service("web", false, func(s *api.ServiceSpec) {
		s.DependsOn, s.NodeLoss = []*api.Dependency{{Service: "job", Optional: true}}, &api.NodeLoss{Wait: true}
		s.Rebalance, s.Sticky, s.StartDeadline, s.RestartMaxDelay = true, true, hour, hour
		s.Update, s.Rollback = &api.UpdateConfig{ProgressDeadline: hour, Canary: 1, PromoteAfter: hour}, &api.UpdateConfig{ProgressDeadline: hour}
	})
	checkSwarmKitClient(t, "ServiceSpec", func(s *api.ServiceSpec) *api.Annotations { return &s.Annotations },
		map[*api.ServiceSpec]updater[*api.ServiceSpec]{job: updateJob, web: updateWeb})

	nodes, err := c.ListNodes(t.Context(), &api.ListNodesRequest{})
	if err != nil {
		t.Fatal(err)
	}
	n := nodes.Nodes[0]
	n.Spec.Availability, n.Spec.ListenPort = api.NodeSpec_DRAIN, 2400
	n.Spec.Drain = &api.Drain{Deadline: hour, Evict: true, StopBoundTasks: true}
	checkSwarmKitClient(t, "NodeSpec", func(s *api.NodeSpec) *api.Annotations { return &s.Annotations },
		map[*api.NodeSpec]updater[*api.NodeSpec]{&n.Spec: func(ctx context.Context, spec *api.NodeSpec) (*api.NodeSpec, error) {
			r, err := c.UpdateNode(ctx, &api.UpdateNodeRequest{NodeID: n.ID, NodeVersion: &n.Meta.Version, Spec: spec})
			if err == nil {
				n = r.Node
			}
			return n.Spec.Copy(), err
		}})

	clusters, err := c.ListClusters(t.Context(), &api.ListClustersRequest{})
	if err != nil {
		t.Fatal(err)
	}
	cluster := clusters.Clusters[0]
	s := &cluster.Spec
	s.Controllers, s.HoldFormat, s.AutoReplace, s.DisableExec, s.Orchestration.MaxTasks = true, true, true, true, 1000
	s.ResourceQuota = &api.ResourceQuota{Bytes: 1 << 30, KindBytes: map[string]uint64{"widget": 1 << 20}}
	s.History = api.HistoryConfig{Revisions: 1000, Bytes: 1 << 20, Age: hour, Versions: 10, VersionBytes: 1 << 20, Removed: hour, Recent: hour}
	checkSwarmKitClient(t, "ClusterSpec", func(s *api.ClusterSpec) *api.Annotations { return &s.Annotations },
		map[*api.ClusterSpec]updater[*api.ClusterSpec]{s: func(ctx context.Context, spec *api.ClusterSpec) (*api.ClusterSpec, error) {
			r, err := c.UpdateCluster(ctx, &api.UpdateClusterRequest{ClusterID: cluster.ID, ClusterVersion: &cluster.Meta.Version, Spec: spec})
			if err == nil {
				cluster = r.Cluster
			}
			return cluster.Spec.Copy(), err
		}})
}
