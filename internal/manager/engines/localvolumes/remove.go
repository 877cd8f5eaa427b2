package localvolumes

import (
	"context"
	"strings"
	"time"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/cli/display"
	"holdfast/internal/manager/rules/copies"
	"holdfast/manager/state/store"
)

// removeLimit is how long an engine may take to delete the files of a volume.
const removeLimit = time.Hour

// remove deletes a volume, and its record.
func (o *operation) remove(ctx context.Context, v holdfast.NodeVolume) error {
	h, _, err := o.reachVolume(ctx, v)
	if err != nil {
		return err
	}
	exists, err := h.has(ctx, v.Name)
	if err != nil {
		return err
	}

	tx, err := o.awaitUnused(ctx, v) // the relay may have taken long to start
	if err != nil {
		return err
	}
	if !exists && copies.Get(tx, v.NodeID, v.Name) == nil {
		return h.mustHave(ctx, v.Name)
	}
	if err := o.begin(); err != nil {
		return err
	}

	// Once the engine has begun, the record must follow, even if the caller has gone.
	ctx, cancel := context.WithTimeout(o.life, removeLimit)
	defer cancel()
	if err := h.remove(ctx, v.Name); err != nil || !copies.AreRecorded(tx) {
		return err
	}
	removed := &holdfast.CopiesChange{Step: holdfast.CopiesChange_REMOVED, Volumes: []holdfast.NodeVolume{v}, AsOf: tx.Revision()}
	_, err = o.hold.change(ctx, removed)
	return err
}

// awaitUnused returns a state in which nothing uses a volume. It waits for the tasks of a service that was just removed or moved.
func (o *operation) awaitUnused(ctx context.Context, v holdfast.NodeVolume) (store.ReadTx, error) {
	for end := time.Now().Add(stopPatience); ; time.Sleep(retryPause) {
		tx, err := o.read(ctx)
		if err != nil {
			return nil, err
		}
		record := copies.Get(tx, v.NodeID, v.Name)
		if err := copies.CheckFree(record); err != nil {
			return nil, err
		}

		// The slots that wait for an incomplete volume lose nothing with it, and have no other way to go on without it.
		if users := copies.NewUsers(tx).Of(v.NodeID, v.Name); len(users) > 0 && !record.GetIncomplete() {
			return nil, errkind.New(errkind.Refused, "is in use by %s", strings.Join(users, ", ")).
				WithHint("remove the service, or move it: ctl service move --to NODE %s", display.ShellWord(users[0]))
		}
		if len(copies.NewGuard(tx).Mounting(v.NodeID, v.Name, false)) == 0 || time.Now().After(end) {
			return tx, nil
		}
	}
}
