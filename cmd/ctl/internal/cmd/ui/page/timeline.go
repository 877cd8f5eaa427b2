package page

import (
	"cmp"
	"context"
	"slices"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/objects/past"
	"holdfast/errkind"
	"holdfast/internal/model/kinds"
)

// timelinePage is the number of changes on a page.
const timelinePage = 50

// entry is one change of a spec.
type entry struct {
	Key                        string // stays the same while the page is refreshed
	Noun, Verb, Actor, Message string
	Look                       string // the class of the verb
	Compare                    string // the address that compares this version with another
	Object                     link
	Image                      string // of a service that was created or removed
	Command                    string // of a one-off command
	Number                     uint64
	At                         *types.Timestamp
	Lines                      []past.FieldLine
	Present                    bool
	Outcome                    *state // of a version of a service, if it is known
	Failure, Rollback          string
	Action                     *link
	Obstacle                   string // why there is no action
}

// diff is how an object differs.
type diff struct {
	Noun, Name, Verb string
	Lines            []past.FieldLine
}

func diffsOf(objects []*holdfast.ObjectDiff) (all []diff) {
	for _, o := range objects {
		name := cmp.Or(kinds.QualifiedName(o.ResourceKind, o.Name), shortID(o.ID))
		lines := past.FieldLines(o.Fields)
		for i, l := range lines {
			if l.Path == "updateStatus.message" { // the preview of a resumption has it
				lines[i].Old, lines[i].New = prose(l.Old), prose(l.New)
			}
		}
		all = append(all, diff{command.KindOf(o.Kind).Noun, name, past.DiffWord(o.Action), lines})
	}
	return all
}

func kindOf(v *holdfast.Version) *kinds.Kind {
	return command.KindOf(holdfast.Kind(v.Object.ValueField()))
}

func entryOf(v *holdfast.Version) entry {
	k, o := kindOf(v), v.Object.Value()
	e := entry{
		Key: "r" + decimal(v.Revision), Noun: k.Noun, Verb: past.Verb(v), Actor: v.Actor, Message: v.Message,
		Number: v.Number, At: v.At, Lines: past.FieldLines(v.Fields), Look: command.ActionWord(v.Action),
	}
	if e.Verb == past.Deleted {
		e.Look = command.ActionWord(holdfast.Action_ACTION_REMOVE)
	}
	if v.Step == "" { // otherwise, the entry of the version has the outcome
		e.showOutcome(v.Outcome)
	}
	if o == nil { // of a newer manager
		return e
	}
	e.Key += "-" + k.Noun + "-" + o.GetID()
	e.Object = link{cmp.Or(command.FullName(k, o), shortID(o.GetID())), address("changes", "kind", k.Noun, "id", o.GetID())}
	if s := v.Object.GetService(); s != nil && v.Action != holdfast.Action_ACTION_UPDATE {
		e.Image = imageOf(&s.Spec.Task)
	}
	return e
}

// showOutcome shows how a version of a service has done. o may be nil.
func (e *entry) showOutcome(o *holdfast.VersionOutcome) {
	switch promotion := past.PromotionText(o); {
	case o.GetResult() == api.VersionRecord_STABLE:
		e.Outcome = &state{good, "stable"}
	case o.GetResult() == api.VersionRecord_FAILED:
		e.Outcome, e.Failure = &state{bad, "failed"}, o.Reason
	case promotion != "":
		e.Outcome = &state{idle, promotion}
	}
	if o.GetRollback() {
		e.Rollback = past.RollbackText(o.RollbackTo)
	}
}

type timelineView struct {
	Kind, ID, Text, Actor, Verb string // the filters
	Kinds, Verbs                []string
	Entries                     []entry
	Older, Newest               string
}

// restorable returns the nouns of the kinds that have "ctl … restore".
func restorable() []string { return []string{"service", "network", "secret", "config"} }

func timeline(ctx context.Context, q *request) (timelineView, error) {
	q.Title, q.Section = "Changes", "changes"
	f := q.form
	v := timelineView{
		Kind: f.Get("kind"), ID: f.Get("id"), Text: f.Get("text"), Actor: f.Get("actor"), Verb: f.Get("what"),
		Kinds: append(restorable(), "resource", "volume", "node", "cluster"), Verbs: []string{"created", "updated", "removed"},
	}
	r := &holdfast.HistoryRequest{ID: v.ID, Fields: true, Limit: timelinePage, Continue: f.Get("continue"), Timeline: &holdfast.Timeline{
		Text: v.Text, Actor: v.Actor, Action: holdfast.Action(1 + slices.Index(v.Verbs, v.Verb)), //nolint:gosec // they are in that order
		Steps: true,
	}}
	if v.Kind != "" {
		k, err := command.KindNamed(v.Kind)
		if err != nil {
			return v, errkind.Field("kind", "%v", err)
		}
		r.Kind = k.Number
	}
	found, err := q.client.Objects().History(ctx, r)
	if err != nil {
		return v, err
	}
	changes := withoutOneOffUpkeep(found.Versions)
	present, err := presentOf(ctx, q, changes)
	if err != nil {
		return v, err
	}
	for _, one := range changes {
		e := timelineEntry(q, one, present)
		if isOneOff(one) {
			if err := e.describeOneOff(ctx, q, one.Object.GetService(), found.Versions); err != nil {
				return v, err
			}
		}
		v.Entries = append(v.Entries, e)
	}
	page := func(token string) string {
		return address("changes", "kind", v.Kind, "id", v.ID, "text", v.Text, "actor", v.Actor, "what", v.Verb, "continue", token)
	}
	if found.Continue != "" {
		v.Older = page(found.Continue)
	}
	if r.Continue != "" {
		v.Newest = page("")
	}
	return v, withdrawFromTimeline(ctx, q, v.Entries, changes, present)
}

// objectKey names an object.
type objectKey struct {
	kind holdfast.Kind
	id   string
}

// presentOf returns those of the changed objects that exist now, with only their names and metas.
func presentOf(ctx context.Context, q *request, changes []*holdfast.Version) (map[objectKey]kinds.Object, error) {
	ids := map[holdfast.Kind][]string{}
	for _, v := range changes {
		if o := v.Object.Value(); o != nil {
			ids[kindOf(v).Number] = append(ids[kindOf(v).Number], o.GetID())
		}
	}
	present := map[objectKey]kinds.Object{}
	for kind, of := range ids {
		for o, err := range command.Find(ctx, q.client, command.KindOf(kind), &holdfast.ListRequest{
			Selector: holdfast.Selector{IDs: of}, KeysOnly: true,
		}) {
			if err != nil {
				return nil, err
			}
			present[objectKey{kind, o.GetID()}] = o
		}
	}
	return present, nil
}

// timelineEntry returns an entry with a link to its object, and the way back from the change.
func timelineEntry(q *request, v *holdfast.Version, present map[objectKey]kinds.Object) entry {
	e, k := entryOf(v), kindOf(v)
	if v.Object.Value() == nil {
		return e
	}
	id := v.Object.Value().GetID()
	now := present[objectKey{k.Number, id}]
	switch {
	case now != nil && k.Noun == "service":
		e.Object.URL = address("service", "name", k.Name(now))
	case now != nil && k.Noun == "resource":
		e.Object.URL = resourceNamed(e.Object.Text).URL
	case now != nil && k.Noun == "node":
		e.Object = link{k.Name(now), address("node", "id", id)} // its name is the hostname, which is not in the spec
	}
	if v.Action == holdfast.Action_ACTION_UPDATE && len(v.Fields) > 0 {
		e.Compare = compareAddress(k, id, v.Number-1, v.Number)
	}
	restore := func(text string, number uint64) *link {
		return &link{text, address("do", "action", "restore", "kind", k.Noun, "id", id, "version", decimal(number))}
	}
	switch updated := now != nil && v.Action == holdfast.Action_ACTION_UPDATE && len(v.Fields) > 0; {
	case !q.mayGoBack() || !slices.Contains(restorable(), k.Noun):
	case now == nil && v.Action == holdfast.Action_ACTION_REMOVE:
		e.Action = restore("Restore…", 0) // the managers choose the version
	case updated && k.Noun == "service":
		e.Action = new(rollbackLink(id, v.Number-1))
	case updated:
		e.Action = restore("Restore v"+decimal(v.Number-1)+"…", v.Number-1)
	}
	return e
}
