package mirror

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"google.golang.org/grpc"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/manager/swarm/follow"
	"holdfast/internal/model/kinds"
)

const (
	callTimeout = 5 * time.Second
	retryPause  = 500 * time.Millisecond
	warnAfter   = 30 * time.Second // longer than an election
)

// Copy is a store that gets a swarm's objects.
type Copy struct {
	follow.Importer
	Swarm string // ID of the only swarm whose objects it takes
	// seen is the index of the last entry that has come. The store notes only those that change something.
	seen uint64
}

func (c *Copy) position() uint64 { return max(c.seen, c.Followed()) }

// Follow keeps the copy up to date until ctx ends. No error is final: the swarm may be back soon. It calls caughtUp whenever it has
// connected, and has the swarm's state.
func (c *Copy) Follow(ctx context.Context, from *Source, logger *slog.Logger, caughtUp func()) {
	for worked, warned := time.Now(), false; ctx.Err() == nil; {
		reloaded, err := c.begin(ctx, from)
		if reloaded {
			logger.Warn("the swarm was restored or recreated with --force-new-cluster, so its state was reloaded")
		}
		if err == nil {
			caughtUp()
		}
		for err == nil {
			err = c.watch(ctx, from.Conn, func() bool {
				worked, warned = time.Now(), false
				return true
			})
		}
		if !warned && ctx.Err() == nil && time.Since(worked) > warnAfter {
			warned = true
			logger.Warn("not receiving changes from the swarm", "err", err)
		}
		select {
		case <-time.After(retryPause):
		case <-ctx.Done():
		}
	}
}

// begin brings the copy up to date, so that a watch can resume there. It takes the whole state if the swarm's log does not reach back to
// the copy, or is of another history. It reports the latter.
func (c *Copy) begin(ctx context.Context, from *Source) (reloaded bool, err error) {
	switch cluster, err := from.Cluster(ctx); {
	case err != nil:
		return false, err
	case cluster.Spec.Annotations.Labels[kinds.FeedLabel] != "":
		return false, errkind.New(errkind.Refused, "this engine is a manager engine of Holdfast")
	case cluster.ID != c.Swarm:
		return false, errkind.New(errkind.Refused, "connected to swarm %s, but the state directory contains the history of swarm %s",
			cluster.ID, c.Swarm)
	}
	if c.position() > 0 || from.disk == "" {
		switch err := c.resume(ctx, from.Conn); {
		case errors.Is(err, errDiffers) && from.Leader(ctx) != "": // a manager without a leader may only be behind
			reloaded = true
		case err == nil || !strings.Contains(err.Error(), "compaction"):
			return false, err
		}
	}
	read := from.readDisk
	if from.disk == "" {
		read = func(ctx context.Context) (uint64, *api.StoreSnapshot, error) { return c.readRemote(ctx, from.Conn) }
	}
	index, whole, err := read(ctx)
	if err == nil {
		err = c.Reload(ctx, index, whole)
	}
	if err != nil {
		return false, err
	}
	c.seen = index
	return reloaded, c.CatchUp(ctx, from.Conn)
}

// open starts a watch of all objects, after an index or from now on.
func open(ctx context.Context, conn grpc.ClientConnInterface, after *api.Version) (api.Watch_WatchClient, error) {
	const anyAction = api.WatchActionKind_WATCH_ACTION_CREATE | api.WatchActionKind_WATCH_ACTION_UPDATE |
		api.WatchActionKind_WATCH_ACTION_REMOVE
	r := &api.WatchRequest{ResumeFrom: after}
	for kind := range strings.FieldsSeq("cluster node network service task secret config volume extension resource") {
		r.Entries = append(r.Entries, &api.WatchRequest_WatchEntry{Kind: kind, Action: anyAction})
	}
	stream, err := api.NewWatchClient(conn).Watch(ctx, r)
	if err == nil {
		_, err = stream.Recv() // it is empty, and says that the watch has begun
	}
	return stream, err
}

// probe returns why a watch cannot resume after an index, or nil.
func probe(ctx context.Context, conn grpc.ClientConnInterface, index uint64) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	_, err := open(ctx, conn, &api.Version{Index: index})
	return err
}

// watch stores entries while more returns true. SwarmKit numbers only those that it replays from its log. So watch returns nil at a new
// one, which the next watch gets with its number.
func (c *Copy) watch(ctx context.Context, conn grpc.ClientConnInterface, more func() bool) error {
	streamCtx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := open(streamCtx, conn, &api.Version{Index: c.position()})
	for err == nil && more() {
		var m *api.WatchMessage
		m, err = stream.Recv()
		if err != nil || m.Version.GetIndex() <= c.position() {
			break
		}
		actions, err := actionsOf(m)
		if err == nil {
			err = c.Apply(ctx, m.Version.Index, actions)
		}
		if err != nil {
			return fmt.Errorf("store entry %d of the swarm's log: %w", m.Version.Index, err)
		}
		c.seen = m.Version.Index
	}
	return err
}

// actionsOf returns the events of a message as an entry of the log has them.
func actionsOf(m *api.WatchMessage) ([]api.StoreAction, error) {
	actions := make([]api.StoreAction, len(m.Events))
	for i, e := range m.Events {
		a := &actions[i]
		a.Action = map[api.WatchActionKind]api.StoreActionKind{
			api.WatchActionKind_WATCH_ACTION_CREATE: api.StoreActionKind_STORE_ACTION_CREATE,
			api.WatchActionKind_WATCH_ACTION_UPDATE: api.StoreActionKind_STORE_ACTION_UPDATE,
			api.WatchActionKind_WATCH_ACTION_REMOVE: api.StoreActionKind_STORE_ACTION_REMOVE,
		}[e.Action]
		switch o := e.Object.GetObject().(type) {
		case *api.Object_Cluster:
			a.Target = &api.StoreAction_Cluster{Cluster: o.Cluster}
		case *api.Object_Node:
			a.Target = &api.StoreAction_Node{Node: o.Node}
		case *api.Object_Network:
			a.Target = &api.StoreAction_Network{Network: o.Network}
		case *api.Object_Service:
			a.Target = &api.StoreAction_Service{Service: o.Service}
		case *api.Object_Task:
			a.Target = &api.StoreAction_Task{Task: o.Task}
		case *api.Object_Secret:
			a.Target = &api.StoreAction_Secret{Secret: o.Secret}
		case *api.Object_Config:
			a.Target = &api.StoreAction_Config{Config: o.Config}
		case *api.Object_Volume:
			a.Target = &api.StoreAction_Volume{Volume: o.Volume}
		case *api.Object_Extension:
			a.Target = &api.StoreAction_Extension{Extension: o.Extension}
		case *api.Object_Resource:
			a.Target = &api.StoreAction_Resource{Resource: o.Resource}
		default:
			return nil, errors.New("an object is of an unknown kind")
		}
	}
	return actions, nil
}
