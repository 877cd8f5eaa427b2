package store

import (
	"time"

	"holdfast/api/holdfast"
	"holdfast/manager/state"
)

// Seed returns a store that holds objects and earlier versions of specs from elsewhere, as of a revision and its time. It keeps their
// meta and checks no rules. The store has no members and no change log: Refound makes a cluster of it.
func Seed(clusterID string, revision uint64, at time.Time, objects []state.Object, earlier []Version) (*MemoryStore, error) {
	s, err := New(Options{ClusterID: clusterID})
	if err != nil {
		return nil, err
	}
	next := *s.root.Load()
	next.revision, next.at, next.log = revision, at, logAfter(revision)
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
		next.versions.add(&holdfast.StoredVersion{
			Kind: t.Kind(), ID: v.Object.GetID(), Number: v.Number(), Until: v.Until, Object: t.objects.essence(data), Removal: v.Removal,
		})
	}
	if next.db, err = b.commit(); err != nil {
		return nil, err
	}
	next.keys, next.usage = b.editedKeys(), b.usage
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
	next.tallies = &rootTallies{}
	next.log.detach()
	next.requests.detach()
	fork.root.Store(&next)
	return fork, nil
}

// DefaultVersionLimits returns how much is kept of earlier specs if the cluster's spec sets no limits.
func DefaultVersionLimits() *holdfast.VersionLimits {
	return &holdfast.VersionLimits{
		PerObject: defaultVersions, Bytes: defaultVersionBytes, RemovedSeconds: uint64(defaultRemoved / time.Second),
	}
}
