package stackapi

import (
	"maps"
	"strings"
	"time"

	"holdfast/internal/model/kinds"
	"holdfast/manager/state/store"
)

// stagedFor is how long staged secrets and configs are kept for a deployment.
const stagedFor = time.Hour

// removeUnused removes the secrets and configs that no kept release, service or volume uses. Staged objects that no
// release has used yet are removed after an hour. What does not fit into the transaction is removed by the next
// deployment. Those of a stack that docker deploys are kept: whoever does that may still need them. A scoped certificate may
// remove nothing, so it leaves this to the next deployment by an admin.
func (d *deployment) removeUnused(p *plan, kept, gone releases) error {
	if isScoped := d.request.Check != nil; isScoped || p.recorded || store.Verbatim(d.tx) {
		return nil
	}
	used, dropped := neededData(kept, gone)
	maps.Copy(used, volumeSecrets(d.tx))
	if err := secrets().removeUnused(d, p.secrets, p.keepOthers, used, dropped); err != nil {
		return err
	}
	return configs().removeUnused(d, p.configs, p.keepOthers, used, dropped)
}

func (k kind[T, S]) removeUnused(d *deployment, want wanted[S], keepOthers bool, used, dropped map[string]bool) error {
	for _, o := range k.ofStack(d.tx, d.stack) {
		_, wanted := want.paths[strings.ToLower(k.stackName(o))]
		_, ours := k.labels(o)[nameLabel]
		staged := ours && !dropped[o.GetID()] && !d.tx.HasPassed(createdAt(o).Add(stagedFor))
		if used[o.GetID()] || keepOthers && !wanted || staged || inService(d.tx, k.data.users(o.GetID())) {
			continue
		}
		if d.written == store.MaxOperations {
			return nil
		}
		if err := k.removeObject(d, o); err != nil {
			return err
		}
	}
	return nil
}

// inService reports whether any service matches a selector.
func inService(tx store.ReadTx, by store.By) bool {
	for range find(tx, store.Services, by) {
		return true
	}
	return false
}

func createdAt[T kinds.Typed[T]](o T) time.Time {
	at := o.GetMeta().CreatedAt
	return time.Unix(at.GetSeconds(), int64(at.GetNanos()))
}
