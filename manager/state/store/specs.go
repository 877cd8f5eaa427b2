package store

import (
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api/holdfast"
	"holdfast/internal/encoding/protofield"
	"holdfast/manager/state"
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
		for v := range l.root.versions.ofObject(t.Kind(), id) {
			if v.Until <= l.revision && !yield(Version{Object: t.objects.decode(record{id: id, data: v.Object}), Until: v.Until, Removal: v.Removal}) {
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
	return t.objects.decode(record{id: o.GetID(), data: t.objects.essence(t.objects.encode(o))})
}

// encode returns the encoded form of an object that the store has.
func (t *tree) encode(o state.Object) []byte {
	data, err := o.Marshal()
	if err != nil { // impossible: it was encoded before
		panic(fmt.Sprintf("store: encode %s %s: %v", t.kind.Noun, o.GetID(), err))
	}
	return data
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
func (p *specsTx) hides(*AnyTable, record) bool { return true }

// get implements overlay.
func (p *specsTx) get(t *AnyTable, id string, _ record) (o state.Object, other bool) {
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
		for v := range l.root.versions.ofKind(t.Kind()) {
			if v.ID == last || v.Until > l.revision || !strings.EqualFold(string(t.objects.name(v.Object)), name) {
				continue
			}
			last = v.ID
			if !yield(v.ID) {
				return
			}
		}
	}
}

// specAt returns when the spec of an encoded object last changed.
func specAt(data []byte) (revision uint64, at time.Time) {
	meta := part(data, fieldMeta)
	var when types.Timestamp
	since := part(meta, fieldSpecAt)
	if since == nil {
		since = part(meta, fieldUpdatedAt)
	}
	if err := when.Unmarshal(since); err != nil { // impossible: the leader encoded it
		panic(fmt.Sprintf("store: decode the time of a spec: %v", err))
	}
	index, _ := protofield.Last(part(meta, fieldSpecVersion), fieldFirst)
	return index.Varint, timeOfStamp(&when)
}

// ChangedSpecs returns the IDs of the objects whose spec changed after a revision, which may be below the floor, in order.
func (l Log) ChangedSpecs(t *AnyTable, after uint64) []string {
	changed := map[string]bool{}
	for v := range l.root.versions.ofKind(t.Kind()) {
		if v.Until > after && v.Until <= l.revision {
			changed[v.ID] = true
		}
	}
	for r := range t.objects.from(l.root.reader(), "") {
		if revision, _ := specAt(r.data); revision > after && revision <= l.revision {
			changed[r.id] = true
		}
	}
	return slices.Sorted(maps.Keys(changed))
}

// RevisionAt returns the last revision whose time is not after a time. Below the floor, it is the last one that changed a spec by then,
// as far as versions of specs are kept.
func (l Log) RevisionAt(at time.Time) (last uint64) {
	for revision := l.revision; revision > l.Floor(); revision-- { // the times are not sorted if a clock was wrong
		if !l.root.log.timeOf(revision).After(at) {
			return revision
		}
	}
	if l.revision <= l.Floor() && !l.root.at.After(at) {
		return l.revision
	}
	note := func(revision uint64, when time.Time) {
		if revision <= l.root.log.floor && !when.After(at) {
			last = max(last, revision)
		}
	}
	for v := range l.root.versions.all() {
		note(specAt(v.Object))
		if v.Removal != nil {
			note(v.Until, Time(v.Removal.At))
		}
	}
	for _, t := range tables {
		if t.config.Kind.Passing {
			continue
		}
		for r := range t.objects.from(l.root.reader(), "") {
			note(specAt(r.data))
		}
	}
	return last
}
