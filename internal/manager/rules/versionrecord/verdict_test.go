package versionrecord

import (
	"testing"
	"time"

	"holdfast/api"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

// The user's next change can arrive just before the reconciler's verdict. It is no reason to believe a silent node.
func TestOnlyConfirmedTasksMakeAVersionStable(t *testing.T) {
	now := time.Now()
	for name, c := range map[string]struct {
		confirmed time.Time
		want      api.VersionRecord_Outcome
	}{
		"the engine has reported at the end of the monitor period": {now.Add(-time.Second), api.VersionRecord_STABLE},
		"the engine has fallen silent within it":                   {now.Add(-4 * time.Second), api.VersionRecord_UNKNOWN},
		"a new leader has not heard the engine yet":                {time.Time{}, api.VersionRecord_UNKNOWN},
	} {
		options := store.Options{Clock: func() time.Time { return now }, Confirmed: func(string) time.Time { return c.confirmed }}
		_, err := storetest.NewLoop(t, options).Store.Update(t.Context(), func(tx *store.Tx) error {
			old, err := createUntriedService(tx, now.Add(-6*time.Second))
			if err != nil {
				return err
			}
			if got := FinalRecord(tx, old, now).Outcome; got != c.want {
				t.Errorf("%s: the outcome is %v, want %v", name, got, c.want)
			}

			labeled := old.Copy()
			labeled.Spec.Annotations.Labels = map[string]string{"a": "b"}
			OpenVerdict(tx, old, labeled)
			if !labeled.Verdict.Equal(old.Verdict) {
				t.Errorf("%s: a label has turned the verdict into %v", name, labeled.Verdict)
			}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
}

// createUntriedService creates a cluster, and a service with one task that has run since some time.
func createUntriedService(tx *store.Tx, since time.Time) (*api.Service, error) {
	if _, err := store.Clusters.Create(tx, &api.Cluster{ID: "c", Format: store.Format, Spec: api.ClusterSpec{Controllers: true}}); err != nil {
		return nil, err
	}
	if _, err := store.Nodes.Create(tx, &api.Node{ID: "n", Status: api.NodeStatus{State: api.NodeStatus_READY}}); err != nil {
		return nil, err
	}

	spec := api.TaskSpec{Runtime: &api.TaskSpec_Container{Container: &api.ContainerSpec{Image: "app"}}}
	_, err := store.Tasks.Create(tx, &api.Task{
		ID: "t", ServiceID: "s", NodeID: "n", Slot: 1, Spec: spec, RunningAt: store.Timestamp(since),
		DesiredState: api.TaskState_RUNNING, Status: api.TaskStatus{State: api.TaskState_RUNNING},
	})
	if err != nil {
		return nil, err
	}

	return store.Services.Create(tx, &api.Service{ID: "s", Verdict: &api.Verdict{State: api.Verdict_TRYING}, Spec: api.ServiceSpec{
		Annotations: api.Annotations{Name: "web"}, Task: spec, Mode: &api.ServiceSpec_Replicated{Replicated: &api.ReplicatedService{Replicas: 1}},
	}})
}
