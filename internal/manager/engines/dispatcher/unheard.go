package dispatcher

import (
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/manager/state/store"
)

// After a restore, an engine stops the containers that were started since the backup, but does not report when they have ended. So its node
// stays unheard until it has been connected for as long as that can take.

// stopTime returns how long an engine may take to stop a container with mounts, judging by the tasks that are known.
func stopTime(tx store.ReadTx, nodeID string) time.Duration {
	const engineDefault, margin = 10 * time.Second, 3 * time.Second

	longest := engineDefault
	tasks, _ := store.Tasks.FindAll(tx, store.ByNodeID(nodeID)) // the table has this index
	for _, t := range tasks {
		if c := t.Spec.GetContainer(); len(c.GetMounts()) > 0 {
			grace, _ := types.DurationFromProto(c.StopGracePeriod) // 0 if it has none
			longest = max(longest, grace)
		}
	}
	return longest + margin
}

func markHeard(tx *store.Tx, nodeID string) error {
	n := store.Nodes.Get(tx, nodeID).Copy()
	if n == nil {
		return nil
	}
	n.Status.Unheard = false
	_, err := store.Nodes.Update(tx, n)
	return err
}
