package logs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/task"
	"holdfast/manager/state/store"
)

const (
	interval = time.Second // between two looks at the state
	patience = 11          // looks until a worker is missing: engines need up to 8 s to go to another manager
	silence  = 2           // looks without a line until the client hears which workers it waits for
	maxNamed = 10          // nodes in an error or a notice
)

// reader is one call of SubscribeLogs. All fields belong to the goroutine of the call.
type reader struct {
	cfg      Config
	selector *api.LogSelector
	options  *api.LogSubscriptionOptions
	send     func(*api.SubscribeLogsMessage) error
	events   chan event // unbuffered: who sends one waits for the client

	revision uint64                // of the last look at the state
	over     bool                  // what the selector names does not exist any more
	managers map[string]*manager   // by node ID
	at       map[string][]*manager // the managers to which a worker is connected, by node ID
	parts    map[string]*part      // by node ID
	reading  map[string]*part      // by the ID of the subscription

	silentLooks int    // the looks at the state since a worker has last sent something
	awaited     string // the last notice about silent workers
}

func (r *reader) run(ctx context.Context, tx store.ReadTx) error {
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	err := r.look(ctx, tx)
	for err == nil && !r.complete() {
		select {
		case e := <-r.events:
			err = r.handle(e)
		case <-ticker.C:
			if err = r.look(ctx, r.cfg.Store.Root()); err == nil {
				err = r.nameSilentWorkers()
			}
		case <-ctx.Done():
			err = context.Cause(ctx)
		}
	}
	if err != nil {
		return err
	}
	return r.missing()
}

// complete reports whether nothing more can come.
func (r *reader) complete() bool {
	if r.options.Follow {
		return r.over
	}
	for _, p := range r.parts {
		if !p.done {
			return false
		}
	}
	return true
}

// missing returns an error that names the nodes whose logs are missing.
func (r *reader) missing() error {
	var all []string
	for _, node := range slices.Sorted(maps.Keys(r.parts)) {
		if p := r.parts[node]; p.done && p.problem != "" {
			all = append(all, fmt.Sprintf("node %s: %s", p.name, p.problem))
		}
	}
	if len(all) == 0 {
		return nil
	}
	return errkind.New(errkind.Refused, "some logs are missing: %s", joinNodes(all, "; "))
}

// joinNodes joins the first texts of a list that has one for each node.
func joinNodes(texts []string, separator string) string {
	if more := len(texts) - maxNamed; more > 0 {
		texts = append(texts[:maxNamed], fmt.Sprintf("and %d more nodes", more))
	}
	return strings.Join(texts, separator)
}

// nameSilentWorkers reports the nodes whose logs are missing, once all workers have been silent for a moment. A client that sorts the
// lines can then print those that it has, instead of waiting until a frozen engine counts as down.
func (r *reader) nameSilentWorkers() error {
	r.silentLooks++
	if r.options.Follow || r.silentLooks < silence {
		return nil
	}

	var names []string
	for _, p := range r.parts {
		if !p.done {
			names = append(names, "node "+p.name)
		}
	}
	slices.Sort(names)

	notice := "waiting for the logs of " + joinNodes(names, ", ")
	if len(names) == 0 || notice == r.awaited {
		return nil
	}
	r.awaited = notice
	return r.send(&api.SubscribeLogsMessage{Notices: []string{notice}})
}

// look reads the state: which managers and nodes there are.
func (r *reader) look(ctx context.Context, tx store.ReadTx) error {
	if err := r.connect(ctx, tx); err != nil {
		return err
	}
	if r.revision == 0 || r.options.Follow && tx.Revision() != r.revision {
		if err := r.find(tx); err != nil {
			return err
		}
	}
	r.revision = tx.Revision()
	for _, p := range r.parts {
		p.pause = false
		if n := store.Nodes.Get(tx, p.node); n != nil {
			p.name, p.down = kinds.Node().Name(n), n.Status.State == api.NodeStatus_DOWN
		}
		if p.down && p.via != nil {
			r.lost(p, "it is down")
		}
		if err := r.judge(p); err != nil {
			return err
		}
	}
	return r.ask()
}

// find adds the nodes that have selected tasks, and removes those that have none and are not read.
func (r *reader) find(tx store.ReadTx) error {
	tasks, err := selected(tx, r.selector)
	if err != nil {
		return err
	}
	r.over = len(tasks) == 0 && len(absent(tx, r.selector)) == named(r.selector)
	nodes := map[string]bool{}
	for _, t := range tasks {
		if !task.Assigned(t) || store.Nodes.Get(tx, t.NodeID) == nil {
			continue
		}
		nodes[t.NodeID] = true
		if r.parts[t.NodeID] == nil {
			r.parts[t.NodeID] = &part{node: t.NodeID, late: r.revision != 0}
		}
		if p := r.parts[t.NodeID]; !r.options.Follow {
			p.unread = append(p.unread, t.ID)
		}
	}
	for node, p := range r.parts {
		p.position.Forget(func(id string) bool { return tasks[id] == nil })
		if !nodes[node] && p.via == nil {
			delete(r.parts, node)
		}
	}
	return nil
}

// handle takes what has come from a manager.
func (r *reader) handle(e event) error {
	if e.err != nil {
		return r.disconnected(e.from, e.err)
	}
	e.from.problem = ""
	for _, node := range e.reply.Connected {
		r.at[node] = append(r.at[node], e.from)
	}
	for _, node := range e.reply.Disconnected {
		r.leaves(node, e.from)
	}
	p := r.reading[e.reply.SubscriptionID]
	if p == nil {
		return r.ask()
	}
	r.silentLooks = 0
	if lines := p.position.New(e.reply.Messages); len(lines) > 0 {
		return r.send(&api.SubscribeLogsMessage{Messages: lines})
	}
	switch {
	case !e.reply.Ended:
		return nil
	case e.reply.Problem == "" && !r.options.Follow:
		delete(r.reading, p.subscription)
		p.finishTask()
		return r.ask()
	default:
		r.lost(p, e.reply.Problem)
	}
	return nil
}

// leaves notes that a worker is not connected to a manager any more.
func (r *reader) leaves(node string, m *manager) {
	r.at[node] = slices.DeleteFunc(r.at[node], func(other *manager) bool { return other == m })
	if len(r.at[node]) == 0 {
		delete(r.at, node)
	}
}

// lost notes that a worker does not send any more. Without follow it is asked again only if it has sent nothing yet.
func (r *reader) lost(p *part, problem string) {
	delete(r.reading, p.subscription)
	if time.Since(p.asked) > interval {
		p.missing = 0
	}
	p.via, p.pause, p.problem = nil, true, cmp.Or(problem, "it has stopped sending logs")
	if p.position.Begun() && !r.options.Follow {
		p.done, p.problem = true, "its log is incomplete: "+problem
	}
}

// ask asks the workers that are connected and not read yet.
func (r *reader) ask() error {
	for _, p := range r.parts {
		managers := r.at[p.node]
		if p.done || p.down || p.pause || p.via != nil || len(managers) == 0 {
			continue
		}
		m := managers[len(managers)-1]
		// EOF only says that the relay has ended. The reason follows as an event, and disconnected reports it.
		if err := m.relay.Send(p.request(r.selector, r.options, r.revision)); err != nil && !errors.Is(err, io.EOF) {
			r.lost(p, err.Error())
			continue
		}
		p.via, r.reading[p.subscription] = m, p
		if p.told {
			p.told = false
			if err := r.notify(p, "its logs have resumed"); err != nil {
				return err
			}
		}
	}
	return nil
}

// judge gives up on a worker that was not read for too long. While following, it only tells the client.
func (r *reader) judge(p *part) error {
	if p.done || p.told || p.via != nil {
		return nil
	}
	problem, limit := p.problem, patience
	switch {
	case p.down:
		problem, limit = "it is down", 2
	case len(r.at[p.node]) == 0:
		problem = "it is not connected to any manager" + r.unreachable()
	}
	p.missing++
	if p.missing < limit {
		return nil
	}
	if r.options.Follow {
		p.told = true
		return r.notify(p, "its logs are missing: "+problem)
	}
	p.done, p.problem = true, problem
	return nil
}

func (r *reader) notify(p *part, text string) error {
	return r.send(&api.SubscribeLogsMessage{Notices: []string{fmt.Sprintf("node %s: %s", p.name, text)}})
}
