package main

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/gogo/protobuf/types"

	"holdfast/api/holdfast"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/errkind"
	"holdfast/internal/wire/descriptors"
	"holdfast/internal/wire/fielddiff"
)

// past is the change log of the fake.
type past struct {
	known map[key]*holdfast.Object // all objects after the last change
	log   []change
}

type key struct {
	kind holdfast.Kind
	id   string
}

func (k key) compare(o key) int { return cmp.Or(cmp.Compare(k.kind, o.kind), cmp.Compare(k.id, o.id)) }

// change is a change of one object.
type change struct {
	key
	revision uint64
	action   holdfast.Action
	now, was *holdfast.Object // nil if the object was removed, or created
	message  string
}

func (c change) at() *types.Timestamp {
	return &types.Timestamp{Seconds: 1_700_000_000 + int64(c.revision)}
}

// left returns the object after the change, or the removed object.
func (c change) left() *holdfast.Object {
	if c.now == nil {
		return c.was
	}
	return c.now
}

// all returns copies of all objects.
func (f *fake) all() map[key]*holdfast.Object {
	all := make(map[key]*holdfast.Object)
	add := func(kind holdfast.Kind, id string, o holdfast.Object) { all[key{kind, id}] = o.Copy() }
	for _, o := range f.nodes {
		add(holdfast.Kind_KIND_NODE, o.ID, holdfast.Object{Target: &holdfast.Object_Node{Node: o}})
	}
	for _, o := range f.services {
		add(holdfast.Kind_KIND_SERVICE, o.ID, holdfast.Object{Target: &holdfast.Object_Service{Service: o}})
	}
	for _, o := range f.tasks {
		add(holdfast.Kind_KIND_TASK, o.ID, holdfast.Object{Target: &holdfast.Object_Task{Task: o}})
	}
	for _, o := range f.networks {
		add(holdfast.Kind_KIND_NETWORK, o.ID, holdfast.Object{Target: &holdfast.Object_Network{Network: o}})
	}
	add(holdfast.Kind_KIND_CLUSTER, f.cluster().ID, holdfast.Object{Target: &holdfast.Object_Cluster{Cluster: f.cluster()}})
	for _, o := range f.secrets {
		add(holdfast.Kind_KIND_SECRET, o.ID, holdfast.Object{Target: &holdfast.Object_Secret{Secret: o}})
	}
	for _, o := range f.configs {
		add(holdfast.Kind_KIND_CONFIG, o.ID, holdfast.Object{Target: &holdfast.Object_Config{Config: o}})
	}
	return all
}

// begin starts the change log with the objects that exist already.
func (f *fake) begin() {
	f.past.known = f.all()
	f.watches.changed = make(chan struct{})
}

// record adds the changes of a call to the log. before is the revision at which the call began. A call that changed
// something gets a revision of its own.
func (f *fake) record(before uint64, message string) {
	now := f.all()
	var changes []change
	for k, o := range now {
		switch was := f.past.known[k]; {
		case was == nil:
			changes = append(changes, change{key: k, action: holdfast.Action_ACTION_CREATE, now: o})
		case !was.Equal(o):
			changes = append(changes, change{key: k, action: holdfast.Action_ACTION_UPDATE, now: o, was: was})
		}
	}
	for k, was := range f.past.known {
		if now[k] == nil {
			changes = append(changes, change{key: k, action: holdfast.Action_ACTION_REMOVE, was: was})
		}
	}
	if len(changes) == 0 {
		return
	}
	if f.revision == before {
		f.revision++
	}
	slices.SortFunc(changes, func(a, b change) int { return a.compare(b.key) })
	for _, c := range changes {
		c.revision, c.message = f.revision, message
		f.past.log = append(f.past.log, c)
	}
	f.past.known = now
	f.wake()
}

// stateAt returns all objects at a revision.
func (f *fake) stateAt(revision uint64) map[key]*holdfast.Object {
	state := maps.Clone(f.past.known)
	for _, c := range slices.Backward(f.past.log) {
		switch {
		case c.revision <= revision:
			return state
		case c.was == nil:
			delete(state, c.key)
		default:
			state[c.key] = c.was
		}
	}
	if revision == 0 {
		return nil
	}
	return state
}

// readable returns an error if a revision is compacted or in the future.
func (f *fake) readable(revision uint64) error {
	switch {
	case revision > f.revision:
		return &errkind.Error{Kind: errkind.OutOfRange, Seen: revision, Now: f.revision, Msg: "future revision: the present one is lower"}
	case revision < f.floor:
		return &errkind.Error{
			Kind: errkind.OutOfRange, Seen: revision, Now: f.floor, Msg: "compacted", Hint: "the oldest revision is higher",
		}
	}
	return nil
}

func nameOf(kind holdfast.Kind, o *holdfast.Object) string {
	return command.KindOf(kind).Name(o.Value())
}

func labelsOf(o *holdfast.Object) map[string]string {
	return command.KindOf(kindOf(o)).Labels(o.Value())
}

// fieldsBetween returns the fields in which two versions of an object differ.
func fieldsBetween(was, now *holdfast.Object) []holdfast.FieldDiff {
	files, err := descriptors.New()
	if err != nil {
		panic(err)
	}
	before, after := was.Value(), now.Value()
	found, err := fielddiff.New(files).Diff(before, after, before, after)
	if err != nil {
		panic(err)
	}
	var all []holdfast.FieldDiff
	for _, f := range found {
		d := holdfast.FieldDiff{Path: f.Path, Old: f.Old, New: f.New}
		if strings.HasSuffix(f.Path, ".data") {
			d = holdfast.FieldDiff{Path: f.Path, Secret: true}
		}
		all = append(all, d)
	}
	return all
}
