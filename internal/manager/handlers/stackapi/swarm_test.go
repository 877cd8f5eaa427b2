package stackapi_test

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/manager/handlers/stackapi"
	"holdfast/internal/manager/leader"
	"holdfast/internal/manager/orchestrator"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

// swarm is a cluster that runs services, with one simulated engine. It needs a bubble of synctest.
type swarm struct {
	*fixture
	images map[string]image // what becomes of containers, by the name of their image without its tag; it does not change
	began  time.Time
}

// image is what becomes of a container.
type image struct {
	state api.TaskState
	err   string
	after time.Duration // since its task was created
	needs string        // it fails unless a container of this image runs
}

// set has the images of services, by their names in the stack.
type set map[string]string

func newSwarm(t *testing.T, controllers, engine bool) *swarm {
	t.Helper()
	s := storetest.NewLeader(t, "m", store.Options{ClusterID: "c", Clock: time.Now}).Auto(true).Store
	w := &swarm{newFixtureOver(t, s), map[string]image{
		"good":    {state: api.TaskState_RUNNING},
		"late":    {state: api.TaskState_RUNNING, after: 5 * time.Minute},
		"needs":   {state: api.TaskState_RUNNING, needs: "late"},
		"bad":     {state: api.TaskState_FAILED, err: "exit code 1", after: time.Second},
		"missing": {state: api.TaskState_REJECTED, err: "no such image", after: time.Second},
		"pulls":   {state: api.TaskState_PREPARING},
		"done":    {state: api.TaskState_COMPLETE, after: 3 * time.Hour},
		"breaks":  {state: api.TaskState_FAILED, err: "exit code 2", after: 3 * time.Hour},
		"gone":    {state: api.TaskState_RUNNING}, // only in the first minute
	}, time.Now()}
	w.update(func(tx *store.Tx) error {
		_, err := store.Clusters.Create(tx, &api.Cluster{ID: "c", Format: store.Format, Spec: api.ClusterSpec{
			Controllers: controllers, Orchestration: api.OrchestrationConfig{TaskHistoryRetentionLimit: 5},
		}})
		return err
	})
	if engine {
		w.join()
	}
	return w
}

// join adds the engine.
func (w *swarm) join() {
	w.t.Helper()
	w.update(func(tx *store.Tx) error {
		_, err := store.Nodes.Create(tx, &api.Node{ID: "n", Status: api.NodeStatus{State: api.NodeStatus_READY}, Description: &api.NodeDescription{Hostname: "n"}})
		return err
	})
}

// lead runs the leader's tasks, and the engine, until the returned function is called.
func (w *swarm) lead() (stop func()) {
	ctx, cancel := context.WithCancel(w.t.Context())
	var group sync.WaitGroup
	group.Go(func() { w.work(ctx) })
	group.Go(func() {
		leader.Run(ctx, w.store, slog.New(slog.NewTextHandler(w.t.Output(), nil)),
			&orchestrator.Services{Store: w.store, ClusterID: "c", Clock: time.Now},
			&orchestrator.Scheduler{Store: w.store, ClusterID: "c", Clock: time.Now},
			&orchestrator.Networks{Store: w.store, ClusterID: "c"},
			&stackapi.Outcomes{Stacks: w.Server, Store: w.store, Clock: time.Now})
	})
	return func() { cancel(); group.Wait() }
}

// work does what an engine does, five times a second.
func (w *swarm) work(ctx context.Context) {
	for ctx.Err() == nil {
		// It waits first. Otherwise Go's scheduler would decide whether it sees the tasks of a deployment at the test's first instant.
		time.Sleep(200 * time.Millisecond)
		for _, t := range must(store.Tasks.FindAll(w.store.Root(), store.ByNodeID("n"))) {
			state, why := w.next(t)
			if state <= t.Status.State {
				continue
			}
			_, err := w.store.Update(ctx, func(tx *store.Tx) error {
				now := store.Tasks.Get(tx, t.ID).Copy()
				now.Status.State, now.Status.Err = state, why
				if state == api.TaskState_RUNNING {
					now.RunningAt = store.Timestamp(tx.Now())
				} else if state > api.TaskState_RUNNING {
					now.EndedAt = store.Timestamp(tx.Now())
				}
				_, err := store.Tasks.Update(tx, now)
				return err
			})
			if err != nil && ctx.Err() == nil {
				w.t.Error(err)
			}
		}
	}
}

// next returns what becomes of a task now.
func (w *swarm) next(t *api.Task) (api.TaskState, string) {
	is := w.images[nameOf(t)]
	switch {
	case t.Status.State < api.TaskState_ASSIGNED || t.Status.State > api.TaskState_RUNNING:
		return 0, ""
	case t.DesiredState > api.TaskState_COMPLETE:
		return api.TaskState_SHUTDOWN, ""
	case t.DesiredState < api.TaskState_RUNNING:
		return api.TaskState_READY, ""
	case nameOf(t) == "gone" && time.Since(w.began) >= time.Minute && t.Status.State < api.TaskState_RUNNING:
		return api.TaskState_REJECTED, "no such image"
	case is.needs != "" && !w.runs(is.needs):
		return api.TaskState_FAILED, "no connection"
	case time.Since(store.Time(t.Meta.CreatedAt)) >= is.after:
		return is.state, is.err
	case is.state > api.TaskState_RUNNING && is.after > time.Minute:
		return api.TaskState_RUNNING, ""
	}
	return api.TaskState_PREPARING, ""
}

func nameOf(t *api.Task) string {
	name, _, _ := strings.Cut(t.Spec.GetContainer().Image, ":")
	return name
}

func (w *swarm) runs(image string) bool {
	return slices.ContainsFunc(must(store.Tasks.FindAll(w.store.Root(), store.ByNodeID("n"))), func(t *api.Task) bool {
		return nameOf(t) == image && t.Status.State == api.TaskState_RUNNING
	})
}

// shop returns a request for the stack shop with some services.
func shop(services set, change ...func(*api.ServiceSpec)) *holdfast.DeployRequest {
	r := &holdfast.DeployRequest{Name: "shop", Networks: []api.NetworkSpec{{Annotations: api.Annotations{Name: "shop_net"}}}}
	for _, name := range slices.Sorted(maps.Keys(services)) {
		s := serviceSpec("shop_" + name)
		s.Task.GetContainer().Image = services[name]
		for _, fn := range change {
			fn(&s)
		}
		r.Services = append(r.Services, s)
	}
	return r
}
