package resource

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/objects/past"
	"holdfast/errkind"
	"holdfast/internal/encoding/jsonvalue"
	"holdfast/internal/model/kinds"
	"holdfast/internal/terminal/display"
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

// newPlan compares the wanted resources with those in the cluster. Its reads need not show one revision, since the transaction checks them.
func newPlan(ctx context.Context, c *client.Client, wanted []declared, ifUnchanged bool) (*plan, error) {
	p, hasExtension := &plan{}, map[string]bool{}
	for _, w := range ownersFirst(wanted) {
		if kind := strings.ToLower(w.Kind); !hasExtension[kind] {
			if err := p.addExtension(ctx, c, w); err != nil {
				return nil, err
			}
			hasExtension[kind] = true
		}

		// The read of the extension has shown the current revision, so this one need not ask the leader.
		if err := p.addResource(client.ReadAtLeast(ctx, c.Revision()), c, w, ifUnchanged); err != nil {
			return nil, err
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

func (p *plan) addExtension(ctx context.Context, c *client.Client, w declared) error {
	_, err := c.Objects().Get(ctx, &holdfast.GetRequest{Kind: holdfast.Kind_KIND_EXTENSION, Name: w.Kind})
	if !errkind.Is(err, errkind.NotFound) {
		return err
	}
	p.require(&holdfast.Precondition{Kind: holdfast.Kind_KIND_EXTENSION, Name: w.Kind}, 0)
	p.steps = append(p.steps, step{source: w, after: &api.Extension{Annotations: api.Annotations{Name: w.Kind}}})
	return nil
}

func (p *plan) addResource(ctx context.Context, c *client.Client, w declared, ifUnchanged bool) error {
	name := w.Annotations.Name
	found, err := c.Objects().Get(ctx, &holdfast.GetRequest{Kind: holdfast.Kind_KIND_RESOURCE, ResourceKind: w.Kind, Name: name})
	if err != nil && !errkind.Is(err, errkind.NotFound) {
		return err
	}
	stored := found.GetObject().GetResource()
	if err := checkApplicable(stored, w, ifUnchanged); err != nil {
		return err
	}

	if isCopy := w.isInspected && (stored == nil || stored.ID != w.id); isCopy {
		p.warnOfCopy(stored, w)
		w.hasOwner, w.hasFinalizers = false, false
	}

	p.require(&holdfast.Precondition{Kind: holdfast.Kind_KIND_RESOURCE, ResourceKind: w.Kind, Name: name}, stored.GetMeta().Version.Index)
	if after := merged(stored, w); !after.Equal(stored) {
		p.steps = append(p.steps, step{source: w, before: stored, after: after})
	}
	return nil
}

func checkApplicable(stored *api.Resource, w declared, ifUnchanged bool) error {
	switch {
	case kinds.IsDeleting(stored): // success would promise that the resource stays
		return errkind.New(errkind.Refused, "is being deleted%s", command.AndWaitsFor(stored)).On(w.Position+":", w.FullName()).
			WithHint("to change it meanwhile, use ctl resource patch; to apply it, first run: ctl resource wait --for delete %s",
				display.ShellWord(w.FullName()))
	case !ifUnchanged:
		return nil
	case stored == nil:
		return errkind.New(errkind.Refused, "does not exist any more").On(w.Position+":", w.FullName())
	case stored.Meta.Version.Index != w.version:
		return errChangedMeanwhile(stored, fmt.Sprintf("after revision %d, which %s names", w.version, w.Position))
	}
	return nil
}

// warnOfCopy says that the output of inspect gives another resource neither an owner nor finalizers, if that makes a difference.
// The copy would be deleted with a stranger, or wait for a cleanup that nobody does.
func (p *plan) warnOfCopy(stored *api.Resource, w declared) {
	ownerDiffers := w.hasOwner && !strings.EqualFold(w.Owner, stored.GetOwner())
	finalizersDiffer := w.hasFinalizers && !slices.Equal(w.Finalizers, stored.GetFinalizers())
	if ownerDiffers || finalizersDiffer {
		p.warnings = append(p.warnings, fmt.Sprintf("%s: the owner and the finalizers are left out, because %s is not the resource that was "+
			"inspected; to set them, use a file without id, meta and annotations", w.Position, w.FullName()))
	}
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
