package resource

import (
	"context"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/objects/past"
	"holdfast/errkind"
	"holdfast/internal/encoding/jsonvalue"
	"holdfast/internal/model/kinds"
)

// plan is what it takes to make the cluster have the resources in some files.
type plan struct {
	revision      uint64
	preconditions []*holdfast.Precondition // what the plan has read
	steps         []step
}

// step creates or updates a resource, or creates an extension.
type step struct {
	source declared
	before *api.Resource // nil for a new object
	after  kinds.Object
}

// newPlan compares the wanted resources with those in the cluster. Its reads need not show one revision, since the transaction checks them.
func newPlan(ctx context.Context, c *client.Client, wanted []declared) (*plan, error) {
	if err := c.CheckResourceFormat(ctx); err != nil {
		return nil, err
	}
	ctx = client.ReadAtLeast(ctx, c.Revision())
	p, hasExtension := &plan{}, map[string]bool{}
	for _, w := range wanted {
		if kind := strings.ToLower(w.Kind); !hasExtension[kind] {
			if err := p.addExtension(ctx, c, w); err != nil {
				return nil, err
			}
			hasExtension[kind] = true
		}
		if err := p.addResource(ctx, c, w); err != nil {
			return nil, err
		}
	}
	p.revision = c.Revision()
	return p, nil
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

func (p *plan) addResource(ctx context.Context, c *client.Client, w declared) error {
	name := w.Annotations.Name
	found, err := c.Objects().Get(ctx, &holdfast.GetRequest{Kind: holdfast.Kind_KIND_RESOURCE, ResourceKind: w.Kind, Name: name})
	if err != nil && !errkind.Is(err, errkind.NotFound) {
		return err
	}
	stored := found.GetObject().GetResource()
	p.require(&holdfast.Precondition{Kind: holdfast.Kind_KIND_RESOURCE, ResourceKind: w.Kind, Name: name}, stored.GetMeta().Version.Index)
	if after := merged(stored, w.Resource); !after.Equal(stored) {
		p.steps = append(p.steps, step{source: w, before: stored, after: after})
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
func merged(stored, wanted *api.Resource) *api.Resource {
	if stored == nil {
		return wanted.Copy()
	}
	r := *stored
	r.Annotations.Labels, r.TTL = wanted.Annotations.Labels, wanted.TTL
	if !jsonvalue.Same(stored.Payload, wanted.Payload) {
		r.Payload = wanted.Payload
	}
	if wanted.Status != nil && !jsonvalue.Same(stored.Status, wanted.Status) {
		r.Status = wanted.Status
	}
	return &r
}

func (s step) operation() *holdfast.Operation {
	o := &holdfast.Object{}
	o.SetValue(s.after)
	if s.before == nil {
		return &holdfast.Operation{Op: &holdfast.Operation_Create{Create: o}}
	}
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
