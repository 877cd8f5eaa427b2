package store

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"iter"
	"maps"
	"math"
	"strings"
	"time"

	"github.com/tidwall/btree"
	"google.golang.org/protobuf/encoding/protowire"

	"holdfast/api/holdfast"
	"holdfast/internal/encoding/protofield"
)

// versions has the earlier specs of objects: each object as it was before its spec was replaced, or before it was removed. They are
// part of the root, apart from the change log: changes of a status add nothing, and displace nothing.
//
// Each version is there under two or three keys: by its object and number, by its budget and age and, if the object was removed, by
// the age of the removal.
type versions struct {
	byKey *btree.Map[string, kept]
	count int
	bytes int
	used  map[budget]int // bytes of each budget that has versions
}

// kept is a value in the tree, which is never changed. It hides the message's Copy: with that, the tree would copy the values whenever
// it copies its nodes.
type kept struct{ *holdfast.StoredVersion }

// The first byte of a key says what the keys are ordered by.
const (
	byObject  = "o"
	byAge     = "a"
	byRemoval = "r"
)

// newVersions returns a set without versions.
func newVersions() versions {
	const degree = 16 // as for indexes
	return versions{byKey: btree.NewMap[string, kept](degree), used: map[budget]int{}}
}

// ordered returns a number as text that sorts like the number.
func ordered(n uint64) string { return string(binary.BigEndian.AppendUint64(nil, n)) }

// versionsIn returns the beginning of the keys for the versions of a kind's objects.
func versionsIn(kind holdfast.Kind) string { return byObject + ordered(uint64(kind)) } //nolint:gosec // kinds are positive

// versionsOf returns the beginning of the keys for the versions of an object.
func versionsOf(kind holdfast.Kind, id string) string { return versionsIn(kind) + id + "\x00" }

func keysOf(v *holdfast.StoredVersion, b budget) []string {
	keys := []string{versionKey(v), b.keys() + ageOf(v)}
	if v.Removal != nil {
		keys = append(keys, removalOf(v))
	}
	return keys
}

// ageOf returns text that sorts versions from the oldest to the newest.
func ageOf(v *holdfast.StoredVersion) string { return ordered(v.Until) + versionsOf(v.Kind, v.ID) }

func removalOf(v *holdfast.StoredVersion) string {
	return byRemoval + ageOf(v)
}

// add adds a version. A set that readers can see must be changed through an editor instead.
func (s *versions) add(v *holdfast.StoredVersion) {
	b, size := budgetOf(v), v.Size()
	for _, key := range keysOf(v, b) {
		s.byKey.Set(key, kept{v})
	}
	s.count, s.bytes = s.count+1, s.bytes+size
	s.used[b] += size
}

func (s *versions) drop(v *holdfast.StoredVersion) {
	b, size := budgetOf(v), v.Size()
	for _, key := range keysOf(v, b) {
		s.byKey.Delete(key)
	}
	s.count, s.bytes = s.count-1, s.bytes-size
	s.used[b] -= size
	if s.used[b] == 0 {
		delete(s.used, b)
	}
}

// from yields the versions whose keys begin with a prefix, in order.
func (s *versions) from(prefix string) iter.Seq[*holdfast.StoredVersion] {
	return func(yield func(*holdfast.StoredVersion) bool) {
		s.byKey.Ascend(prefix, func(key string, v kept) bool { return strings.HasPrefix(key, prefix) && yield(v.StoredVersion) })
	}
}

// first returns the first version of from, or nil.
func (s *versions) first(prefix string) *holdfast.StoredVersion {
	for v := range s.from(prefix) {
		return v
	}
	return nil
}

// last returns the newest version of an object, or nil.
func (s *versions) last(kind holdfast.Kind, id string) (last *holdfast.StoredVersion) {
	prefix := versionsOf(kind, id)
	s.byKey.Descend(prefix+ordered(1<<64-1), func(key string, v kept) bool {
		if strings.HasPrefix(key, prefix) {
			last = v.StoredVersion
		}
		return false
	})
	return last
}

// versionEditor makes the versions of the next root.
type versionEditor struct {
	versions
	copied bool // whether they no longer belong to the old root
}

func (e *versionEditor) edit() *versions {
	if !e.copied {
		e.byKey, e.used, e.copied = e.byKey.Copy(), maps.Clone(e.used), true
	}
	return &e.versions
}

// followAll keeps what a revision replaces or removes. t is its transaction.
func (e *versionEditor) followAll(revision *logEntry, t *holdfast.Transaction, limits *holdfast.VersionLimits) {
	for i, c := range revision.changes {
		e.keep(c, t, t.Changes[i].Purge, limits)
	}
}

// keep keeps what a change replaces or removes. With purge, it forgets all versions of the object instead.
func (e *versionEditor) keep(c change, t *holdfast.Transaction, purge bool, limits *holdfast.VersionLimits) {
	if c.table.kind.Passing || !c.old.exists() {
		return
	}
	kind, id, number := c.table.kind.Number, c.old.id, generation(c.old.data)
	if purge && !c.now.exists() {
		e.forget(kind, id)
		return
	}
	if c.now.exists() && generation(c.now.data) == number {
		return
	}
	v := &holdfast.StoredVersion{Kind: kind, ID: id, Number: number, Until: t.Revision, Object: c.table.essence(c.old.data)}
	if !c.now.exists() {
		v.Removal = &holdfast.Removal{At: t.At, Actor: t.Caller, Message: t.Message}
	}
	e.edit().add(v)
	count := uint64(0)
	for range e.from(versionsOf(kind, id)) {
		count++
	}
	for ; count > limits.GetPerObject(); count-- {
		e.drop(e.first(versionsOf(kind, id)))
	}
}

// forget drops all versions of an object.
func (e *versionEditor) forget(kind holdfast.Kind, id string) {
	for v := e.first(versionsOf(kind, id)); v != nil; v = e.first(versionsOf(kind, id)) {
		e.edit().drop(v)
	}
}

// trim drops the oldest versions over the limit for their size, and those of objects that were removed too long ago. exists reports
// whether there is an object now. isPerKind says whether each kind has the limit for itself.
func (e *versionEditor) trim(limits *holdfast.VersionLimits, isPerKind bool, now time.Time, exists func(holdfast.Kind, string) bool) {
	if limit := int(limits.Bytes); isPerKind { //nolint:gosec // limited by the rules for the cluster's spec
		e.trimEach(limit)
	} else {
		e.trimTogether(limit)
	}
	for v := e.first(byRemoval); v != nil && isOverdue(v, limits, now); v = e.first(byRemoval) {
		if e.last(v.Kind, v.ID) == v && !exists(v.Kind, v.ID) {
			e.forget(v.Kind, v.ID)
			continue
		}
		e.edit().byKey.Delete(removalOf(v)) // the object came back after this removal
	}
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
	if s.distrusted.Load() > s.root.Load().revision { // the entry may have a wrong time, by which nothing must be forgotten
		limits.RemovedSeconds = forever
	}
	return limits
}

// idleVersionLimits returns the limits for an entry without transactions. Members know only the time of the last transaction, so the time
// that has passed since is taken off the limit.
func (s *MemoryStore) idleVersionLimits() *holdfast.VersionLimits {
	limits, now := s.versionLimits(), s.opts.Clock().Round(0)
	if s.opts.Distrusts == nil || !s.opts.Distrusts(now) {
		idle := uint64(max(now.Sub(s.root.Load().at), 0) / time.Second) //nolint:gosec // not negative
		limits.RemovedSeconds -= min(idle, limits.RemovedSeconds)
	}
	return limits
}

// hasOverdueVersions reports whether a compaction would forget the versions of a removed object.
func (s *MemoryStore) hasOverdueVersions() bool {
	r := s.root.Load()
	oldest := r.versions.oldestRemoval()
	return oldest != nil && isOverdue(oldest, s.idleVersionLimits(), r.at)
}

// oldestRemoval returns the version that the earliest removal has ended, or nil.
func (s *versions) oldestRemoval() *holdfast.StoredVersion { return s.first(byRemoval) }

// all yields all versions, in the order of their keys.
func (s *versions) all() iter.Seq[*holdfast.StoredVersion] { return s.from(byObject) }

// ofKind yields the versions of a kind's objects, by ID and number.
func (s *versions) ofKind(kind holdfast.Kind) iter.Seq[*holdfast.StoredVersion] {
	return s.from(versionsIn(kind))
}

// ofObject yields the versions of an object, oldest first.
func (s *versions) ofObject(kind holdfast.Kind, id string) iter.Seq[*holdfast.StoredVersion] {
	return s.from(versionsOf(kind, id))
}

// Count returns the number of versions.
func (s *versions) Count() int { return s.count }

// Bytes returns the size of all versions.
func (s *versions) Bytes() int { return s.bytes }

// versionKey returns text that sorts versions by kind, ID and number.
func versionKey(v *holdfast.StoredVersion) string {
	return versionsOf(v.Kind, v.ID) + ordered(v.Number)
}

// editor returns an editor that begins with these versions, and never changes them.
func (s *versions) editor() versionEditor { return versionEditor{versions: *s} }

// result returns the versions after all edits.
func (e *versionEditor) result() versions { return e.versions }

// isOverdue reports whether the removal that ended a version was too long ago.
func isOverdue(v *holdfast.StoredVersion, limits *holdfast.VersionLimits, now time.Time) bool {
	longest := time.Duration(limits.RemovedSeconds) * time.Second //nolint:gosec // limited by the rules for the cluster's spec
	return now.Sub(timeOfStamp(v.Removal.At)) > longest
}

// The numbers of fields that all kinds have.
const (
	fieldMeta  = 2
	fieldSpec  = 3 // or the annotations, in a kind without a spec
	fieldFirst = 1 // the annotations in a spec, the name in annotations, and the number in a version

	fieldUpdatedAt   = 3 // these are in the meta
	fieldGeneration  = 1001
	fieldSpecVersion = 1003
	fieldSpecAt      = 1004
)

// part returns the content of a field in an encoded message, without decoding the message. It is nil if the field is not there.
func part(data []byte, field protowire.Number) []byte {
	f, _ := protofield.Last(data, field)
	return f.Bytes
}

// generation returns the generation of an encoded object.
func generation(data []byte) uint64 {
	f, _ := protofield.Last(part(data, fieldMeta), fieldGeneration)
	return f.Varint
}

// hasResources reports whether this is the table of resources.
func (t *tree) hasResources() bool { return t.kind.Number == holdfast.Kind_KIND_RESOURCE }

// hasSpec reports whether the kind has a spec, and not only annotations.
func (t *tree) hasSpec() bool { return strings.HasPrefix(t.kind.Annotations, "spec.") }

// name returns the name in the annotations of an encoded object.
func (t *tree) name(data []byte) []byte {
	annotations := part(data, fieldSpec)
	if t.hasSpec() {
		annotations = part(annotations, fieldFirst)
	}
	return part(annotations, fieldFirst)
}

// essence returns an encoded object without its status: only the ID, the meta and the spec.
func (t *tree) essence(data []byte) []byte {
	hasSpec := t.hasSpec()
	if !hasSpec && (!t.hasResources() || part(data, fieldResourceStatus) == nil) {
		return data
	}
	var short []byte
	for f, err := range protofield.All(data) {
		if err != nil { // impossible: the leader encoded it
			panic(fmt.Sprintf("store: decode a %s: %v", t.kind.Noun, err))
		}
		if f.Number <= fieldSpec || !hasSpec && f.Number != fieldResourceStatus {
			short = append(short, f.Raw...)
		}
	}
	if len(short) == len(data) {
		return data // to share its memory with the change log
	}
	return short
}
