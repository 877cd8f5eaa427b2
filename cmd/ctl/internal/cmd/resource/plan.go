package resource

import (
	"context"
	"fmt"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/objects/past"
	"holdfast/errkind"
	"holdfast/internal/cli/display"
	"holdfast/internal/model/kinds"
	"holdfast/internal/wire/jsonvalue"
)

// plan is what it takes to make the cluster have the resources in some files.
type plan struct {
	revision      uint64
	preconditions []*holdfast.Precondition // what the plan has read
	steps         []step
	warnings      []string
}

// step creates or updates a resource, or creates an extension.
type step struct {
	source declared
	before *api.Resource // nil for a new object
	after  kinds.Object
}

// maxTxnEntries is the number of operations, and of preconditions, that the managers accept in a transaction.
const maxTxnEntries = 512

// newPlan compares the wanted resources with those in the cluster. Its reads need not show one revision, since the transaction checks them.
func newPlan(ctx context.Context, c *client.Client, wanted []declared, o *applyOptions) (*plan, error) {
	p := &plan{}
	for pending := lookupsFor(ownersFirst(wanted)); len(pending) > 0; {
		found, err := readBatch(ctx, c, pending)
		if err != nil {
			return nil, err
		}
		for i, object := range found {
			if l := pending[i]; l.isExtension {
				p.addExtension(object.GetExtension(), l.source)
			} else if err := p.addResource(object.GetResource(), l.source, o); err != nil {
				return nil, err
			}
		}
		pending = pending[len(found):]

		// Reading the rest of a huge file could take until the timeout, which would hide the reason.
		if len(p.steps) > 0 && len(p.preconditions) > maxTxnEntries {
			return nil, errTooLarge()
		}
	}
	p.revision = c.Revision()
	return p, nil
}

// ownersFirst moves each owner in front of its first child, and otherwise keeps the order. The managers refuse a cycle.
func ownersFirst(wanted []declared) (sorted []declared) {
	unplaced := map[string]declared{}
	for _, w := range wanted {
		unplaced[kinds.OwnerKey(w.Resource)] = w
	}

	var place func(key string)
	place = func(key string) {
		w, ok := unplaced[key]
		if !ok {
			return
		}
		delete(unplaced, key)
		place(strings.ToLower(w.Owner))
		sorted = append(sorted, w)
	}
	for _, w := range wanted {
		place(kinds.OwnerKey(w.Resource))
	}
	return sorted
}

func (p *plan) addExtension(stored *api.Extension, w declared) {
	if stored == nil {
		p.require(&holdfast.Precondition{Kind: holdfast.Kind_KIND_EXTENSION, Name: w.Kind}, 0)
		p.steps = append(p.steps, step{source: w, after: &api.Extension{Annotations: api.Annotations{Name: w.Kind}}})
	}
}

func (p *plan) addResource(stored *api.Resource, w declared, o *applyOptions) error {
	if err := checkApplicable(stored, w, o.ifUnchanged); err != nil {
		return err
	}

	w.Resource = w.Copy() // another attempt needs the file as it was read
	if w.isInspected {
		p.warnings = append(p.warnings, w.dropObserved(stored)...)
	}

	// Only a file that names a version can mean to drop a finalizer, and --force disregards that version. An empty list always drops all.
	isRefusedIfChanged := w.isOutdated(stored) && !o.force
	replacesFinalizers := len(w.Finalizers) == 0 || w.isCurrent(stored) || isRefusedIfChanged
	if !replacesFinalizers {
		w.Finalizers = kinds.AddFinalizers(stored.GetFinalizers(), w.Finalizers)
	}

	object := &holdfast.Precondition{Kind: holdfast.Kind_KIND_RESOURCE, ResourceKind: w.Kind, Name: w.Annotations.Name}
	p.require(object, stored.GetMeta().Version.Index)

	after := merged(stored, w)
	switch {
	case after.Equal(stored):
		return nil
	case w.isOfAnEarlierOne(stored) && !o.force:
		return errkind.New(errkind.Refused, "is not the resource that was inspected, but a newer one").On(w.Position+":", w.FullName()).
			WithHint("to overwrite it, add --force")
	case isRefusedIfChanged:
		e := errChangedMeanwhile(stored, fmt.Sprintf("after generation %d, which %s names", w.generation, w.Position))
		return e.WithHint("%s; to overwrite them, add --force", e.Hint)
	}
	p.steps = append(p.steps, step{source: w, before: stored, after: after})
	return nil
}

func checkApplicable(stored *api.Resource, w declared, ifUnchanged bool) error {
	switch {
	case kinds.IsDeleting(stored): // success would promise that the resource stays
		return errkind.New(errkind.Refused, "is being deleted%s", command.AndWaitsFor(stored)).On(w.Position+":", w.FullName()).
			WithHint("to change it meanwhile, use ctl resource patch; to apply it, first run: ctl resource wait --for delete %s",
				display.ShellWord(w.FullName()))
	case ifUnchanged && stored == nil:
		return errkind.New(errkind.Refused, "does not exist any more").On(w.Position+":", w.FullName())
	case ifUnchanged && stored.Meta.Version.Index != w.version:
		return errChangedMeanwhile(stored, fmt.Sprintf("after revision %d, which %s names", w.version, w.Position))
	case w.hasSession && !w.describes(stored): // the copy would either vanish with a stranger's session, or outlive it unexpectedly
		return errkind.New(errkind.Refused, "names a session, but is not the resource that was inspected").On(w.Position+":", w.FullName()).
			WithHint("to store it without that session, remove sessionId from the file")
	}
	return nil
}

// require adds the precondition that an object has a version or, if that is 0, does not exist.
func (p *plan) require(object *holdfast.Precondition, version uint64) {
	object.Test = (&holdfast.Precondition_Version{Version: version})
	if version == 0 {
		object.Test = &holdfast.Precondition_Exists{Exists: false}
	}
	p.preconditions = append(p.preconditions, object)
}

// merged returns what a stored resource becomes. JSON that means the same stays as it is, so that it makes no new version.
func merged(stored *api.Resource, wanted declared) *api.Resource {
	if stored == nil {
		stored = &api.Resource{Kind: wanted.Kind, Annotations: api.Annotations{Name: wanted.Annotations.Name}}
	}

	r := *stored
	r.Annotations.Labels, r.TTL = wanted.Annotations.Labels, wanted.TTL
	if !jsonvalue.Same(stored.Payload, wanted.Payload) {
		r.Payload = wanted.Payload
	}
	if wanted.Status != nil && !jsonvalue.Same(stored.Status, wanted.Status) {
		r.Status = wanted.Status
	}

	if wanted.hasOwner && !strings.EqualFold(stored.Owner, wanted.Owner) {
		r.Owner = wanted.Owner
	}
	if wanted.hasFinalizers {
		r.Finalizers = wanted.Finalizers
	}
	return &r
}

func (s step) operation() *holdfast.Operation {
	if s.before != nil {
		return updateOf(s.after)
	}
	o := &holdfast.Object{}
	o.SetValue(s.after)
	return &holdfast.Operation{Op: &holdfast.Operation_Create{Create: o}}
}

func updateOf(after kinds.Object) *holdfast.Operation {
	o := &holdfast.Object{}
	o.SetValue(after)
	return &holdfast.Operation{Op: &holdfast.Operation_Update{Update: &holdfast.Update{Object: o}}}
}

// diffs returns what each step changes.
func (p *plan) diffs() ([]*holdfast.ObjectDiff, error) {
	var differ past.Differ
	var all []*holdfast.ObjectDiff
	for _, s := range p.steps {
		d := &holdfast.ObjectDiff{
			Kind: holdfast.Kind_KIND_EXTENSION, ID: s.after.GetID(), Name: s.after.Annotated().Name, Action: holdfast.Action_ACTION_CREATE,
		}
		all = append(all, d)
		after, isResource := s.after.(*api.Resource)
		if !isResource {
			continue
		}
		d.Kind, d.ResourceKind = holdfast.Kind_KIND_RESOURCE, after.Kind
		before := &api.Resource{ID: after.ID, Kind: after.Kind, Annotations: api.Annotations{Name: d.Name}}
		if s.before != nil {
			before, d.Action = s.before, holdfast.Action_ACTION_UPDATE
		}
		var err error
		if d.Fields, err = differ.Fields(before, after); err != nil {
			return nil, err
		}
	}
	return all, nil
}
