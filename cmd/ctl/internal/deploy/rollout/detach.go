package rollout

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/errkind"
	"holdfast/internal/model/kinds"
)

const (
	// detachPoll is how often a drain looks at the cluster volumes.
	detachPoll = 500 * time.Millisecond
	// detachGrace is how long a drain waits for them after its deadline. The last tasks are only stopped at that time.
	detachGrace = 30 * time.Second
)

// untilDetached waits until no cluster volume is attached to some drained nodes, or until their deadlines. A machine that is switched off
// before that keeps its volumes from all other nodes.
func untilDetached(ctx context.Context, env *command.Env, c *client.Client, ids []string) error {
	var shown []string
	moved := time.Now()
	for {
		awaited, overdue, err := attachments(ctx, c, ids)
		if err != nil {
			return unknown(err)
		}
		if len(awaited) == 0 {
			if len(shown) > 0 && len(overdue) == 0 {
				env.Notef("all cluster volumes are detached")
			}
			for _, line := range overdue {
				env.Notef("warning: the deadline has passed, and %s", line)
			}
			return nil
		}
		if !slices.Equal(awaited, shown) {
			shown, moved = awaited, time.Now()
			env.Notef("waiting for cluster volumes: %s", strings.Join(awaited, "; "))
		}
		if patience := busyFactor * env.Timeout(); patience > 0 && time.Since(moved) >= patience {
			return errkind.New(errkind.Invalid, "there was no progress for %v; %s", patience, strings.Join(awaited, "; ")).
				WithHint("the nodes stay drained; do not switch them off while they have a volume; to see the volumes: ctl volume ls")
		}
		select {
		case <-time.After(detachPoll):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// attachments describes the cluster volumes that some nodes still have, before and after the deadlines of their drains. It leaves out a
// node that is no longer drained.
func attachments(ctx context.Context, c *client.Client, ids []string) (awaited, overdue []string, _ error) {
	nodes := map[string]*api.Node{}
	for o, err := range command.Find(ctx, c, kinds.Node(), &holdfast.ListRequest{Selector: holdfast.Selector{IDs: ids}}) {
		if err != nil {
			return nil, nil, err
		}
		if n, ok := o.(*api.Node); ok && n.Spec.Availability == api.NodeSpec_DRAIN {
			nodes[n.ID] = n
		}
	}
	for o, err := range command.Find(ctx, c, kinds.Volume(), &holdfast.ListRequest{}) {
		if err != nil {
			return nil, nil, err
		}
		v, _ := o.(*api.Volume)
		for _, status := range v.GetPublishStatus() {
			n := nodes[status.NodeID]
			if n == nil {
				continue
			}
			line := fmt.Sprintf("volume %s is still attached to %s", v.Spec.Annotations.Name, kinds.Node().Name(n))
			if status.Message != "" {
				line += ": " + status.Message
			}
			if at, ok := drainDeadline(n); ok && time.Since(at) > detachGrace {
				overdue = append(overdue, line)
			} else {
				awaited = append(awaited, line)
			}
		}
	}
	return awaited, overdue, nil
}
