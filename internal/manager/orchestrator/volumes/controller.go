// Package volumes creates, attaches, detaches and deletes cluster volumes, and tells tasks when they may use them. It is a task of the
// leader:
//
//	leader.Run(ctx, s, logger, &volumes.Controller{Store: s, Driver: csi, …})
//
// All decisions are made by a step without I/O, from the stored volumes, tasks and nodes. The step stores what a driver must do before the
// driver is called, and the answer is stored afterwards. A new leader therefore repeats at most the calls that were under way, which CSI
// allows. docs/reference/orchestration.md describes the rules.
package volumes

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/cenkalti/backoff/v5"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/cli/display"
	"holdfast/internal/manager/leader"
	"holdfast/internal/manager/rules"
	"holdfast/internal/model/clustervolume"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

const (
	// maxTasks is the number of tasks that one step changes. Their changes cause the next step.
	maxTasks = 100
	// maxCalls is the number of calls to one driver at the same time.
	maxCalls = 32
	// The pause before a failed call is repeated doubles between these bounds.
	minPause, maxPause = time.Second, time.Minute
)

// Store is the part of the store that the controller uses.
type Store interface {
	Root() store.ReadTx
	Update(ctx context.Context, fn func(*store.Tx) error) (store.Result, error)
}

// Controller implements leader.Task, for one term. All exported fields are required.
type Controller struct {
	Store  Store
	Driver Driver
	Clock  func() time.Time
	Logger *slog.Logger
	// Confirm fails unless this manager still leads, and returns once the store has all committed changes.
	Confirm func(context.Context) error
	// ConnectedFor returns for how long the engine of a node has had its session, as far as this leader has heard it.
	ConnectedFor func(nodeID string) time.Duration
	// Go runs a call of a driver in the background.
	Go func(func())

	due map[string]time.Time // when to step again, by the ID of a volume

	mu         sync.Mutex
	busy       map[string]string // the driver that is being called, by the ID of a volume
	queued     map[string]bool   // volumes whose turn may have come when a call has ended
	retries    map[call]retry
	attachedAt map[string]map[string]time.Time // see sightings, by the ID of a volume
	ended      chan struct{}                   // closed when a call ends
}

// retry is when a call that has failed is made again.
type retry struct {
	at    time.Time
	pause *backoff.ExponentialBackOff
}

// Name implements leader.Task.
func (*Controller) Name() string { return "manage cluster volumes" }

// Kinds implements leader.Task.
func (*Controller) Kinds() []holdfast.Kind {
	return []holdfast.Kind{holdfast.Kind_KIND_VOLUME, holdfast.Kind_KIND_TASK, holdfast.Kind_KIND_NODE, holdfast.Kind_KIND_CLUSTER}
}

// Signal implements leader.Task.
func (c *Controller) Signal() <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ended == nil {
		c.ended = make(chan struct{})
	}
	return c.ended
}

// Run implements leader.Task.
func (c *Controller) Run(ctx context.Context, changes leader.Changes) (again time.Duration, err error) {
	root, now := c.Store.Root(), c.Clock()
	if c.due == nil {
		c.due, c.busy, c.queued, c.retries = map[string]time.Time{}, map[string]string{}, map[string]bool{}, map[call]retry{}
		c.attachedAt = map[string]map[string]time.Time{}
	}
	ids := c.concerned(root, changes, now)
	if len(ids) > 0 && !rules.ManagesVolumes(root) {
		clear(c.due)
		return 0, nil
	}
	ctx = state.WithRequest(ctx, state.Request{Caller: leader.Caller})
	for _, id := range ids {
		next, err := c.settle(ctx, id, now)
		if err != nil {
			return 0, err
		}
		if at := c.startCall(ctx, id, now); !at.IsZero() {
			next = earliest(next, at)
		}
		delete(c.due, id)
		if !next.IsZero() {
			c.due[id] = next
		}
	}
	for _, at := range c.due {
		again = min(cmp.Or(again, maxPause), max(at.Sub(now), time.Millisecond))
	}
	return again, nil
}

// concerned returns the IDs of the volumes that need a step.
func (c *Controller) concerned(tx store.ReadTx, changes leader.Changes, now time.Time) []string {
	c.mu.Lock()
	ids := c.queued
	c.queued = map[string]bool{}
	c.mu.Unlock()
	all := changes.All
	for _, change := range changes.Objects {
		switch o := change.Object().(type) {
		case *api.Volume:
			ids[o.ID] = true
		case *api.Task:
			for _, a := range o.Volumes {
				ids[a.GetID()] = true
			}
		case *api.Node:
			old, _ := change.Old.(*api.Node)
			all = all || change.New == nil || !sameForVolumes(old, o)
		default:
			all = true
		}
	}
	for id, at := range c.due {
		if !at.After(now) {
			ids[id] = true
		}
	}
	if all {
		for v := range store.Volumes.After(tx, "") {
			ids[v.GetID()] = true
		}
	}
	if changes.All { // tasks may wait for a volume that was removed by force
		assigned, _ := store.Tasks.FindAll(tx, store.ByField("state", display.Word(api.TaskState_ASSIGNED))) // the table has this index
		for _, t := range assigned {
			for _, a := range t.Volumes {
				ids[a.GetID()] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(ids))
}

// sameForVolumes reports whether two versions of a node differ only in what a step does not read. old is nil for a new node.
func sameForVolumes(old, n *api.Node) bool {
	return old == nil || old.Status.State == n.Status.State && old.Spec.Availability == n.Spec.Availability &&
		old.Description.Equal(n.Description)
}

// settle makes a step for a volume, and returns when the next one is due. Most steps change nothing, and need no transaction.
func (c *Controller) settle(ctx context.Context, id string, now time.Time) (next time.Time, err error) {
	r := step(c.Store.Root(), id, now, c.sightingsOf(id))
	if r.isEmpty() {
		return r.next, nil
	}
	_, err = c.Store.Update(ctx, func(tx *store.Tx) error {
		r = step(tx, id, now, c.sightingsOf(id))
		size := 0
		for _, t := range r.tasks {
			if _, err := store.Tasks.Update(tx, t); err != nil {
				return err
			}
			size += t.Size()
			if size > store.MaxObjectBytes { // the others follow in the next step
				break
			}
		}
		if r.volume == nil {
			return nil
		}
		_, err := store.Volumes.Update(tx, r.volume)
		return err
	})
	return r.next, err
}

func (c *Controller) sightingsOf(id string) sightings {
	c.mu.Lock()
	defer c.mu.Unlock()
	return sightings{connectedFor: c.ConnectedFor, attachedAt: maps.Clone(c.attachedAt[id])}
}

// noteAttachment records that the driver has just attached v to a node, and forgets the nodes that v has left.
func (c *Controller) noteAttachment(v *api.Volume, nodeID string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	byNode := c.attachedAt[v.ID]
	if byNode == nil {
		byNode = map[string]time.Time{}
		c.attachedAt[v.ID] = byNode
	}

	maps.DeleteFunc(byNode, func(other string, _ time.Time) bool { return clustervolume.StatusOn(v, other) == nil })
	byNode[nodeID] = c.Clock()
}

// startCall begins a call that a volume needs, unless one is under way. It returns when a failed call is due again, or zero.
func (c *Controller) startCall(ctx context.Context, id string, now time.Time) (next time.Time) {
	v := store.Volumes.Get(c.Store.Root(), id)
	needed, driver := callsFor(v), clustervolume.PluginName(v.GetSpec().Driver.GetName())
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.retries, func(old call, _ retry) bool { return old.volume == id && !slices.Contains(needed, old) })
	if v == nil {
		delete(c.attachedAt, id)
	}
	if c.busy[id] != "" {
		return next
	}
	for _, one := range needed {
		switch at := c.retries[one].at; {
		case now.Before(at) && at.Sub(now) <= maxPause: // a later time is from before the clock was set back
			next = earliest(next, at)
		case c.callsTo(driver) == maxCalls:
			c.queued[id] = true
		default:
			c.busy[id] = driver
			c.Go(func() { c.finish(one, c.call(ctx, one)) })
			return time.Time{}
		}
	}
	return next
}

func (c *Controller) callsTo(driver string) (n int) {
	for _, other := range c.busy {
		if other == driver {
			n++
		}
	}
	return n
}

// call makes a call, stores its answer, and reports whether both have succeeded.
func (c *Controller) call(ctx context.Context, one call) (ok bool) {
	// A manager that is no longer the leader could detach a volume that its successor has attached again.
	if c.Confirm(ctx) != nil {
		return false
	}
	tx := c.Store.Root()
	v := store.Volumes.Get(tx, one.volume)
	if !slices.Contains(callsFor(v), one) {
		return true
	}
	a := one.make(ctx, c.Driver, tx, v)
	if ctx.Err() != nil { // the next leader repeats the call
		return false
	}
	if one.verb == attach && a.err == nil { // before a step can see the answer, and ask again
		c.noteAttachment(v, one.node)
	}
	name, isGone := v.Spec.Annotations.Name, false
	_, err := c.Store.Update(ctx, func(tx *store.Tx) error {
		isGone = store.Volumes.Version(tx, one.volume) == 0
		return one.record(tx, a)
	})
	if failed := cmp.Or(a.err, err); failed != nil {
		c.Logger.Warn("cannot "+string(one.verb)+" a cluster volume; the call will be retried", "volume", name, "err", failed)
		return false
	}
	if isGone && one.verb == create {
		c.Logger.Warn("a cluster volume was removed while its driver created it, so the driver still has it",
			"volume", name, "id", a.info.VolumeID)
	}
	return true
}

// finish gives a volume its next turn.
func (c *Controller) finish(one call, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !ok {
		pause := cmp.Or(c.retries[one].pause, &backoff.ExponentialBackOff{InitialInterval: minPause, MaxInterval: maxPause, Multiplier: 2})
		c.retries[one] = retry{at: c.Clock().Add(pause.NextBackOff()), pause: pause}
	}
	delete(c.busy, one.volume)
	c.queued[one.volume] = true
	if c.ended != nil {
		close(c.ended)
		c.ended = nil
	}
}
