package differential

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/manager/engines/dispatcher"
	"holdfast/internal/manager/leader"
	"holdfast/internal/manager/orchestrator"
	"holdfast/internal/manager/rules"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/servicespec"
	"holdfast/manager/controlapi"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
	"holdfast/test/differential/world"
)

const clusterID = "cluster"

// managers implements world.Managers with Holdfast's store, rules, controllers and dispatcher.
type managers struct {
	t        *testing.T
	store    *store.MemoryStore
	control  *controlapi.Server // what Docker's clients call
	server   *dispatcher.Server
	workers  atomic.Pointer[dispatcher.Leader]
	resign   context.CancelFunc
	running  sync.WaitGroup
	services map[string]string // IDs by name
	sessions map[string]*session

	listed uint64 // the revision of the following
	tasks  []world.Task
	shown  map[string]world.Service
}

func playOurs(t *testing.T, s *scenario) (result world.Result) {
	synctest.Test(t, func(t *testing.T) { result = world.Play(s.steps, newManagers(t)) })
	if result.Failure != "" {
		t.Fatalf("Holdfast: %s\n%s", result.Failure, s.text)
	}
	return result
}

func newManagers(t *testing.T) *managers {
	m := &managers{t: t, resign: func() {}, services: map[string]string{}, sessions: map[string]*session{}}
	m.store = storetest.NewLeader(t, "m", store.Options{ClusterID: clusterID, Clock: time.Now}).Auto(true).Store
	if _, err := m.store.Update(t.Context(), found); err != nil {
		t.Fatal(err)
	}
	m.control = controlapi.New(m.store, m)
	m.server = dispatcher.New(dispatcher.Config{
		Store: m.store, ClusterID: clusterID, HasLeader: func() bool { return true }, Starts: func(context.Context, string) {},
		Read: m.Read,
		Report: func(ctx context.Context, r *holdfast.WorkersReport) error {
			// The way to the leader takes time. Without it, a delay that a report begins would end just before a tick, and Swarm's just after.
			time.Sleep(10 * time.Millisecond)
			_, err := m.workers.Load().Report(ctx, r)
			return err
		},
	})
	m.elect()
	m.running.Go(func() {
		if err := m.server.Run(t.Context()); err != nil {
			t.Error(err)
		}
	})
	t.Cleanup(m.running.Wait)
	time.Sleep(500 * time.Millisecond) // so the dispatcher passes heartbeats on within the tick in which it gets them
	return m
}

// Read implements query.Reader.
func (m *managers) Read(context.Context) (store.ReadTx, error) { return m.store.Root(), nil }

// found creates the cluster and its manager.
func found(tx *store.Tx) error {
	if _, err := store.Clusters.Create(tx, &api.Cluster{ID: clusterID, Format: store.Format, Spec: api.ClusterSpec{
		Controllers: true, Orchestration: api.OrchestrationConfig{TaskHistoryRetentionLimit: 5},
	}}); err != nil {
		return err
	}
	n := leader.NewMember("manager", "manager")
	n.ManagerStatus = &api.ManagerStatus{Addr: "192.0.2.1:2377"}
	_, err := store.Nodes.Create(tx, n)
	return err
}

// elect replaces all that runs on the leader, so that only the store is left of the last term.
func (m *managers) elect() {
	m.resign()
	synctest.Wait()
	ctx, resign := context.WithCancel(m.t.Context())
	m.resign = resign
	m.workers.Store(&dispatcher.Leader{Store: m.store, ClusterID: clusterID, Clock: time.Now})
	logger := slog.New(slog.NewTextHandler(m.t.Output(), &slog.HandlerOptions{Level: slog.LevelWarn}))
	m.running.Go(func() {
		leader.Run(ctx, m.store, logger,
			inTurn{m.workers.Load(), 1},
			inTurn{&orchestrator.Services{Store: m.store, ClusterID: clusterID, Clock: time.Now}, 2},
			inTurn{&orchestrator.Scheduler{Store: m.store, ClusterID: clusterID, Clock: time.Now}, 3})
	})
}

// inTurn runs a task only at its own instants of virtual time. Tasks then never race, so a scenario always has the same outcome.
// Their races are the subject of test/placement.
type inTurn struct {
	leader.Task
	turn int
}

func (t inTurn) Run(ctx context.Context, c leader.Changes) (time.Duration, error) {
	const round = 10 // nanoseconds
	time.Sleep(time.Duration(round - time.Now().Nanosecond()%round + t.turn))
	return t.Task.Run(ctx, c)
}

func (m *managers) Do(s world.Step) error {
	if s.Verb == "elect" {
		m.elect()
		return nil
	}
	_, err := m.store.Update(m.t.Context(), func(tx *store.Tx) (err error) {
		switch s.Verb {
		case "history":
			c := store.Clusters.Get(tx, clusterID).Copy()
			c.Spec.Orchestration.TaskHistoryRetentionLimit = int64(s.Number)
			_, err = store.Clusters.Update(tx, c)
		case "node":
			spec := api.NodeSpec{Annotations: api.Annotations{Labels: s.Labels}, Membership: api.NodeSpec_ACCEPTED}
			_, err = store.Nodes.Create(tx, &api.Node{ID: s.Name, Spec: spec})
		case "remove-node":
			_, err = rules.RemoveNode(tx, s.Name, true)
		case "remove":
			_, err = rules.RemoveService(tx, m.services[s.Name])
		case "create", "update", "rollback":
			err = m.deploy(tx, s)
		default:
			err = changeNode(tx, s)
		}
		return err
	})
	return err
}

func (m *managers) deploy(tx *store.Tx, s world.Step) (err error) {
	spec := &api.ServiceSpec{}
	if err := spec.Unmarshal(s.Spec); err != nil {
		return err
	}
	service := store.Services.Get(tx, m.services[s.Name])
	switch {
	case s.Verb == "create":
		service, err = rules.CreateService(tx, spec)
		m.services[s.Name] = service.GetID()
	case service == nil:
		err = fmt.Errorf("service %s was removed", s.Name)
	case s.Verb == "update":
		if shown := progress.ShownTasks(service); shown != nil && servicespec.OnlyScales(&service.Spec, spec) { // it edits what it has read
			spec = kinds.WithTasks(spec, shown)
		}
		if progress.HasFailed(service.UpdateStatus) { // docker service update sends back the label that it has read
			labels := map[string]string{kinds.FailedUpdateLabel: "true"}
			maps.Copy(labels, spec.Annotations.Labels)
			spec.Annotations.Labels = labels
		}
		_, err = rules.UpdateAsDocker(tx, service.ID, &service.Meta.Version, spec)
	default:
		_, err = rules.RollbackService(tx, service.ID, &service.Meta.Version)
	}
	return err
}

func changeNode(tx *store.Tx, s world.Step) error {
	n := store.Nodes.Get(tx, s.Name).Copy()
	if n == nil {
		return fmt.Errorf("node %s was removed", s.Name)
	}
	switch s.Verb {
	case "label":
		n.Spec.Annotations.Labels = s.Labels
	case "activate":
		n.Spec.Availability, n.Spec.Drain = api.NodeSpec_ACTIVE, nil
	case "pause":
		n.Spec.Availability, n.Spec.Drain = api.NodeSpec_PAUSE, nil
	case "drain":
		n.Spec.Availability = api.NodeSpec_DRAIN
	default:
		return fmt.Errorf("unknown verb %q", s.Verb)
	}
	_, err := rules.UpdateNode(tx, n.ID, &n.Meta.Version, &n.Spec)
	return err
}

func (m *managers) List() (tasks []world.Task, services map[string]world.Service, err error) {
	if revision := m.store.Root().Revision(); revision != m.listed { // most ticks change nothing
		m.listed, err = revision, m.refresh()
	}
	return m.tasks, m.shown, err
}

// refresh lists the tasks and services as Docker's clients see them.
func (m *managers) refresh() error {
	services, errServices := m.control.ListServices(m.t.Context(), &api.ListServicesRequest{})
	tasks, errTasks := m.control.ListTasks(m.t.Context(), &api.ListTasksRequest{})
	upToDate, errUpToDate := m.control.ListTasks(m.t.Context(), &api.ListTasksRequest{Filters: &api.ListTasksRequest_Filters{UpToDate: true}})
	m.tasks, m.shown = nil, map[string]world.Service{}
	for _, s := range services.GetServices() {
		shown := world.Service{
			IsReplicated: s.Spec.GetReplicated() != nil, Replicas: int(s.Spec.GetReplicated().GetReplicas()),
			Monitor: int(s.Spec.Update.GetMonitor().GetSeconds()),
		}
		isStopped := progress.WantsNoTasks(s) && !progress.IsRollback(s.UpdateStatus)
		if status := s.UpdateStatus; status != nil && !progress.IsHidden(s) && !isStopped { // as package dockerview does
			shown.Update = status.State.String()
		}
		for _, t := range upToDate.GetTasks() {
			if t.ServiceID == s.ID {
				shown.UpToDate = append(shown.UpToDate, neutral(t))
			}
		}
		m.shown[s.Spec.Annotations.Name] = shown
	}
	for _, t := range tasks.GetTasks() {
		m.tasks = append(m.tasks, neutral(t))
	}
	return errors.Join(errServices, errTasks, errUpToDate)
}

func neutral(t *api.Task) world.Task {
	c := t.Spec.GetContainer()
	n := world.Task{
		ID: t.ID, Service: t.ServiceAnnotations.Name, Node: t.NodeID, Image: c.GetImage(), Grace: int(c.GetStopGracePeriod().GetSeconds()),
		Number: t.Slot, Global: t.ServiceAnnotations.Labels[world.GlobalLabel] != "", HealthCheck: c.GetHealthcheck() != nil,
		Desired: world.State(t.DesiredState), State: world.State(t.Status.State),
	}
	for _, mount := range c.GetMounts() {
		n.Volume = mount.Source
	}
	return n
}
