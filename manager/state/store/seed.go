package store

import (
	"context"
	"slices"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/scope"
	"holdfast/internal/wire"
	"holdfast/manager/state"
	"holdfast/manager/state/store/internal/changelog"
	"holdfast/manager/state/store/internal/labelindex"
	"holdfast/manager/state/store/internal/requests"
	"holdfast/manager/state/store/internal/tallies"
	"holdfast/manager/state/store/internal/timeleft"
)

// FirstEntry returns the data of a new cluster's first log entry. It runs fn on an empty store, as the leader of
// term 1. A new cluster starts with a log that holds only this entry.
func FirstEntry(o Options, req state.Request, fn func(*Tx) error) ([]byte, error) {
	s, err := New(o)
	if err != nil {
		return nil, err
	}
	const term = 1
	s.Elected(term)
	s.resetHead(term, nil)
	if _, err := s.Update(WithQueued(state.WithRequest(context.Background(), req), &Queued{}), fn); err != nil {
		return nil, err
	}
	return s.Next(term), nil
}

// Seed returns a store that holds objects and earlier versions of specs from elsewhere, as of a revision and its time. It keeps their
// meta and checks no rules. The store has no members and no change log: Refound makes a cluster of it.
func Seed(clusterID string, revision uint64, at time.Time, objects []state.Object, earlier []Version) (*MemoryStore, error) {
	s, err := New(Options{ClusterID: clusterID})
	if err != nil {
		return nil, err
	}
	next := *s.root.Load()
	next.Revision, next.At, next.log = revision, at, changelog.After(revision)
	b := next.newBatch(len(objects))
	for _, o := range objects {
		t, version := tableOf(KindOf(o).Number), o.GetMeta().Version.Index
		encoded, err := t.newer(o, version)
		if err != nil {
			return nil, err
		}
		created := state.Change{Kind: t.Kind(), New: o}
		if _, err := new(t.storeAction(created, encoded)).apply(&b, version); err != nil {
			return nil, err
		}
		next.format = max(next.format, raisedFormat(created))
	}
	for _, v := range earlier {
		data, err := v.Object.Marshal()
		if err != nil {
			return nil, err
		}
		t := tableOf(KindOf(v.Object).Number)
		next.versions.Add(&holdfast.StoredVersion{
			Kind: t.Kind(), ID: v.Object.GetID(), Number: v.Number(), Until: v.Until, Object: t.objects.Essence(data), Removal: v.Removal,
		})
	}
	if next.db, err = b.Commit(); err != nil {
		return nil, err
	}
	next.keys, next.usage = b.Keys(), b.Usage()
	s.root.Store(&next)
	return s, nil
}

// Reseed is like Seed, with the earlier versions of specs that this store has.
func (s *MemoryStore) Reseed(clusterID string, revision uint64, at time.Time, objects []state.Object) (*MemoryStore, error) {
	next, err := Seed(clusterID, revision, at, objects, nil)
	if err == nil {
		next.root.Load().versions = s.root.Load().versions // nobody else has the new root yet
	}
	return next, err
}

// Fork returns a store that begins with this one's state, and goes its own way. It must not be called while this store is written to.
func (s *MemoryStore) Fork(o Options) (*MemoryStore, error) {
	o.ClusterID = s.opts.ClusterID
	if o.Admit == nil {
		o.Admit = s.opts.Admit
	}
	fork, err := New(o)
	if err != nil {
		return nil, err
	}
	next := *s.root.Load()
	next.tallies, next.labels = &tallies.Cache{}, &labelindex.Cache{}
	next.log.Detach()
	next.requests.Detach()
	fork.root.Store(&next)
	return fork, nil
}

// The number of an incarnation is its first revision, which is the time of its beginning in microseconds. No cluster makes a million
// revisions a second, so a later incarnation begins above all revisions of every earlier one, also of one that it knows nothing of. The
// numbers stay below 2^53, which JavaScript needs to read them.
//
// Old data counts incarnations from 1, and gives each 2^32 revisions. So does managerd migrate.
const incarnationBits = 32

// NextIncarnation returns the number of an incarnation that begins now. newest is the highest revision that is known to be used.
func NextIncarnation(now time.Time, newest uint64) uint64 {
	micros := uint64(max(now.UnixMicro(), 0)) //nolint:gosec // not negative
	if micros > newest {
		return micros
	}
	const spread = 1 << 40 // a clock is wrong; two attempts must still differ
	return newest + 1<<incarnationBits + micros%spread
}

// Refound returns the present state as the beginning of a new incarnation of the cluster, which has one member. The incarnation comes
// from NextIncarnation, and is also the first revision. The given objects replace the stored ones, and keep their versions. The change log
// and the requests are gone, since they refer to earlier revisions; the versions of specs stay. The other members can never come back.
//
// The items of leaderships and sessions get a new version, since their holders may have been deposed in the time that is lost.
func (s *MemoryStore) Refound(incarnation uint64, member holdfast.Peer, objects ...state.Object) (_ state.Image, err error) {
	next := s.root.Load().refounded(member, incarnation, incarnation)
	objects = slices.Clone(objects)
	fences := Or(ByField(kinds.FieldResourceKind, scope.LeaderKind), ByField(kinds.FieldResourceKind, scope.SessionKind))
	for o := range Resources.find(s.Root(), fences) {
		r := as[*api.Resource](o).Copy()
		r.Meta.Version.Index = incarnation
		objects = append(objects, r)
	}

	b := next.newBatch(len(objects))
	for _, o := range objects {
		t, version := TableOf(KindOf(o).Number), o.GetMeta().Version.Index
		encoded, err := t.newer(o, version)
		if err != nil {
			return nil, err
		}
		changed := state.Change{Kind: t.Kind(), Old: t.Get(s.Root(), o.GetID()), New: o}
		if _, err := new(t.storeAction(changed, encoded)).apply(&b, version); err != nil {
			return nil, err
		}
	}
	next.keys = b.Keys()
	next.db, err = b.Commit()
	return &image{root: next, clusterID: s.opts.ClusterID}, err
}

// RefoundCounted is like Refound, for a migration, which counts incarnations. The revisions begin at the next multiple of 2^32, so it must
// be the only incarnation that is ever made from this state.
func (s *MemoryStore) RefoundCounted(member holdfast.Peer) state.Image {
	now := s.root.Load()
	revision := (now.Revision>>incarnationBits + 1) << incarnationBits
	return &image{root: now.refounded(member, now.incarnation+1, revision), clusterID: s.opts.ClusterID}
}

func (r *root) refounded(member holdfast.Peer, incarnation, revision uint64) *root {
	next := *r
	traces := next.newBatch(0)
	traces.Forget(&r.log, r.Revision)
	next.keys = traces.Keys()
	next.removed = slices.Clone(next.removed)
	for _, p := range next.peers {
		next.removed = append(next.removed, p.RaftID)
	}
	next.peers = []holdfast.Peer{member}
	next.incarnation, next.Revision = incarnation, revision
	next.index++
	next.term++
	next.log, next.requests = changelog.After(next.Revision), requests.After(next.Revision)
	next.timesLeft = timeleft.Records{} // renewals may have cleared them after this state
	return &next
}

// Inherited reports whether a revision is of an earlier incarnation.
func (tx *Tx) Inherited(revision uint64) bool { return wire.IsInherited(revision, tx.root.incarnation) }

// IsInherited reports whether an object exists, and was created in an earlier incarnation.
func (t *AnyTable) IsInherited(tx *Tx, id string) bool {
	if wasNeverRefounded := !tx.Inherited(0); wasNeverRefounded {
		return false
	}
	o := t.Get(tx, id)
	return o != nil && tx.Inherited(o.GetMeta().CreatedVersion.Index)
}

// HasEnded reports whether an object may be the item of a session or a leadership that a restore has ended. The item stays until it
// expires, but its ID alone no longer serves to renew it, to join it, or as a fence.
func (t *AnyTable) HasEnded(tx *Tx, id string) bool {
	if wasNeverRefounded := !tx.Inherited(0); wasNeverRefounded || t != Resources.AnyTable {
		return false
	}

	r := Resources.Get(tx, id)
	return kinds.MayBeFence(r) && tx.Inherited(r.Meta.CreatedVersion.Index)
}
