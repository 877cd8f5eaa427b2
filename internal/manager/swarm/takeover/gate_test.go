package takeover

import (
	"context"
	"fmt"
	"testing"
	"time"

	"holdfast/api"
	"holdfast/internal/manager/engines/plugins"
	"holdfast/internal/manager/rules"
	"holdfast/internal/manager/swarm/follow"
	"holdfast/manager/state/store"
)

// stockSwarm returns the state of a swarm with one node, on which the one task of the service web runs.
func stockSwarm() *api.StoreSnapshot {
	spec := api.ServiceSpec{
		Annotations: api.Annotations{Name: "web"}, Mode: &api.ServiceSpec_Replicated{Replicated: &api.ReplicatedService{Replicas: 1}},
		Task: api.TaskSpec{Runtime: &api.TaskSpec_Container{Container: &api.ContainerSpec{Image: "app"}}},
	}
	return &api.StoreSnapshot{
		Clusters: []*api.Cluster{{ID: "swarm", Spec: rules.DefaultClusterSpec(), RootCA: api.RootCA{CAKey: []byte("key")}}},
		Nodes: []*api.Node{{
			ID: "n", Spec: api.NodeSpec{Membership: api.NodeSpec_ACCEPTED}, Status: api.NodeStatus{State: api.NodeStatus_READY},
			Description: &api.NodeDescription{Hostname: "host", Platform: &api.Platform{Architecture: "x86_64"}},
		}},
		Services: []*api.Service{{ID: "s", Spec: spec, Meta: api.Meta{Version: api.Version{Index: 500}}}},
		Tasks: []*api.Task{{
			ID: "t", ServiceID: "s", Slot: 1, NodeID: "n", Spec: spec.Task, ServiceAnnotations: spec.Annotations,
			DesiredState: api.TaskState_RUNNING, Status: api.TaskStatus{State: api.TaskState_RUNNING},
		}},
	}
}

func TestGate(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*api.StoreSnapshot)
		want   string
	}{
		"at rest": {func(*api.StoreSnapshot) {}, "[]"},
		"a job that runs": {func(s *api.StoreSnapshot) {
			s.Services[0].Spec.Mode = &api.ServiceSpec_ReplicatedJob{ReplicatedJob: &api.ReplicatedJob{MaxConcurrent: 1, TotalCompletions: 1}}
			s.Tasks[0].Slot, s.Tasks[0].DesiredState, s.Tasks[0].JobIteration = 0, api.TaskState_COMPLETE, &api.Version{}
		}, "[]"},
		"an architecture that only we know": {func(s *api.StoreSnapshot) {
			p := &api.Placement{Constraints: []string{"node.platform.arch==amd64"}}
			s.Services[0].Spec.Task.Placement, s.Tasks[0].Spec.Placement = p, p
			s.Tasks[0].NodeID, s.Tasks[0].Status.State = "", api.TaskState_PENDING
		}, "[{web a container on host would start}]"},
		"a task too many": {func(s *api.StoreSnapshot) {
			s.Services[0].Spec.GetReplicated().Replicas = 0
		}, "[{web a container on host would stop}]"},
		"a secret whose driver is missing": {func(s *api.StoreSnapshot) {
			s.Secrets = []*api.Secret{{ID: "k", Spec: api.SecretSpec{Annotations: api.Annotations{Name: "key"}, Driver: &api.Driver{Name: "v"}}}}
		}, "[{key is a secret whose driver cannot be called from this machine: no manager can reach the plugin v:latest; " +
			"install it in the Docker Engine on a manager's machine}]"},
		"no key": {
			func(s *api.StoreSnapshot) { s.Clusters[0].RootCA.CAKey = nil },
			"[{ the swarm's root CA key is held only by an external CA; to give the swarm its own key, run: docker swarm ca --rotate}]",
		},
		"the URL of a former external CA": {func(s *api.StoreSnapshot) {
			s.Clusters[0].Spec.CAConfig.ExternalCAs = []*api.ExternalCA{{URL: "https://ca.example"}}
		}, "[]"},
		"a worker at a loopback address": {func(s *api.StoreSnapshot) {
			p := &api.Placement{Constraints: []string{"node.role==worker"}}
			s.Services[0].Spec.Task.Placement, s.Tasks[0].Spec.Placement, s.Nodes[0].Status.Addr = p, p, "127.0.0.1"
		}, "[]"},
		"a job that has failed": {func(s *api.StoreSnapshot) {
			s.Services[0].Spec.Mode = &api.ServiceSpec_ReplicatedJob{ReplicatedJob: &api.ReplicatedJob{MaxConcurrent: 1, TotalCompletions: 1}}
			restart := &api.RestartPolicy{Condition: api.RestartPolicy_ON_FAILURE, MaxAttempts: 1}
			s.Services[0].Spec.Task.Restart, s.Tasks[0].Spec.Restart = restart, restart
			s.Tasks[0].Slot, s.Tasks[0].DesiredState, s.Tasks[0].JobIteration = 0, api.TaskState_SHUTDOWN, &api.Version{}
			s.Tasks[0].Status = api.TaskStatus{State: api.TaskState_FAILED, Timestamp: store.Timestamp(time.Now())}
		}, "[{web a container on host would start}]"},
	} {
		swarm := stockSwarm()
		c.change(swarm)
		empty, err := emptyFollower("swarm")
		if err != nil {
			t.Fatal(err)
		}
		if err := withScratchCopy(t.Context(), empty, func(ctx context.Context, s *store.MemoryStore) error {
			if err := (follow.Importer{Store: s}).Reload(ctx, 600, swarm); err != nil {
				return err
			}
			own, err := convert(s, "swarm", nil, "", time.Now(), true)
			if err != nil {
				return err
			}
			if store.Services.CheckSpecVersion(store.Services.Get(own.Root(), "s"), 500) == nil {
				t.Errorf("%s: a version of the swarm's is accepted", name)
			}
			if urls := own.cluster.Spec.CAConfig.ExternalCAs; len(urls) > 0 {
				t.Errorf("%s: the cluster still names %v", name, urls)
			}
			findings, err := examine(ctx, own, (&plugins.Dialer{}).Dial)
			if got := fmt.Sprint(findings); got != c.want {
				t.Errorf("%s: got %s, want %s", name, got, c.want)
			}
			return err
		}); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}
