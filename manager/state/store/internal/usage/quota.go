package usage

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/model/clusterstate"
)

// Admit fails with errkind.Limit if a growth would exceed a quota.
func (u Usage) Admit(growth Usage, quota *api.ResourceQuota) error {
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

// Uses returns the use of the quota for all resources, and then of those for single kinds.
func (u Usage) Uses(quota *api.ResourceQuota) []*holdfast.QuotaUse {
	all := []*holdfast.QuotaUse{{UsedBytes: unsigned(u.total), QuotaBytes: totalQuota(quota)}}
	for _, kind := range slices.Sorted(maps.Keys(quota.GetKindBytes())) {
		all = append(all, &holdfast.QuotaUse{Kind: kind, UsedBytes: unsigned(u.byKind[kind].all), QuotaBytes: quota.KindBytes[kind]})
	}
	return all
}

func totalQuota(q *api.ResourceQuota) uint64 { return cmp.Or(q.GetBytes(), DefaultQuota) }

func unsigned(bytes int) uint64 { return uint64(max(bytes, 0)) } //nolint:gosec // not negative

func errQuota(q *holdfast.QuotaUse) error {
	return &errkind.Error{
		Kind: errkind.Limit, Max: fmt.Sprintf("%d bytes", q.QuotaBytes),
		Msg: "the write would exceed a quota: " + clusterstate.QuotaUse(q), Hint: clusterstate.QuotaHint(q),
	}
}
