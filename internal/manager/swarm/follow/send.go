package follow

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/manager/handlers/stackapi"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// send makes changes through the swarm's leader, one call each, and returns once they are stored here.
func (s *Store) send(ctx context.Context, changes []state.Change) (store.Result, error) {
	conn, err := s.Leader(ctx)
	if err != nil {
		return store.Result{}, err
	}
	changes = inOrder(changes)
	l, given := calls{api.NewControlClient(conn)}, map[string]string{}
	made := make([]state.Change, 0, len(changes)) // as the swarm has them
	ids := make([]string, len(changes))
	for i, c := range changes {
		if c.New != nil {
			c.New = store.KindOf(c.New).Copy(c.New)
			stackapi.ReplaceIDs(c.New, given)
		}
		forget := s.asked.add(c, state.RequestFrom(ctx))
		defer forget() // once everything is stored
		o, err := l.change(ctx, c)
		if err != nil {
			return store.Result{}, stopped(on(c, asError(err)), changes[:i], changes[i:])
		}
		ids[i] = c.Object().GetID()
		if c.Old == nil {
			given[ids[i]] = o.GetID()
			ids[i] = o.GetID()
		}
		c.New = o
		made = append(made, c)
	}
	revision, err := s.stored(ctx, made)
	return store.Result{Revision: revision, IDs: ids, Replayed: true, Given: given}, err
}

// inOrder sorts changes so that the swarm accepts them: what services refer to is created before them and removed after them. Services are
// removed last, unless another one needs their ports.
func inOrder(changes []state.Change) []state.Change {
	wanted := map[port]bool{}
	for _, c := range changes {
		if s, ok := c.New.(*api.Service); ok {
			for _, p := range ports(s) {
				wanted[p] = true
			}
		}
	}
	step := func(c state.Change) int {
		s, isService := c.Object().(*api.Service)
		switch {
		case isService && c.New != nil:
			return 2
		case isService && slices.ContainsFunc(ports(s), func(p port) bool { return wanted[p] }):
			return 1
		case isService:
			return 3
		case c.New == nil:
			return 4
		}
		return 0
	}
	changes = slices.Clone(changes)
	slices.SortStableFunc(changes, func(a, b state.Change) int { return cmp.Compare(step(a), step(b)) })
	return changes
}

// port is a published port.
type port struct {
	protocol api.PortConfig_Protocol
	number   uint32
}

func ports(s *api.Service) []port {
	var all []port
	for _, p := range s.Spec.Endpoint.GetPorts() {
		if p.GetPublishedPort() != 0 {
			all = append(all, port{p.Protocol, p.PublishedPort})
		}
	}
	return all
}

// stored waits until the importer has stored changes that the swarm has made, and returns the revision.
func (s *Store) stored(ctx context.Context, made []state.Change) (uint64, error) {
	var interest store.Interest
	for _, c := range made {
		interest.Kinds |= store.Kinds(c.Kind)
	}
	for w := s.NewWaker(); ; {
		root := s.Root()
		if !slices.ContainsFunc(made, func(c state.Change) bool { return !isStored(root, c) }) {
			return root.Revision(), nil
		}
		if w.Sleep(interest, root.Revision()) {
			select {
			case <-w.C:
			case <-ctx.Done():
				w.Wake()
				return 0, errkind.New(errkind.UnknownOutcome, "the swarm has made the changes, but this manager has not received them in time").
					WithHint("check the history before you try again")
			}
		}
		w.Wake()
	}
}

func isStored(tx store.ReadTx, c state.Change) bool {
	t := store.TableOf(c.Kind)
	if c.New == nil {
		return t.Get(tx, c.Old.GetID()) == nil
	}
	o := t.Get(tx, c.New.GetID())
	if o == nil {
		return false
	}
	here, there := o.GetMeta(), c.New.GetMeta()
	return here.SwarmVersion.GetIndex() >= there.Version.Index
}

// stopped adds to the error of the first of the open changes what was done before it, and what was not done.
func stopped(e *errkind.Error, done, open []state.Change) error {
	if e.Hint == "" {
		e.Hint = "check what has changed, and try again"
	}
	if len(done)+len(open) == 1 {
		return e
	}
	if len(done) > 0 {
		e.Msg += "; already done: " + list(done)
	}
	if e.Kind == errkind.UnknownOutcome {
		e.Msg += "; possibly done: " + list(open[:1])
		open = open[1:]
	}
	if len(open) > 0 {
		e.Msg += "; not done: " + list(open)
	}
	if len(done) > 0 && e.Kind == errkind.NoLeader { // which means that nothing was done
		e.Kind = errkind.UnknownOutcome
	}
	return e
}

func list(changes []state.Change) string {
	texts := make([]string, len(changes))
	for i, c := range changes {
		t := store.TableOf(c.Kind)
		verb := map[api.StoreActionKind]string{create: "create", update: "update", remove: "remove"}[c.Action()]
		texts[i] = fmt.Sprintf("%s %s %s", verb, t.Noun(), t.Describe().Name(c.Object()))
	}
	return strings.Join(texts, ", ")
}

// asError returns the error of a call to the swarm's leader.
func asError(err error) *errkind.Error {
	err = errkind.FromStatus(err)
	e, ok := errors.AsType[*errkind.Error](err)
	if !ok {
		e = errkind.New(errkind.UnknownOutcome, "%v", err)
	}
	at := *e
	if strings.Contains(at.Msg, "update out of sequence") { // SwarmKit sends no code for it
		at.Kind, at.Msg, at.Hint = errkind.OutOfSequence, "was modified concurrently in the swarm",
			"check its current state, and try again"
	}
	at.Msg = "error from the swarm's leader: " + at.Msg
	return &at
}
