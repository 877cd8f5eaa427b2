package main

import (
	"slices"
	"sync"
	"time"

	"github.com/gogo/protobuf/types"
	"github.com/moby/swarmkit/v2/api"
	"github.com/moby/swarmkit/v2/manager/state/store"

	"holdfast/test/differential/world"
)

const (
	gather   = 100 * time.Millisecond // reports are written together after this time
	patience = 3*5*time.Second + gather
)

// dispatcher models SwarmKit's dispatcher, which is not used itself because it draws its timeouts at random.
type dispatcher struct {
	sessions map[string]*session
	removed  map[string]bool // nodes that are refused for ever

	mu      sync.Mutex
	reports map[string]api.TaskState
}

type session struct {
	open    bool
	silence *time.Timer // sets the node DOWN
}

func (m *managers) Connect(join world.Step, _ bool) {
	if old := m.sessions[join.Name]; old != nil {
		old.silence.Stop()
	}
	m.sessions[join.Name] = &session{open: true, silence: time.AfterFunc(patience, func() {
		m.changeNode(join.Name, func(n *api.Node) { n.Status.State = api.NodeStatus_DOWN })
	})}
	time.AfterFunc(gather, func() {
		m.changeNode(join.Name, func(n *api.Node) {
			n.Status.State = api.NodeStatus_READY
			n.Description = &api.NodeDescription{Hostname: join.Name, Resources: &api.Resources{NanoCPUs: int64(join.Number) * 1e9}}
		})
	})
}

func (m *managers) Disconnect(node string) {
	if s := m.sessions[node]; s != nil {
		s.open = false
	}
}

// forgetHeartbeats does what a new leader does: nodes are UNKNOWN until they connect, and get twice the time for it. Those that can
// connect do so at once.
func (m *managers) forgetHeartbeats() {
	for node, s := range m.sessions {
		if !s.open && s.silence.Stop() {
			s.silence.Reset(2 * patience)
			m.changeNode(node, func(n *api.Node) { n.Status.State = api.NodeStatus_UNKNOWN })
		}
	}
}

func (m *managers) Assignments(node string) ([]world.Task, bool) {
	s := m.sessions[node]
	if s == nil || !s.open || m.removed[node] {
		return nil, false
	}
	s.silence.Reset(patience)
	m.refresh()
	return slices.DeleteFunc(slices.Clone(m.tasks), func(t world.Task) bool { return t.Node != node || t.State < world.Assigned }), true
}

func (m *managers) Report(_, task string, state world.State) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.reports == nil {
		m.reports = map[string]api.TaskState{}
		time.AfterFunc(gather, func() { must(m.store.Update(m.writeReports)) })
	}
	m.reports[task] = api.TaskState(state)
	return nil
}

func (m *managers) writeReports(tx store.Tx) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	for id, state := range m.reports {
		if t := store.GetTask(tx, id); t != nil && t.Status.State < state {
			t.Status = api.TaskStatus{State: state, Timestamp: types.TimestampNow(), AppliedAt: types.TimestampNow()}
			if err := store.UpdateTask(tx, t); err != nil {
				return err
			}
		}
	}
	m.reports = nil
	return nil
}
