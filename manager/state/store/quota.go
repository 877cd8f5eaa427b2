package store

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/encoding/protofield"
	"holdfast/internal/model/clusterstate"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state"
)

// DefaultResourceQuota is the limit for the size of all resources if the cluster's spec sets none.
const DefaultResourceQuota = defaultQuota

const (
	// defaultQuota is the limit for the size of all resources if the cluster's spec sets none.
	defaultQuota = 256 << 20
	// resourceOverhead stands for the memory that a resource's ID, meta and index keys take.
	resourceOverhead = 512

	// A lease is a small resource with a time to live, such as a leadership or a session. Each kind can have some of them beyond any
	// quota, so that a program that fills the store does not stop the elections of all others.
	maxLeaseBytes = 4 << 10
	leaseReserve  = 4 << 20
)

// IsLease reports whether a resource is small and has a time to live.
func IsLease(r *api.Resource) bool { return isLease(r) }

// isLease reports whether a resource is small and has a time to live.
func isLease(r *api.Resource) bool {
	return r.TTL.Size() > 0 && resourceOverhead+contentOf(r) <= maxLeaseBytes
}

// contentOf returns the size of what clients store in a resource. What a deletion adds does not count, so that no quota refuses one.
func contentOf(r *api.Resource) int {
	bytes := r.Annotations.Size() + r.Payload.Size() + r.Status.Size() + len(r.Owner)
	for _, name := range r.Finalizers {
		if name != kinds.ChildrenFinalizer {
			bytes += len(name)
		}
	}
	return bytes
}

// size is the size of some resources, or a change of that size.
type size struct{ all, leases int }

func (s size) plus(other size) size { return size{s.all + other.all, s.leases + other.leases} }

// isGrowth reports whether a change needs room in a quota. A lease that becomes permanent does, since it may have come from the reserve.
func (s size) isGrowth() bool { return s.all > 0 || s.all > s.leases }

// usage has the size of the resources of each kind, by its name in lower case. The zero value is empty.
type usage struct {
	total  int
	byKind map[string]size
}

// clone returns a copy that may be changed.
func (u usage) clone() usage { return usage{u.total, maps.Clone(u.byKind)} }

// count adds a resource, or subtracts it if sign is -1. content is the result of contentOf. The meta does not count, so that an update
// with a value of the same size never grows.
func (u *usage) count(kind string, content int, expires bool, sign int) {
	bytes := resourceOverhead + content
	s := size{all: sign * bytes}
	if expires && bytes <= maxLeaseBytes {
		s.leases = s.all
	}
	u.add(kind, s)
}

func (u *usage) add(kind string, s size) {
	u.total += s.all
	s = s.plus(u.byKind[kind])
	if s == (size{}) {
		delete(u.byKind, kind)
		return
	}
	u.byKind = with(u.byKind, kind, s)
}

// countEncoded is count for a stored resource, which may not exist.
func (u *usage) countEncoded(r record, sign int) {
	if !r.exists() {
		return
	}

	content, expires := 0, false
	for f := range protofield.All(r.data) { // the leader has encoded it, so it is well-formed
		switch f.Number {
		case fieldResourceAnnotations, fieldResourcePayload, fieldResourceStatus, fieldResourceOwner:
			content += len(f.Bytes)
		case fieldResourceFinalizers:
			if string(f.Bytes) != kinds.ChildrenFinalizer {
				content += len(f.Bytes)
			}
		case fieldResourceTTL:
			expires = len(f.Bytes) > 0
		}
	}
	u.count(kindOfResource(r.data), content, expires, sign)
}

// follow counts the changes of a transaction.
func (u *usage) follow(changes []state.Change) {
	count := func(o state.Object, sign int) {
		if r, ok := o.(*api.Resource); ok {
			u.count(strings.ToLower(r.Kind), contentOf(r), r.TTL.Size() > 0, sign)
		}
	}
	for _, c := range changes {
		count(c.Old, -1)
		count(c.New, 1)
	}
}

// count follows a change in the usage, which the batch shares with the root until then.
func (b *batch) count(c change) {
	if !c.table.hasResources() {
		return
	}
	if !b.ownsUsage {
		b.usage, b.ownsUsage = b.usage.clone(), true
	}
	b.usage.countEncoded(c.old, -1)
	b.usage.countEncoded(c.now, 1)
}

// checkQuota fails with errkind.Limit if a transaction's changes grow the resources beyond a quota. used is the usage before them.
func (tx *Tx) checkQuota(used usage, changes []state.Change) error {
	var growth usage
	growth.follow(changes)
	if growth.isEmpty() || tx.request.GoesBack {
		return nil
	}
	cluster := ClusterOf(tx)
	if cluster.GetFormat() < FormatQuota {
		return nil
	}
	return used.admit(growth, cluster.Spec.ResourceQuota)
}

// isEmpty reports whether no kind has a size.
func (u usage) isEmpty() bool { return len(u.byKind) == 0 }

// Bytes returns the size of all resources.
func (u usage) Bytes() uint64 { return unsigned(u.total) }

// admit fails with errkind.Limit if a growth would exceed a quota.
func (u usage) admit(growth usage, quota *api.ResourceQuota) error {
	var whole size
	for _, grown := range growth.byKind {
		whole = whole.plus(grown)
	}

	for _, kind := range slices.Sorted(maps.Keys(growth.byKind)) {
		grown, before := growth.byKind[kind], u.byKind[kind]
		fitsReserve := grown.all <= grown.leases && before.leases+grown.leases <= leaseReserve
		if !grown.isGrowth() || fitsReserve {
			continue
		}
		if limit := quota.GetKindBytes()[kind]; limit > 0 && unsigned(before.all+grown.all) > limit {
			return errQuota(&holdfast.QuotaUse{Kind: kind, UsedBytes: unsigned(before.all), QuotaBytes: limit})
		}
		if limit := totalQuota(quota); whole.isGrowth() && unsigned(u.total+growth.total) > limit {
			return errQuota(&holdfast.QuotaUse{UsedBytes: unsigned(u.total), QuotaBytes: limit})
		}
	}
	return nil
}

func totalQuota(q *api.ResourceQuota) uint64 { return cmp.Or(q.GetBytes(), defaultQuota) }

func unsigned(bytes int) uint64 { return uint64(max(bytes, 0)) } //nolint:gosec // not negative

func errQuota(q *holdfast.QuotaUse) error {
	return &errkind.Error{
		Kind: errkind.Limit, Max: fmt.Sprintf("%d bytes", q.QuotaBytes),
		Msg: "the write would exceed a quota: " + clusterstate.QuotaUse(q), Hint: clusterstate.QuotaHint(q),
	}
}

// ResourceBytes returns the size of all resources at the last committed revision, as the quota counts it.
func ResourceBytes(tx ReadTx) uint64 { return tx.view().root.usage.Bytes() }

// ResourceQuotas returns the use of the quota for all resources, and then of those for single kinds, at the last committed revision. It
// returns nil if the cluster's format has no quota yet.
func ResourceQuotas(tx ReadTx) []*holdfast.QuotaUse {
	cluster := ClusterOf(tx)
	if cluster.GetFormat() < FormatQuota {
		return nil
	}
	return tx.view().root.usage.uses(cluster.Spec.ResourceQuota)
}

// uses returns the use of the quota for all resources, and then of those for single kinds.
func (u usage) uses(quota *api.ResourceQuota) []*holdfast.QuotaUse {
	all := []*holdfast.QuotaUse{{UsedBytes: unsigned(u.total), QuotaBytes: totalQuota(quota)}}
	for _, kind := range slices.Sorted(maps.Keys(quota.GetKindBytes())) {
		all = append(all, &holdfast.QuotaUse{Kind: kind, UsedBytes: unsigned(u.byKind[kind].all), QuotaBytes: quota.KindBytes[kind]})
	}
	return all
}
