package dispatcher

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/model/orchestration/task"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

func TestFailedHealthCheckIsNoted(t *testing.T) {
	const running, complete = api.TaskState_RUNNING, api.TaskState_COMPLETE
	check := &api.HealthConfig{Test: []string{"CMD", "check"}, Interval: types.DurationProto(2 * time.Second)} // fails after 6 s
	type reports []api.TaskState
	for name, c := range map[string]struct {
		check       *api.HealthConfig
		startingFor time.Duration
		then        reports
		runsFor     time.Duration
		isJob       bool
		isAwaited   bool
		want        bool
	}{
		"as an engine reports it":  {check: check, startingFor: 7 * time.Second, then: reports{running, complete}, want: true},
		"only the last report":     {check: check, startingFor: 7 * time.Second, then: reports{complete}, want: true},
		"ends before a verdict":    {check: check, startingFor: 5 * time.Second, then: reports{running, complete}},
		"gets healthy late":        {check: check, startingFor: 7 * time.Second, then: reports{running, complete}, runsFor: time.Minute},
		"no health check":          {startingFor: time.Hour, then: reports{complete}},
		"health check is disabled": {check: &api.HealthConfig{Test: []string{"NONE"}}, startingFor: time.Hour, then: reports{complete}},
		"job":                      {check: check, startingFor: time.Hour, then: reports{complete}, isJob: true},
		"awaited as complete":      {check: check, startingFor: time.Hour, then: reports{complete}, isAwaited: true},
	} {
		t.Run(name, func(t *testing.T) {
			s, began := storetest.New(t), time.Unix(1e9, 0)
			update := func(change func(*store.Tx) error) {
				if _, err := s.Update(t.Context(), change); err != nil {
					t.Fatal(err)
				}
			}
			one := &api.Task{
				ID: "t", NodeID: "n", ServiceAnnotations: api.Annotations{Name: "web"}, DesiredState: running,
				Spec:   api.TaskSpec{Runtime: &api.TaskSpec_Container{Container: &api.ContainerSpec{Healthcheck: c.check}}},
				Status: api.TaskStatus{State: api.TaskState_STARTING, Timestamp: store.Timestamp(began)},
			}
			if c.isJob {
				one.JobIteration = &api.Version{}
			}
			other := &api.Service{Spec: api.ServiceSpec{Annotations: api.Annotations{Name: "other"}, DependsOn: []*api.Dependency{{Service: "web"}}}}
			if c.isAwaited {
				other.Spec.DependsOn[0].Condition = api.Dependency_COMPLETE
			}
			update(func(tx *store.Tx) error {
				_, clusterErr := store.Clusters.Create(tx, &api.Cluster{Format: store.Format})
				_, serviceErr := store.Services.Create(tx, other)
				_, taskErr := store.Tasks.Create(tx, one)
				return errors.Join(clusterErr, serviceErr, taskErr)
			})
			for i, state := range c.then {
				status := &api.TaskStatus{State: state, Timestamp: store.Timestamp(began.Add(c.startingFor + time.Duration(i)*c.runsFor))}
				update(func(tx *store.Tx) error {
					return updateStatus(tx, &holdfast.TaskReport{TaskID: "t", NodeID: "n", Status: status})
				})
			}
			got := store.Tasks.Get(s.Root(), "t")
			if task.NeverHealthy(got) != c.want || strings.Contains(got.Status.Err, "health check") != c.want {
				t.Errorf("the status is %v", got.Status)
			}
		})
	}
}
