package logs

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/cli/display"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state/store"
)

// manager is one whose workers the reader can ask.
type manager struct {
	name    string
	relay   Relay  // set before the first reply
	over    bool   // the relay has ended
	problem string // why the manager has not answered; empty once it has
}

// event is what comes from a manager: a reply, or the end of the relay.
type event struct {
	from  *manager
	reply *holdfast.RelayReply
	err   error
}

// connect opens a relay to each manager that has none.
func (r *reader) connect(ctx context.Context, tx store.ReadTx) error {
	found, err := store.Nodes.FindAll(tx, store.ByField("role", display.Word(api.NodeRole_MANAGER)))
	if err != nil {
		return err
	}
	for _, n := range found {
		old := r.managers[n.ID]
		if old != nil && !old.over || n.ManagerStatus.GetAddr() == "" {
			continue
		}
		m := &manager{name: kinds.Node().Name(n), problem: "no answer"}
		if old != nil {
			m.problem = old.problem
		}
		r.managers[n.ID] = m
		go r.receive(ctx, m, n)
	}
	return nil
}

// receive passes on what comes from a manager, until the relay or the call ends.
func (r *reader) receive(ctx context.Context, m *manager, n *api.Node) {
	var err error
	if n.ID == r.cfg.Self {
		m.relay = r.cfg.Own.Open(ctx)
	} else {
		m.relay, err = r.cfg.Dial(ctx, n.ManagerStatus.Addr)
	}
	for ctx.Err() == nil {
		e := event{from: m, err: err}
		if err == nil {
			e.reply, e.err = m.relay.Recv()
		}
		select {
		case r.events <- e:
		case <-ctx.Done():
		}
		if e.err != nil {
			return
		}
	}
}

// disconnected notes that a relay has ended. The next look at the state opens another one.
func (r *reader) disconnected(m *manager, err error) error {
	m.over, m.problem = true, errkind.FromStatus(err).Error()
	for node := range r.at {
		r.leaves(node, m)
	}
	for _, p := range r.reading {
		if p.via == m {
			r.lost(p, "the connection to manager "+m.name+" was lost")
		}
	}
	return r.ask()
}

// unreachable names the managers that cannot be reached, to which a worker may be connected.
func (r *reader) unreachable() string {
	var names []string
	for _, node := range slices.Sorted(maps.Keys(r.managers)) {
		if m := r.managers[node]; m.problem != "" {
			names = append(names, fmt.Sprintf("manager %s (%s)", m.name, m.problem))
		}
	}
	if len(names) == 0 {
		return ""
	}
	return " that can be reached; unreachable: " + strings.Join(names, ", ")
}
