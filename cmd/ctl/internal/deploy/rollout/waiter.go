package rollout

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"maps"
	"slices"
	"sync"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/errkind"
	"holdfast/internal/cli"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/servicespec"
)

// pause is the time between two looks at the services while many things change.
const pause = 100 * time.Millisecond

// watcher is the part of a client that a waiter needs.
type watcher interface {
	Watch(ctx context.Context, opts client.WatchOptions) iter.Seq2[client.Event, error]
}

// waiter waits for services, or for a release of a stack. It follows them, their tasks and the nodes with one watch for each kind.
type waiter struct {
	env      *command.Env
	screen   *screen
	release  *release            // whose outcome is waited for, or nil to judge the services
	logs     *releaseLogs        // may be nil
	services map[string]*service // by ID
	needed   dependencies
	nodes    map[string]*api.Node
	synced   map[holdfast.Kind]bool
	lost     map[holdfast.Kind]error // why watches have no connection now
	lostAt   time.Time
}

func newWaiter(env *command.Env, ids []string, since uint64) *waiter {
	w := &waiter{
		env: env, screen: newScreen(env), services: map[string]*service{}, nodes: map[string]*api.Node{}, synced: map[holdfast.Kind]bool{},
		lost: map[holdfast.Kind]error{}, needed: dependencies{watched: map[string]bool{}, found: map[string]*api.Service{}},
	}
	for _, id := range ids {
		w.services[id] = newService(id, since)
	}
	return w
}

// newReleaseWaiter returns a waiter for a release. Its services are all those that the stack has meanwhile.
func newReleaseWaiter(env *command.Env, stack string, number uint64) *waiter {
	w := newWaiter(env, nil, 0)
	w.release = &release{stack: stack, number: number, all: map[string]*api.Release{}}
	return w
}

// selectors returns which objects of each kind to follow.
func (w *waiter) selectors() map[holdfast.Kind]holdfast.Selector {
	if w.release != nil {
		stack := holdfast.Selector{Labels: map[string]string{kinds.StackLabel: w.release.stack}}
		return map[holdfast.Kind]holdfast.Selector{
			holdfast.Kind_KIND_RELEASE: stack, holdfast.Kind_KIND_SERVICE: stack, holdfast.Kind_KIND_TASK: stack, holdfast.Kind_KIND_NODE: {},
		}
	}
	ids := slices.Sorted(maps.Keys(w.services))
	return map[holdfast.Kind]holdfast.Selector{
		holdfast.Kind_KIND_SERVICE: {IDs: ids}, holdfast.Kind_KIND_TASK: {ServiceIDs: ids}, holdfast.Kind_KIND_NODE: {},
	}
}

// run waits until each service runs as it should, or will not. It returns an error for each of the latter. If ctx is canceled, only the waiting
// ends, and run prints that. If ctx comes from withLimit and reaches its limit, run fails.
func (w *waiter) run(ctx context.Context, c watcher) error {
	watching, stop := context.WithCancel(ctx)
	updates, ofDependencies := make(chan update), make(chan update)
	var group sync.WaitGroup
	for kind, selector := range w.selectors() {
		group.Go(func() { follow(watching, c, kind, selector, updates) })
	}
	defer group.Wait()
	defer stop()
	look := time.NewTimer(pause)
	defer look.Stop()
	soon := true
	lookSoon := func() { // look once at what changes in the next moment
		if !soon {
			soon = true
			look.Reset(pause)
		}
	}
	for {
		select {
		case u := <-ofDependencies:
			w.needed.apply(u)
			lookSoon()
		case u := <-updates:
			if ctx.Err() == nil && u.end != nil {
				return unknown(u.end)
			}
			w.apply(u, time.Now())
			lookSoon()
		case <-look.C:
			if selector, found := w.unwatchedDependencies(); found {
				group.Go(func() { follow(watching, c, holdfast.Kind_KIND_SERVICE, selector, ofDependencies) })
			}
			w.logs.fetch(ctx, w.release, w.sorted())
			again, err := w.look(time.Now())
			if err != nil {
				return w.logs.addTo(err)
			}
			if again == 0 {
				w.noteCanaries()
				return w.errors()
			}
			soon = false
			look.Reset(again)
		case <-ctx.Done():
			if limit, isReached := errors.AsType[limitError](context.Cause(ctx)); isReached {
				return w.giveUp(limit)
			}
			w.env.Notef("stopped waiting; the change was made, and the rollout continues: see \"%s\"", w.elsewhere())
			return nil
		}
	}
}

// elsewhere returns the command that shows what becomes of the change.
func (w *waiter) elsewhere() string {
	if w.release != nil {
		return "ctl stack history " + w.release.stack
	}
	return "ctl service ls"
}

// update is what a watch has to say: an event, or that the connection is lost or back, or why the watch has ended.
type update struct {
	kind  holdfast.Kind
	event client.Event
	lost  error
	end   error
}

// follow sends the objects that a selector matches and their changes, until ctx ends.
func follow(ctx context.Context, c watcher, kind holdfast.Kind, selector holdfast.Selector, updates chan<- update) {
	send := func(u update) {
		u.kind = kind
		select {
		case updates <- u:
		case <-ctx.Done():
		}
	}
	for ctx.Err() == nil {
		for ev, err := range c.Watch(ctx, client.WatchOptions{
			Kinds: []holdfast.Kind{kind}, Selector: selector, Initial: true,
			OnBreak: func(err error) { send(update{lost: err}) }, OnConnect: func(string) { send(update{}) },
		}) {
			switch {
			case err == nil:
				send(update{event: ev})
			case errkind.Is(err, errkind.OutOfRange): // changes were compacted before they were sent
				send(update{event: client.Event{Type: client.Restarted}})
			default:
				send(update{end: err})
				return
			}
		}
	}
}

// apply notes an update.
func (w *waiter) apply(u update, now time.Time) {
	if u.lost != nil && len(w.lost) == 0 {
		w.lostAt = now
		w.screen.note("the connection was lost; retrying: " + u.lost.Error())
	}
	if u.lost == nil && w.lost[u.kind] != nil { // the time without news has shown nothing about the tasks
		for _, s := range w.services {
			s.moved = now
		}
	}
	w.lost[u.kind] = u.lost
	if u.lost == nil {
		delete(w.lost, u.kind)
	}
	o := u.event.Object.Value()
	switch u.event.Type {
	case client.Synced:
		w.synced[u.kind] = true
	case client.Restarted:
		w.forget(u.kind)
	case client.Present, client.Changed:
		if o != nil {
			w.set(o, u.event.Action == holdfast.Action_ACTION_REMOVE, now)
		}
	}
}

// forget drops all objects of a kind, since they are about to be sent again.
func (w *waiter) forget(kind holdfast.Kind) {
	w.synced[kind] = false
	switch {
	case kind == holdfast.Kind_KIND_NODE:
		clear(w.nodes)
	case kind == holdfast.Kind_KIND_RELEASE:
		clear(w.release.all)
	}
	for _, s := range w.services {
		switch kind {
		case holdfast.Kind_KIND_SERVICE:
			s.now = nil
		case holdfast.Kind_KIND_TASK:
			clear(s.tasks)
		}
	}
}

// set notes an object that exists, has changed or was removed. Only the ID of a removed one is known.
func (w *waiter) set(o kinds.Object, removed bool, now time.Time) {
	switch o := o.(type) {
	case *api.Node:
		w.nodes[o.ID] = o
		if removed {
			delete(w.nodes, o.ID)
		}
	case *api.Release:
		w.release.all[o.ID] = o
		if removed {
			delete(w.release.all, o.ID)
		}
	case *api.Service:
		s := w.service(o.ID)
		if s == nil {
			return
		}
		if s.isMovedBy(o) {
			s.moved = now
		}
		if removed {
			s.now = nil
			return
		}
		if s.name == o.ID { // it is seen for the first time
			s.name, s.rollingBack = o.Spec.Annotations.Name, progress.IsRollback(o.UpdateStatus)
			if w.release == nil && progress.WasRolledBack(o) && o.Meta.SpecVersion.Index > s.since {
				s.rollingBack = false // the managers have already taken the change back
			}
			s.runs = servicespec.JobRuns(o) && servicespec.LastJobRun(o).DueAt == nil
			if w.release != nil {
				s.asked = o
			}
		}
		s.now = o
	case *api.Task:
		if !removed {
			w.service(o.ServiceID)
		}
		for id, s := range w.services {
			changed := o
			switch {
			case removed && s.tasks[o.ID] != nil:
				changed = s.tasks[o.ID]
				delete(s.tasks, o.ID)
			case !removed && id == o.ServiceID:
				s.tasks[o.ID] = o
			default:
				continue
			}
			if s.scaling.note(changed) {
				s.moved = now
			}
		}
	}
}

// service returns the service with an ID, or nil if it is not waited for.
func (w *waiter) service(id string) *service {
	if w.release != nil && w.services[id] == nil {
		w.services[id] = newService(id, 0)
	}
	return w.services[id]
}

// look judges all services, and shows how far they are. It returns after how long to look again if nothing changes, or 0 if waiting is over.
func (w *waiter) look(now time.Time) (again time.Duration, err error) {
	const longest = time.Hour
	timeout := w.env.Timeout()
	for _, lost := range w.lost {
		left := w.lostAt.Add(idleFactor * timeout).Sub(now)
		switch {
		case timeout == 0:
			return longest, nil
		case left > 0:
			return left, nil
		}
		return 0, unknown(lost)
	}
	for kind := range w.selectors() {
		if !w.synced[kind] {
			return longest, nil
		}
	}
	if w.release != nil {
		over, news, err := w.release.judge()
		if news != "" {
			w.screen.note(news)
		}
		if !over {
			err = w.awaitsStart()
			over = err != nil
		}
		var next time.Time
		if !over {
			over, next = w.isAtCanaryStage(now)
			if over {
				err = w.canaryStageError()
			}
		}
		w.screen.show(now, w.sorted(), w.nodes, over)
		if over {
			return 0, err
		}
		if !next.IsZero() {
			return min(next.Sub(now), w.screen.pause()), nil
		}
		return w.screen.pause(), nil
	}
	again = w.judgeServices(now, timeout, longest)
	w.screen.show(now, w.sorted(), w.nodes, again == 0)
	return min(again, w.screen.pause()), nil
}

// judgeServices returns after how long to look again, or 0 if waiting is over for all services.
func (w *waiter) judgeServices(now time.Time, timeout, longest time.Duration) (again time.Duration) {
	someEnded := false
	for _, s := range w.services {
		if s.over {
			continue
		}
		w.followDependencies(s)
		next := s.judge(now, w.nodes, timeout)
		if name := w.failedDependency(s); name != "" && !s.over {
			s.fail(w.nodes, "it waits for "+name+", which has failed")
		}
		if s.over {
			someEnded = true
			continue
		}
		again = cmp.Or(again, longest)
		if !next.IsZero() {
			again = min(again, max(next.Sub(now), time.Millisecond))
		}
	}
	if someEnded { // the services that depend on it may have been judged before it
		return min(again, pause)
	}
	return again
}

func (w *waiter) sorted() []*service {
	return slices.SortedFunc(maps.Values(w.services), func(a, b *service) int { return cmp.Compare(a.name, b.name) })
}

// errors returns why services do not run as they should.
func (w *waiter) errors() error {
	var errs cli.Errors
	for _, s := range w.sorted() {
		if s.err != nil {
			errs = append(errs, s.err)
		}
	}
	if len(errs) == 0 {
		return nil
	}
	return errs
}
