package quota_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"holdfast/api"
	"holdfast/internal/manager/rules/quota"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

func replicated(n uint64, bytes int) *api.ServiceSpec {
	return &api.ServiceSpec{
		Mode: &api.ServiceSpec_Replicated{Replicated: &api.ReplicatedService{Replicas: n}},
		Task: api.TaskSpec{Runtime: &api.TaskSpec_Container{Container: &api.ContainerSpec{Args: []string{strings.Repeat("x", bytes)}}}},
	}
}

// cluster returns a view with a limit of 100 tasks, three engines, and services whose IDs count from 0.
func cluster(t *testing.T, history int64, specs ...*api.ServiceSpec) store.ReadTx {
	t.Helper()
	s := storetest.NewLoop(t, store.Options{}).Store
	if _, err := s.Update(t.Context(), func(tx *store.Tx) error {
		_, all := store.Clusters.Create(tx, &api.Cluster{Spec: api.ClusterSpec{
			Controllers: true, Orchestration: api.OrchestrationConfig{MaxTasks: 100, TaskHistoryRetentionLimit: history},
		}})
		for _, n := range []*api.Node{{}, {}, {}, {Role: api.NodeRole_MANAGER}} {
			_, err := store.Nodes.Create(tx, n)
			all = errors.Join(all, err)
		}
		for i, spec := range specs {
			_, err := store.Services.Create(tx, &api.Service{ID: fmt.Sprint(i), Spec: *spec})
			all = errors.Join(all, err)
		}
		return all
	}); err != nil {
		t.Fatal(err)
	}
	return s.Root()
}

func TestUse(t *testing.T) {
	for name, c := range map[string]struct {
		spec *api.ServiceSpec
		want uint64
	}{
		"replicated": {replicated(7, 700), 7},
		"large":      {replicated(7, 1200), 21},
		"global":     {&api.ServiceSpec{Mode: &api.ServiceSpec_Global{Global: &api.GlobalService{}}}, 3},
		"global job": {&api.ServiceSpec{Mode: &api.ServiceSpec_GlobalJob{GlobalJob: &api.GlobalJob{}}}, 3},
		"job":        {&api.ServiceSpec{Mode: &api.ServiceSpec_ReplicatedJob{ReplicatedJob: &api.ReplicatedJob{TotalCompletions: 9}}}, 9},
	} {
		if got, limit := quota.Use(cluster(t, 5, c.spec)); got != c.want || limit != 100 {
			t.Errorf("%s: %d of %d, want %d", name, got, limit, c.want)
		}
	}
}

func TestSlots(t *testing.T) {
	for name, c := range map[string]struct {
		specs []*api.ServiceSpec
		want  []uint64
	}{
		"within the limit": {[]*api.ServiceSpec{replicated(90, 0), replicated(10, 0)}, []uint64{90, 10}},
		"two huge ones":    {[]*api.ServiceSpec{replicated(1e6, 0), replicated(1e6, 1200), replicated(10, 0)}, []uint64{45, 15, 10}},
		"at least one":     {[]*api.ServiceSpec{replicated(5, 200<<10)}, []uint64{1}},
	} {
		tx := cluster(t, 5, c.specs...)
		for i, want := range c.want {
			if got := quota.Slots(tx, store.Services.Get(tx, fmt.Sprint(i))); got != want {
				t.Errorf("%s: service %d gets %d slots, want %d", name, i, got, want)
			}
		}
	}
}

func TestHistory(t *testing.T) {
	for _, c := range []struct {
		setting  int64
		replicas uint64
		want     int
	}{{5, 0, 5}, {5, 40, 5}, {5, 100, 2}, {5, 1e6, 1}, {0, 10, 0}, {-1, 10, 20}} {
		if got := quota.History(cluster(t, c.setting, replicated(c.replicas, 0))); got != c.want {
			t.Errorf("%+v: %d", c, got)
		}
	}
}
