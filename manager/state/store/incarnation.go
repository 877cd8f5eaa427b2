package store

import (
	"slices"

	"holdfast/api/holdfast"
	"holdfast/manager/state"
)

// incarnationBits is the number of low bits of a revision that one incarnation of a cluster has for itself.
const incarnationBits = 32

// Refound returns the present state as the beginning of a new incarnation of the cluster, which has one member. Its revisions begin at the next
// multiple of 2^32, so that one from before is never taken for one from after it. The change log and the requests are gone, since they refer to
// earlier revisions; the versions of specs stay. The other members can never come back.
func (s *MemoryStore) Refound(member holdfast.Peer) state.Image {
	next := *s.root.Load()
	traces := newBatch(&next, 0)
	traces.forget(next.log.entries)
	next.keys = traces.keys
	next.removed = slices.Clone(next.removed)
	for _, p := range next.peers {
		next.removed = append(next.removed, p.RaftID)
	}
	next.peers = []holdfast.Peer{member}
	next.incarnation++
	next.index++
	next.term++
	next.revision = (next.revision>>incarnationBits + 1) << incarnationBits
	next.log, next.requests = changeLog{floor: next.revision}, requestTable{floor: next.revision}
	return &image{root: &next, clusterID: s.opts.ClusterID}
}

// SameIncarnation reports whether two revisions are of one incarnation.
func SameIncarnation(a, b uint64) bool { return a>>incarnationBits == b>>incarnationBits }
