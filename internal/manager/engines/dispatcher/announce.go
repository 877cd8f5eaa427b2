package dispatcher

import (
	"context"
	"slices"
	"sync"
	"time"

	"holdfast/api"
)

// headStart is how long an engine gets to take up a new address of its node. The protocol has no acknowledgement, and the two streams are
// read independently. Swarm has the same margin, since it gathers assignments for that long.
const headStart = 100 * time.Millisecond

// announced records what a session has sent to an engine about its node. An engine needs the node's address in a network before it
// can start a task there, so assignments wait until that address was sent.
type announced struct {
	mu          sync.Mutex
	revision    uint64 // the engine was sent its node as of this revision
	attachments []*api.NetworkAttachment
	attachedAt  time.Time     // when these last changed
	next        chan struct{} // closed by the next call of set; nil if nobody waits
}

func (a *announced) set(revision uint64, n *api.Node) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if !slices.EqualFunc(a.attachments, n.Attachments, func(x, y *api.NetworkAttachment) bool { return x.Equal(y) }) {
		a.attachments, a.attachedAt = n.Attachments, time.Now()
	}
	a.revision = revision
	if a.next != nil {
		close(a.next)
		a.next = nil
	}
}

// await waits until the engine was sent a version of its node, and returns when its addresses last changed.
func (a *announced) await(ctx context.Context, version uint64) (attachedAt time.Time, err error) {
	for {
		a.mu.Lock()
		if a.revision >= version {
			defer a.mu.Unlock()
			return a.attachedAt, nil
		}
		if a.next == nil {
			a.next = make(chan struct{})
		}
		next := a.next
		a.mu.Unlock()
		select {
		case <-next:
		case <-ctx.Done():
			return time.Time{}, context.Cause(ctx)
		}
	}
}

// precede waits until messages may follow a version of the node. The tasks of services wait for the node's address by themselves, but an
// engine rejects the attachment of a container at once.
func (a *announced) precede(ctx context.Context, version uint64, messages []*api.AssignmentsMessage) error {
	inNetwork, attaches := false, false
	for _, m := range messages {
		for _, c := range m.Changes {
			if t := c.Assignment.GetTask(); len(t.GetNetworks()) > 0 {
				inNetwork, attaches = true, attaches || t.Spec.GetAttachment() != nil
			}
		}
	}
	if !inNetwork {
		return nil
	}
	attachedAt, err := a.await(ctx, version)
	if err == nil && attaches {
		time.Sleep(time.Until(attachedAt.Add(headStart)))
	}
	return err
}
