package handback

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/model/clusterstate"
	"holdfast/manager/state/store"
)

// unfinished returns a server whose cluster has what Docker treats differently.
func unfinished(t *testing.T) *Server {
	t.Helper()
	const advice = "waiting; to continue: ctl service promote"
	s := newServer(t, nil)
	service := func(name string, u *api.UpdateStatus, runs ...*api.JobRun) *api.Service {
		return &api.Service{Spec: api.ServiceSpec{Annotations: api.Annotations{Name: name}}, UpdateStatus: u, JobRuns: runs}
	}
	if _, err := s.Store.Update(t.Context(), func(tx *store.Tx) error {
		c := store.ClusterOf(tx).Copy()
		c.Format = store.Format
		_, err := store.Clusters.Update(tx, c)
		keep := func(_ any, failed error) { err = errors.Join(err, failed) }
		keep(store.Services.Create(tx, service("canary", &api.UpdateStatus{
			State: api.UpdateStatus_PAUSED, Message: advice, Canary: &api.CanaryStatus{HeldAt: types.TimestampNow()},
		})))
		keep(store.Services.Create(tx, service("paused", &api.UpdateStatus{State: api.UpdateStatus_PAUSED, PausedByUser: true})))
		keep(store.Services.Create(tx, service("failed", nil, &api.JobRun{Outcome: api.JobRun_FAILED})))
		stopped := service("stopped", nil)
		stopped.StoppedAt = types.TimestampNow()
		keep(store.Services.Create(tx, stopped))
		keep(store.Tasks.Create(tx, &api.Task{Status: api.TaskStatus{State: api.TaskState_PENDING, Message: advice, Err: advice}}))
		keep(store.Nodes.Create(tx, &api.Node{Status: api.NodeStatus{Message: advice}}))
		keep(store.Extensions.Create(tx, &api.Extension{Annotations: api.Annotations{Name: "lease"}}))
		for name, ttl := range map[string]*types.Duration{"a": types.DurationProto(time.Hour), "b": types.DurationProto(time.Hour), "kept": nil} {
			keep(store.Resources.Create(tx, &api.Resource{Annotations: api.Annotations{Name: name}, Kind: "lease", TTL: ttl}))
		}
		return err
	}); err != nil {
		t.Fatal(err)
	}
	return s
}

func TestPlanNamesWhatIsUnfinished(t *testing.T) {
	got := warnings(unfinished(t).Store.Root())
	for _, want := range []string{
		"service canary: its update is held at the canary stage",
		"service paused: its update is paused",
		"service failed: its last run has failed",
		"resources of the kind lease with a time to live are left out, because they would never expire: 2",
	} {
		if !slices.ContainsFunc(got, func(line string) bool { return strings.HasPrefix(line, want) }) {
			t.Errorf("%q is missing in %q", want, got)
		}
	}
}

func TestStoppedServiceMustBeAccepted(t *testing.T) {
	plan := &holdfast.HandBackResponse{}
	addHarmedServices(unfinished(t).Store.Root(), plan)
	if err := clusterstate.CheckAccepted(plan, []string{"canary"}); !strings.Contains(errkind.Hint(err), "--accept stopped") {
		t.Errorf("got %v", err)
	}
	if err := clusterstate.CheckAccepted(plan, []string{"canary", "stopped"}); err != nil {
		t.Error(err)
	}
}

func TestExportLeavesOutAdviceAndExpiringResources(t *testing.T) {
	s := export(unfinished(t).Store.Root())
	if len(s.Resources) != 1 || s.Resources[0].Annotations.Name != "kept" {
		t.Errorf("the resources are %v", s.Resources)
	}
	if data, err := s.Marshal(); err != nil || strings.Contains(string(data), "ctl ") {
		t.Errorf("the state names ctl: %q, %v", data, err)
	}
}

func TestHeldCanaryMustBeAccepted(t *testing.T) {
	s := unfinished(t)
	if err := s.write(t.Context(), nil, []string{"stopped", "paused"}, Announcing); !errkind.Is(err, errkind.Refused) ||
		!strings.HasSuffix(errkind.Hint(err), "--accept canary") {
		t.Errorf("without acceptance: %v", err)
	}
	if err := s.write(t.Context(), nil, []string{"stopped", "canary"}, Announcing); err != nil {
		t.Errorf("with acceptance: %v", err)
	}
}

func TestSecretVariablesMustBeAccepted(t *testing.T) {
	s := unfinished(t)
	if _, err := s.Store.Update(t.Context(), func(tx *store.Tx) error {
		c := &api.ContainerSpec{Env: []string{`PASSWORD={{secret "password"}}`}}
		_, err := store.Services.Create(tx, &api.Service{Spec: api.ServiceSpec{
			Annotations: api.Annotations{Name: "db"}, Task: api.TaskSpec{Runtime: &api.TaskSpec_Container{Container: c}},
		}})
		return err
	}); err != nil {
		t.Fatal(err)
	}

	if plan := strings.Join(warnings(s.Store.Root()), "\n"); !strings.Contains(plan, "service db: it has secrets as variables") {
		t.Errorf("the plan is %q", plan)
	}
	err := s.write(t.Context(), nil, []string{"stopped", "canary"}, Announcing)
	if !errkind.Is(err, errkind.Refused) || !strings.HasSuffix(errkind.Hint(err), "--accept db") {
		t.Errorf("without acceptance: %v", err)
	}
	if err := s.write(t.Context(), nil, []string{"stopped", "canary", "db"}, Announcing); err != nil {
		t.Errorf("with acceptance: %v", err)
	}
}

func TestThePlanNamesServicesThatCouldLeaveTheirData(t *testing.T) {
	s := unfinished(t)
	if _, err := s.Store.Update(t.Context(), func(tx *store.Tx) (err error) {
		keep := func(_ any, failed error) { err = errors.Join(err, failed) }
		for hostname, availability := range map[string]api.NodeSpec_Availability{"a": api.NodeSpec_ACTIVE, "b": api.NodeSpec_DRAIN} {
			spec := api.NodeSpec{Availability: availability, Annotations: api.Annotations{Labels: map[string]string{"disk": "ssd"}}}
			keep(store.Nodes.Create(tx, &api.Node{Spec: spec, Description: &api.NodeDescription{Hostname: hostname}}))
		}

		c := &api.ContainerSpec{Mounts: []*api.Mount{{Type: api.Mount_VOLUME, Source: "data", Target: "/data"}}}
		for name, constraints := range map[string][]string{"free": nil, "narrowed": {"node.labels.disk==ssd"}, "pinned": {"node.hostname==a"}} {
			task := api.TaskSpec{Runtime: &api.TaskSpec_Container{Container: c}, Placement: &api.Placement{Constraints: constraints}}
			keep(store.Services.Create(tx, &api.Service{Spec: api.ServiceSpec{Annotations: api.Annotations{Name: name}, Task: task}}))
		}
		return err
	}); err != nil {
		t.Fatal(err)
	}

	var named []string
	for _, line := range warnings(s.Store.Root()) {
		if service, rest, _ := strings.Cut(line, ": "); strings.Contains(rest, "without its data") {
			named = append(named, service)
		}
	}
	if want := []string{"service free", "service narrowed"}; !slices.Equal(named, want) {
		t.Errorf("the plan names %q, want %q", named, want)
	}
}
