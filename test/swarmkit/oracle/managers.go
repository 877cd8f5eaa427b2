package main

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/moby/swarmkit/v2/api"
	"github.com/moby/swarmkit/v2/manager/allocator"
	"github.com/moby/swarmkit/v2/manager/allocator/networkallocator"
	"github.com/moby/swarmkit/v2/manager/controlapi"
	"github.com/moby/swarmkit/v2/manager/orchestrator/constraintenforcer"
	"github.com/moby/swarmkit/v2/manager/orchestrator/global"
	"github.com/moby/swarmkit/v2/manager/orchestrator/jobs"
	"github.com/moby/swarmkit/v2/manager/orchestrator/replicated"
	"github.com/moby/swarmkit/v2/manager/orchestrator/taskreaper"
	"github.com/moby/swarmkit/v2/manager/scheduler"
	"github.com/moby/swarmkit/v2/manager/state"
	"github.com/moby/swarmkit/v2/manager/state/store"

	"holdfast/test/differential/world"
)

const clusterID = "cluster"

// managers implements world.Managers with SwarmKit.
type managers struct {
	t        *testing.T
	store    *store.MemoryStore
	control  *controlapi.Server
	leader   []interface{ Stop() }
	services map[string]string // IDs by name
	dispatcher

	proposer *proposer
	listed   uint64 // the index at which tasks and shown were read
	tasks    []world.Task
	shown    map[string]world.Service
}

// proposer commits at once. Without one, the store would set no versions and no times.
type proposer struct {
	state.Proposer
	index atomic.Uint64
}

func (p *proposer) GetVersion() *api.Version { return &api.Version{Index: p.index.Load()} }

func (p *proposer) ProposeValue(_ context.Context, _ []api.StoreAction, commit func()) error {
	p.index.Add(1)
	commit()
	return nil
}

// noNetworks stands in for the network allocator, which is part of the engine. Like that one, it asks for an endpoint if the spec has one.
// The scheduler finds host ports there.
type noNetworks struct{ networkallocator.Inert }

func (noNetworks) IsServiceAllocated(s *api.Service, _ ...func(*networkallocator.ServiceAllocationOpts)) bool {
	return s.Spec.Endpoint == nil || s.Endpoint != nil
}

func (noNetworks) IsTaskAllocated(t *api.Task) bool {
	return t.Endpoint == nil || t.Endpoint.Spec == nil || len(t.Endpoint.Ports) > 0
}

func newManagers(t *testing.T) *managers {
	p := &proposer{}
	s := store.NewMemoryStore(p)
	m := &managers{t: t, proposer: p, store: s, control: controlapi.NewServer(s, nil, nil, nil, nil), services: map[string]string{}}
	m.sessions, m.removed = map[string]*session{}, map[string]bool{}
	must(s.Update(func(tx store.Tx) error {
		return store.CreateCluster(tx, &api.Cluster{ID: clusterID, Spec: api.ClusterSpec{
			Annotations: api.Annotations{Name: store.DefaultClusterName}, Orchestration: api.OrchestrationConfig{TaskHistoryRetentionLimit: 5},
		}})
	}))
	m.elect()
	return m
}

func (m *managers) resign() {
	for _, part := range m.leader {
		part.Stop()
	}
}

// elect replaces all that runs on the leader, so that only the store is left of the last term.
func (m *managers) elect() {
	m.resign()
	m.forgetHeartbeats()
	ctx := m.t.Context()
	addresses, placement := allocator.New(m.store, noNetworks{}), scheduler.New(m.store)
	replicas, globals := replicated.NewReplicatedOrchestrator(m.store), global.NewGlobalOrchestrator(m.store)
	runs, enforcer, reaper := jobs.NewOrchestrator(m.store), constraintenforcer.New(m.store), taskreaper.New(m.store)
	m.leader = []interface{ Stop() }{addresses, enforcer, replicas, globals, runs, reaper, placement}
	for _, run := range []func(){
		func() { must(addresses.Run(ctx)) },
		func() { must(placement.Run(ctx)) },
		enforcer.Run,
		func() { reaper.Run(ctx) },
		func() { must(replicas.Run(ctx)) },
		func() { runs.Run(ctx) },
		func() { must(globals.Run(ctx)) },
	} {
		go run()
		synctest.Wait()
	}
}

func (m *managers) Do(s world.Step) (err error) {
	switch s.Verb {
	case "elect":
		m.elect()
	case "history":
		err = m.store.Update(func(tx store.Tx) error {
			c := store.GetCluster(tx, clusterID)
			c.Spec.Orchestration.TaskHistoryRetentionLimit = int64(s.Number)
			return store.UpdateCluster(tx, c)
		})
	case "node":
		n := &api.Node{ID: s.Name, Spec: api.NodeSpec{Annotations: api.Annotations{Labels: s.Labels}, Membership: api.NodeMembershipAccepted}}
		err = m.store.Update(func(tx store.Tx) error { return store.CreateNode(tx, n) })
	case "label":
		m.changeNode(s.Name, func(n *api.Node) { n.Spec.Annotations.Labels = s.Labels })
	case "activate":
		m.changeNode(s.Name, func(n *api.Node) { n.Spec.Availability = api.NodeAvailabilityActive })
	case "drain", "pause":
		availability := api.NodeSpec_Availability(api.NodeSpec_Availability_value[strings.ToUpper(s.Verb)])
		m.changeNode(s.Name, func(n *api.Node) { n.Spec.Availability = availability })
	case "remove-node":
		m.removed[s.Name] = true
		_, err = m.control.RemoveNode(m.t.Context(), &api.RemoveNodeRequest{NodeID: s.Name, Force: true})
	case "remove":
		_, err = m.control.RemoveService(m.t.Context(), &api.RemoveServiceRequest{ServiceID: m.services[s.Name]})
	case "create", "update", "rollback":
		err = m.deploy(s)
	default:
		err = fmt.Errorf("unknown verb %q", s.Verb)
	}
	return err
}

func (m *managers) deploy(s world.Step) error {
	ctx, spec := m.t.Context(), &api.ServiceSpec{}
	if err := spec.Unmarshal(s.Spec); err != nil {
		return err
	}
	if s.Verb == "create" {
		reply, err := m.control.CreateService(ctx, &api.CreateServiceRequest{Spec: spec})
		if err == nil {
			m.services[s.Name] = reply.Service.ID
		}
		return err
	}
	old, err := m.control.GetService(ctx, &api.GetServiceRequest{ServiceID: m.services[s.Name]})
	if err != nil {
		return err
	}
	request := &api.UpdateServiceRequest{ServiceID: old.Service.ID, ServiceVersion: &old.Service.Meta.Version, Spec: spec}
	if s.Verb == "rollback" {
		request.Rollback = api.UpdateServiceRequest_PREVIOUS
	}
	_, err = m.control.UpdateService(ctx, request)
	return err
}

// changeNode changes a node, unless it was removed.
func (m *managers) changeNode(id string, change func(*api.Node)) {
	must(m.store.Update(func(tx store.Tx) error {
		n := store.GetNode(tx, id)
		if n == nil {
			return nil
		}
		change(n)
		return store.UpdateNode(tx, n)
	}))
}

func (m *managers) List() ([]world.Task, map[string]world.Service, error) {
	m.refresh()
	return m.tasks, m.shown, nil
}

// refresh reads the store if it has changed. Each read copies all objects, and most ticks change none.
func (m *managers) refresh() {
	if m.listed == m.proposer.index.Load() {
		return
	}
	m.listed, m.tasks, m.shown = m.proposer.index.Load(), m.listTasks(nil), map[string]world.Service{}
	services, err := m.control.ListServices(m.t.Context(), &api.ListServicesRequest{})
	must(err)
	for _, s := range services.Services {
		shown := world.Service{UpToDate: m.listTasks(&api.ListTasksRequest_Filters{ServiceIDs: []string{s.ID}, UpToDate: true})}
		if replicated := s.Spec.GetReplicated(); replicated != nil {
			shown.IsReplicated, shown.Replicas = true, int(replicated.Replicas) //nolint:gosec // scripts have small numbers
			shown.Monitor = int(s.Spec.Update.Monitor.Seconds)
		}
		if s.UpdateStatus != nil {
			shown.Update = s.UpdateStatus.State.String()
		}
		m.shown[s.Spec.Annotations.Name] = shown
	}
}

func (m *managers) listTasks(filters *api.ListTasksRequest_Filters) (all []world.Task) {
	found, err := m.control.ListTasks(m.t.Context(), &api.ListTasksRequest{Filters: filters})
	must(err)
	for _, t := range found.Tasks {
		c := t.Spec.GetContainer()
		n := world.Task{
			ID: t.ID, Service: t.ServiceAnnotations.Name, Node: t.NodeID, Image: c.Image, Grace: int(c.StopGracePeriod.GetSeconds()),
			Number: t.Slot, Global: t.ServiceAnnotations.Labels[world.GlobalLabel] != "", HealthCheck: c.Healthcheck != nil,
			Desired: world.State(t.DesiredState), State: world.State(t.Status.State),
		}
		for _, mount := range c.Mounts {
			n.Volume = mount.Source
		}
		all = append(all, n)
	}
	return all
}
