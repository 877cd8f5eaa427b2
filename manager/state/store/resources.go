package store

import (
	"slices"
	"strings"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state"
	"holdfast/manager/state/store/internal/indexes"
	"holdfast/manager/state/store/internal/records"
	"holdfast/manager/state/store/internal/usage"
)

// The rules for owners need the following reads. They run under the write lock, so they decode no resource.

// OwnerLink is what the rules need to know about an owner.
type OwnerLink struct {
	Owner      string // KIND/NAME of its own owner, or ""
	IsDeleting bool
	Expires    bool
}

// OwnersNamed returns the resources with a KIND/NAME, ignoring case. There are several only if an early release has stored duplicates.
func (tx *Tx) OwnersNamed(qualifiedName string) (found []OwnerLink) {
	kind, name, _ := strings.Cut(strings.ToLower(qualifiedName), "/")
	for id := range Resources.having(tx, kinds.FieldName, name) {
		data := Resources.Data(tx, id)
		if Resources.objects.ResourceKind(data) != kind {
			continue
		}

		found = append(found, OwnerLink{
			Owner:      string(records.Field(data, records.FieldResourceOwner)),
			IsDeleting: records.Field(data, records.FieldResourceDeletedAt) != nil,
			Expires:    records.Field(data, records.FieldResourceTTL) != nil || records.Field(data, records.FieldResourceSession) != nil,
		})
	}
	return found
}

// HasChildren reports whether a resource is the owner of another one.
func (tx *Tx) HasChildren(r *api.Resource) bool {
	for range Resources.having(tx, kinds.FieldOwner, kinds.OwnerKey(r)) {
		return true
	}
	return false
}

// ChildIDs returns the lowest IDs above a given one among the children of a resource, in order, and at most limit of them. ownerKey is the
// result of kinds.OwnerKey. It seeks to the first ID, and does not scan those before it.
func (tx *Tx) ChildIDs(ownerKey, after string, limit int) (ids []string) {
	t := Resources.AnyTable
	value := indexes.Value(slices.Index(t.kept, t.index(kinds.FieldOwner)), ownerKey)
	for key := range tx.root.keys.Within(t.objects, indexes.Key(value, ""), indexes.Key(value, after+"\x00")) {
		if len(ids) == limit {
			break
		}
		id := string(indexes.IDIn(key))
		if tx.ahead.At(t.objects.Key(id)) == nil {
			ids = append(ids, id)
		}
	}

	for _, id := range tx.ahead.Having(t.Kind(), value) {
		if id > after {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids[:min(len(ids), limit)]
}

// continuesDeletion reports whether a change leaves a resource marked as deleted, and adds nothing but what the managers store with that.
// The limit for the size of an object does not apply to it, or a resource of the maximum size could never be deleted.
func continuesDeletion(c state.Change) bool {
	old, _ := c.Old.(*api.Resource)
	now, _ := c.New.(*api.Resource)
	return old != nil && kinds.IsDeleting(now) && usage.ContentOf(now) <= usage.ContentOf(old)
}

// DefaultResourceQuota is the limit for the size of all resources if the cluster's spec sets none.
const DefaultResourceQuota = usage.DefaultQuota

// IsLease reports whether a resource is small and has a time to live.
func IsLease(r *api.Resource) bool { return usage.IsLease(r) }

// checkQuota fails with errkind.Limit if a transaction's changes grow the resources beyond a quota. used is the usage before them.
func (tx *Tx) checkQuota(used usage.Usage, changes []state.Change) error {
	var growth usage.Usage
	growth.Follow(changes)
	if growth.IsEmpty() || tx.request.GoesBack {
		return nil
	}
	cluster := ClusterOf(tx)
	if cluster == nil {
		return nil
	}
	return used.Admit(growth, cluster.Spec.ResourceQuota)
}

// ResourceBytes returns the size of all resources at the last committed revision, as the quota counts it.
func ResourceBytes(tx ReadTx) uint64 { return tx.view().root.usage.Bytes() }

// ResourceQuotas returns the use of the quota for all resources, and then of those for single kinds, at the last committed revision. It
// returns nil if there is no cluster object.
func ResourceQuotas(tx ReadTx) []*holdfast.QuotaUse {
	cluster := ClusterOf(tx)
	if cluster == nil {
		return nil
	}
	return tx.view().root.usage.Uses(cluster.Spec.ResourceQuota)
}

// TimeLeft returns how much of a resource's time to live remained when a leader last recorded that. spec is the revision of the resource's
// spec. ok is false if there is no record for that spec.
func TimeLeft(tx ReadTx, id string, spec uint64) (left time.Duration, ok bool) {
	return tx.view().root.timesLeft.Of(id, spec)
}

// SetTimeLeft records how much of a resource's time to live remains.
//
// The record creates no revision, and is replicated even if the transaction fails. If the transaction changes nothing, Update returns only
// after the record is committed.
func (tx *Tx) SetTimeLeft(r *api.Resource, left time.Duration) {
	record := holdfast.TimeLeft{ID: r.ID, SpecVersion: r.Meta.SpecVersion.Index, Nanoseconds: int64(left)}
	tx.recorded = tx.store.queue.SetTimeLeft(tx.term, record)
}

// ClearTimeLeft is like SetTimeLeft, but removes the record. It writes nothing if there is no record.
func (tx *Tx) ClearTimeLeft(id string) {
	isCommitted := func() bool { return tx.store.root.Load().timesLeft.Has(id) }
	if outcome := tx.store.queue.ClearTimeLeft(tx.term, id, isCommitted); outcome != nil {
		tx.recorded = outcome
	}
}
