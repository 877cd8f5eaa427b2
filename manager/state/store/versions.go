package store

import (
	"cmp"
	"iter"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"holdfast/api/holdfast"
	"holdfast/internal/wire/protofield"
	"holdfast/manager/state"
	"holdfast/manager/state/store/internal/records"
	"holdfast/manager/state/store/internal/versions"
)

// Version is a version of an object's spec.
type Version struct {
	Object  state.Object      // only its ID, its meta and its spec
	Until   uint64            // the revision that replaced the spec, or removed the object; 0 for the present version
	Removal *holdfast.Removal // nil if the object was not removed then
}

// Number returns the version's number, which is the object's generation.
func (v Version) Number() uint64 {
	meta := v.Object.GetMeta()
	return meta.Generation
}

// Since returns the revision that made the version.
func (v Version) Since() uint64 {
	meta := v.Object.GetMeta()
	return meta.SpecVersion.Index
}

// Versions yields the versions of an object's spec that are kept, oldest first, and last the present one. Those before it do not
// depend on the floor.
func (l Log) Versions(t *AnyTable, id string) iter.Seq[Version] {
	return func(yield func(Version) bool) {
		var buffer []byte
		for v := range l.root.versions.OfObject(t.Kind(), id) {
			if v.Until > l.revision {
				continue
			}
			o := t.objects.Decode(records.Record{ID: id, Data: v.Object(&buffer)})
			if !yield(Version{Object: o, Until: v.Until, Removal: v.Removal()}) {
				return
			}
		}
		if o := t.Get(l.root.view(l.revision), id); o != nil && !t.config.Kind.Passing {
			yield(Version{Object: t.withoutStatus(o)})
		}
	}
}

// Version returns a version of an object's spec. ok is false if it is not kept.
func (l Log) Version(t *AnyTable, id string, number uint64) (found Version, ok bool) {
	for v := range l.Versions(t, id) {
		if v.Number() == number {
			return v, true
		}
	}
	return Version{}, false
}

// SpecAt returns the spec that an object had at a revision, or nil if it did not exist. known is false if the version of that time is no
// longer kept.
func (l Log) SpecAt(t *AnyTable, id string, revision uint64) (o state.Object, known bool) {
	first := true
	for v := range l.Versions(t, id) {
		switch {
		case v.Since() > revision: // before it there was none, unless versions are missing
			return nil, !first || v.Number() == 1
		case v.Until == 0 || v.Until > revision:
			return v.Object, true
		}
		first = false
	}
	return nil, true
}

// withoutStatus returns an object as it is in a Version.
func (t *AnyTable) withoutStatus(o state.Object) state.Object {
	return t.objects.Decode(records.Record{ID: o.GetID(), Data: t.objects.Essence(t.objects.Encode(o))})
}

// Specs returns a view that has only the given objects of one kind, such as the versions of their specs from a revision below the floor.
func (l Log) Specs(t *AnyTable, revision uint64, objects []state.Object) ReadTx {
	return &specsTx{l.root, revision, t, objects}
}

// specsTx is a view of the root in which other objects hide those of the root.
type specsTx struct {
	root     *root
	revision uint64
	table    *AnyTable
	objects  []state.Object
}

// Revision returns the view's revision.
func (p *specsTx) Revision() uint64 { return p.revision }

func (p *specsTx) view() view { return view{txn: p.root.reader(), root: p.root, over: p} }

// hides implements overlay.
func (p *specsTx) hides(*AnyTable, records.Record) bool { return true }

// get implements overlay.
func (p *specsTx) get(t *AnyTable, id string, _ records.Record) (o state.Object, other bool) {
	i := slices.IndexFunc(p.objects, func(o state.Object) bool { return t == p.table && o.GetID() == id })
	if i < 0 {
		return nil, true
	}
	return p.objects[i], true
}

// matching implements overlay.
func (p *specsTx) matching(t *AnyTable, x *field, value string, prefix bool) (found []hit) {
	if t != p.table {
		return nil
	}
	for _, o := range p.objects {
		if h, ok := hitOf(x, o, value, prefix); ok {
			found = append(found, h)
		}
	}
	return sortHits(found)
}

// OnceNamed yields the IDs of the objects that had a name in an earlier version of their spec, ignoring case.
func (l Log) OnceNamed(t *AnyTable, name string) iter.Seq[string] {
	last := ""
	return func(yield func(string) bool) {
		var buffer []byte
		for v := range l.root.versions.OfKind(t.Kind()) {
			if v.ID() == last || v.Until > l.revision || !strings.EqualFold(string(t.objects.Name(v.Head(&buffer))), name) {
				continue
			}
			last = v.ID()
			if !yield(last) {
				return
			}
		}
	}
}

// ChangedSpecs returns the IDs of the objects whose spec changed after a revision, which may be below the floor, in order.
func (l Log) ChangedSpecs(t *AnyTable, after uint64) []string {
	changed := map[string]bool{}
	for v := range l.root.versions.OfKind(t.Kind()) {
		if v.Until > after && v.Until <= l.revision {
			changed[v.ID()] = true
		}
	}
	for r := range t.objects.From(l.root.reader(), "") {
		if revision, _ := records.SpecAt(r.Data); revision > after && revision <= l.revision {
			changed[r.ID] = true
		}
	}
	return slices.Sorted(maps.Keys(changed))
}

// RevisionAt returns the last revision whose time is not after a time. Below the floor, it is the last one that changed a spec by then,
// as far as versions of specs are kept.
func (l Log) RevisionAt(at time.Time) (last uint64) {
	for revision := l.revision; revision > l.Floor(); revision-- { // the times are not sorted if a clock was wrong
		if !l.root.log.TimeOf(revision).After(at) {
			return revision
		}
	}
	if l.revision <= l.Floor() && !l.root.At.After(at) {
		return l.revision
	}
	note := func(revision uint64, when time.Time) {
		if revision <= l.root.log.Floor() && !when.After(at) {
			last = max(last, revision)
		}
	}
	var buffer []byte
	for v := range l.root.versions.All() {
		note(records.SpecAt(v.Head(&buffer)))
		if removal := v.Removal(); removal != nil {
			note(v.Until, Time(removal.At))
		}
	}
	for _, t := range tables {
		if t.config.Kind.Passing {
			continue
		}
		for r := range t.objects.From(l.root.reader(), "") {
			note(records.SpecAt(r.Data))
		}
	}
	return last
}

// SpecChange is a version of a spec, or the removal after one. Only Version decodes the object.
type SpecChange struct {
	Table    *AnyTable
	ID       string
	Revision uint64

	present []byte // the encoded object, or nil for an earlier version
	earlier versions.Version
	removal *holdfast.Removal // set if this is the removal
}

// head returns at least the records.Head of the object.
func (c SpecChange) head(buffer *[]byte) []byte {
	if c.present != nil {
		return c.present
	}
	return c.earlier.Head(buffer)
}

// SpecChanges yields what is kept of the changes to the specs of a kind's objects, or of one object if id is not empty, in no order.
func (l Log) SpecChanges(t *AnyTable, id string) iter.Seq[SpecChange] {
	earlier := l.root.versions.OfKind(t.Kind())
	if id != "" {
		earlier = l.root.versions.OfObject(t.Kind(), id)
	}
	return func(yield func(SpecChange) bool) {
		var buffer []byte
		made := func(c SpecChange) bool {
			c.Revision, _ = records.SpecAt(c.head(&buffer))
			return c.Revision > l.revision || yield(c)
		}
		for v := range earlier {
			c := SpecChange{Table: t, ID: v.ID(), earlier: v}
			if !made(c) {
				return
			}
			c.Revision, c.removal = v.Until, v.Removal()
			if c.removal != nil && v.Until <= l.revision && !yield(c) {
				return
			}
		}

		txn := l.root.reader()
		if id != "" {
			if r := t.objects.Get(txn, id); r.Exists() {
				made(SpecChange{Table: t, ID: id, present: r.Data})
			}
			return
		}
		for r := range t.objects.From(txn, "") {
			if !made(SpecChange{Table: t, ID: r.ID, present: r.Data}) {
				return
			}
		}
	}
}

// Name returns the name that the object had.
func (c SpecChange) Name() string { return string(c.Table.objects.Name(c.head(new([]byte)))) }

// Action returns what happened to the object.
func (c SpecChange) Action() holdfast.Action {
	meta := records.Field(c.head(new([]byte)), records.FieldMeta)
	created, _ := protofield.Last(records.Field(meta, records.FieldCreatedVersion), records.FieldFirst)
	switch {
	case c.removal != nil:
		return holdfast.Action_ACTION_REMOVE
	case created.Varint == c.Revision:
		return holdfast.Action_ACTION_CREATE
	}
	return holdfast.Action_ACTION_UPDATE
}

// By returns who made the change, and the reason that they gave.
func (c SpecChange) By() (actor, message string) {
	if c.removal != nil {
		return c.removal.Actor, c.removal.Message
	}
	meta := records.Field(c.head(new([]byte)), records.FieldMeta)
	return string(records.Field(meta, records.FieldSpecActor)), string(records.Field(meta, records.FieldSpecMessage))
}

// Version returns the version that the change has made or removed. Its Until is only set for a removal.
func (c SpecChange) Version() Version {
	data := c.present
	if data == nil {
		data = c.earlier.Object(new([]byte))
	}
	v := Version{Object: c.Table.objects.Decode(records.Record{ID: c.ID, Data: c.Table.objects.Essence(data)})}
	if c.removal != nil {
		v.Until, v.Removal = c.Revision, c.removal
	}
	return v
}

// The default limits of versions.
const (
	defaultVersions     = 100
	defaultVersionBytes = 64 << 20
	defaultRemoved      = 30 * 24 * time.Hour
)

// forever is the longest time in seconds that fits into a time.Duration.
const forever = uint64(math.MaxInt64 / time.Second)

// versionLimits returns the limits in the cluster's spec, for the next entry.
func (s *MemoryStore) versionLimits() *holdfast.VersionLimits {
	limits := DefaultVersionLimits()
	if c := Clusters.Get(s.Root(), s.opts.ClusterID); c != nil {
		h := &c.Spec.History
		limits.PerObject = cmp.Or(h.Versions, limits.PerObject)
		limits.Bytes = cmp.Or(h.VersionBytes, limits.Bytes)
		limits.RemovedSeconds = cmp.Or(uint64(h.Removed.GetSeconds()), limits.RemovedSeconds) //nolint:gosec // never negative
	}
	if s.distrusted.Load() > s.root.Load().Revision { // the entry may have a wrong time, by which nothing must be forgotten
		limits.RemovedSeconds = forever
	}
	return limits
}

// idleVersionLimits returns the limits for an entry without transactions. Members know only the time of the last transaction, so the time
// that has passed since is taken off the limit.
func (s *MemoryStore) idleVersionLimits() *holdfast.VersionLimits {
	limits, now := s.versionLimits(), s.opts.Clock().Round(0)
	if s.opts.Distrusts == nil || !s.opts.Distrusts(now) {
		idle := uint64(max(now.Sub(s.root.Load().At), 0) / time.Second) //nolint:gosec // not negative
		limits.RemovedSeconds -= min(idle, limits.RemovedSeconds)
	}
	return limits
}

// hasOverdueVersions reports whether a compaction would forget the versions of a removed object.
func (s *MemoryStore) hasOverdueVersions() bool {
	r := s.root.Load()
	oldest := r.versions.OldestRemoval()
	return oldest != nil && versions.IsOverdue(oldest, s.idleVersionLimits(), r.At)
}

// DefaultVersionLimits returns how much is kept of earlier specs if the cluster's spec sets no limits.
func DefaultVersionLimits() *holdfast.VersionLimits {
	return &holdfast.VersionLimits{
		PerObject: defaultVersions, Bytes: defaultVersionBytes, RemovedSeconds: uint64(defaultRemoved / time.Second),
	}
}
