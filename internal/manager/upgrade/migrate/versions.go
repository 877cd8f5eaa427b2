package migrate

import (
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/internal/manager/upgrade/format1"
	"holdfast/manager/state/store"
)

// The highest limits that the cluster's spec may set.
const (
	maxVersions     = 10_000
	maxVersionBytes = 1 << 30
)

// versions returns the earlier specs. In format 1, an object that was created again with the same ID began at generation 1 again. Now
// the generation is the number of a version, and must go on rising.
func (c *conversion) versions() []store.Version {
	last := map[format1.Key]uint64{}
	renumber := func(key format1.Key, o api.StoreObject) {
		meta := o.GetMeta()
		meta.Generation = max(meta.Generation, last[key]+1)
		o.SetMeta(meta)
		last[key] = meta.Generation
	}
	var all []store.Version
	for _, v := range c.old.Versions {
		renumber(v.Key, v.Object)
		all = append(all, store.Version{Object: v.Object, Until: v.Until, Removal: v.Removal})
	}
	for key, o := range c.old.Objects {
		renumber(key, o)
	}
	return all
}

// makeRoom raises the limits for versions, which format 1 did not have, if the first write would otherwise drop migrated ones.
func (c *conversion) makeRoom(h *api.HistoryConfig) {
	const overhead = 128 // more than the store adds to the size of a version
	var most, bytes uint64
	var oldestRemoval time.Duration
	count := map[format1.Key]uint64{}
	for _, v := range c.old.Versions {
		count[v.Key]++
		most = max(most, count[v.Key])
		bytes += uint64(v.Object.Size() + v.Removal.Size() + overhead)
		if v.Removal != nil {
			oldestRemoval = max(oldestRemoval, c.now.Sub(store.Time(v.Removal.At)))
		}
	}
	defaults := store.DefaultVersionLimits()
	if most > defaults.PerObject {
		h.Versions = min(most, maxVersions)
		c.notef("An object has %d earlier specs, so the cluster's --history-versions is raised to %d.", most, h.Versions)
	}
	if bytes > defaults.Bytes {
		h.VersionBytes = min(bytes, maxVersionBytes)
		c.notef("Earlier specs take up to %d bytes, so the cluster's --history-version-bytes is raised to %d.", bytes, h.VersionBytes)
	}
	if usual := time.Duration(defaults.RemovedSeconds) * time.Second; oldestRemoval > usual {
		keep := (oldestRemoval + usual).Round(time.Hour)
		h.Removed = types.DurationProto(keep)
		c.notef("The history has objects that were removed long ago, so the cluster's --history-removed is raised to %v.", keep)
	}
}
