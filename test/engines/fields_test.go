package engines

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/gogo/protobuf/types"
	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/dynamicpb"

	"holdfast/api"
	"holdfast/internal/testsupport/compat"
	"holdfast/internal/testsupport/prereq"
	"holdfast/internal/wire/descriptors"
	"holdfast/test/testcluster"
)

// notInFullSpec matches the fields that the spec cannot have: the other cases of its oneofs, and what is refused together with the rest.
var notInFullSpec = regexp.MustCompile(`^(global|replicated_job|global_job|replicated.replicas|schedule|networks|depends_on|` +
	`node_loss.delay|rollback.(canary|promote_after)|endpoint.mode|task.(attachment|generic|networks.addresses|resources.limits.generic|` +
	`container.(configs.runtime|privileges.credential_spec.(registry|config))))\b`)

// completeSpec adds what testdata/spec.json lacks.
func completeSpec(s *api.ServiceSpec) {
	hour, c := types.DurationProto(time.Hour), s.Task.GetContainer()
	s.Annotations.Indices = []*api.IndexEntry{{Key: "a", Val: "b"}}
	s.NodeLoss, s.Rebalance, s.Sticky, s.StartDeadline, s.RestartMaxDelay = &api.NodeLoss{Wait: true}, true, true, hour, hour
	s.Update.ProgressDeadline, s.Update.Canary, s.Update.PromoteAfter, s.Rollback.ProgressDeadline = hour, 1, hour, hour
	s.Task.Resources.SwapBytes, s.Task.Resources.MemorySwappiness = &types.Int64Value{Value: 1 << 30}, &types.Int64Value{Value: 1}
	s.Task.ResourceReferences = []*api.ResourceReference{{ResourceID: c.Secrets[0].SecretID, ResourceType: api.ResourceType_SECRET}}
	c.PullOptions = &api.ContainerSpec_PullOptions{RegistryAuth: "e30="}
	c.Privileges.Seccomp = &api.Privileges_SeccompOpts{Mode: api.Privileges_SeccompOpts_CUSTOM, Profile: []byte("{}")}
	c.Mounts = append(c.Mounts,
		&api.Mount{Source: "/srv", Target: "/d", Readonly: true, BindOptions: &api.Mount_BindOptions{Readonlynonrecursive: true}},
		&api.Mount{Source: "/srv", Target: "/e", Readonly: true, BindOptions: &api.Mount_BindOptions{Readonlyforcerecursive: true}})
}

// checkFull fails for each field that a spec does not set, so that a new field is not forgotten.
func checkFull(t *testing.T, spec *api.ServiceSpec) {
	t.Helper()
	files, err := descriptors.New()
	if err != nil {
		t.Fatal(err)
	}
	kind, err := files.FindMessageByName("docker.swarmkit.v1.ServiceSpec")
	if err != nil {
		t.Fatal(err)
	}
	m := dynamicpb.NewMessage(kind.Descriptor())
	if data, err := spec.Marshal(); err != nil || proto.Unmarshal(data, m) != nil {
		t.Fatalf("the spec cannot be encoded and decoded: %v", err)
	}
	for _, path := range compat.AllFields(kind.Descriptor()) {
		var names []string
		for _, f := range path {
			names = append(names, string(f.Name()))
		}
		if name := strings.Join(names, "."); !path.IsSet(m) && !notInFullSpec.MatchString(name) {
			t.Errorf("the spec does not set %s", name)
		}
	}
}

// TestManagerEngineKeepsEveryField reads a service at a manager engine, and sends it back with one change, as docker service scale does.
func TestManagerEngineKeepsEveryField(t *testing.T) {
	prereq.Long(t)
	t.Parallel()
	for _, program := range []string{oldestEngine, defaultEngine()} {
		t.Run(program, func(t *testing.T) {
			t.Parallel()
			machines := testcluster.NewMachines(t, 2)
			e, managerd := newEngineOf(t, machines[0], program), &site{t: t, dir: testcluster.ShortDir(t)}
			m := newManagersWith(t, machines[1:], managerd.managerFlags())
			managerd.awaitAPI()
			e.must("swarm", "join", "--token", managerd.docker("swarm join-token -q manager"), machines[1].IP+":2377")
			own := newSpecSite(managerd, "1.52")
			text, err := os.ReadFile("testdata/spec.json")
			if err != nil {
				t.Fatal(err)
			}
			created := own.do(http.MethodPost, "/services/create", strings.NewReplacer(own.ids...).Replace(string(text)))
			stored := func() *api.Service {
				r, err := m.client.Control().GetService(t.Context(), &api.GetServiceRequest{ServiceID: created.ID})
				if err != nil {
					t.Fatal(err, created.Message)
				}
				return r.Service
			}
			s := stored()
			completeSpec(&s.Spec)
			checkFull(t, &s.Spec)
			update := &api.UpdateServiceRequest{ServiceID: s.ID, ServiceVersion: &s.Meta.Version, Spec: &s.Spec}
			if _, err := m.client.Control().UpdateService(t.Context(), update); err != nil {
				t.Fatal(err)
			}

			s = stored()
			engine := &site{t: t, dir: e.dir}
			engine.awaitAPI()
			through := specSiteAt(engine, engine.docker("version --format {{.Server.APIVersion}}"))
			var spec map[string]any
			if err := json.Unmarshal(through.do(http.MethodGet, "/services/web", "").Spec, &spec); err != nil {
				t.Fatal(err)
			}
			s.Spec.Annotations.Labels["a"], spec["Labels"] = "changed", map[string]string{"a": "changed"}
			if text, err = json.Marshal(spec); err != nil {
				t.Fatal(err)
			}
			reply := through.do(http.MethodPost, fmt.Sprint("/services/web/update?version=", s.Meta.Version.Index), string(text))
			if got := stored().Spec; !got.Equal(&s.Spec) {
				t.Errorf("%s\n(-want +got):\n%s", reply.Message, cmp.Diff(strings.Fields(s.Spec.String()), strings.Fields(got.String())))
			}
		})
	}
}
