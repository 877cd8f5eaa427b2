package typed

import (
	"context"

	"holdfast/api"
	"holdfast/client"
)

// A call of a Handler can take long, and meanwhile its item can be deleted, and another one be created with its name. The call writes by
// name, so it would mark the new item as ready, and give it the children of the old one.

// subject is the item that a call of a Handler is about.
type subject struct {
	c     *client.Client // a table of another client may be in another cluster
	fence fence
}

type subjectKey struct{}

// withSubject returns a context whose writes to an item, and to its children, fail once that item is gone.
func withSubject(ctx context.Context, c *client.Client, r *api.Resource) context.Context {
	return context.WithValue(ctx, subjectKey{}, subject{c, fence{id: r.ID, item: keyFor(r), isSubject: true}})
}

// guarded returns the context for a write that involves some resources, which may be nil. It has a fence if one of them has the name of the
// subject, or names that as its owner. Other writes need none, so a call can go on after it has deleted its item.
func guarded(ctx context.Context, c *client.Client, involved ...*api.Resource) context.Context {
	s, _ := ctx.Value(subjectKey{}).(subject)
	for _, r := range involved {
		if s.c == c && r != nil && (keyFor(r) == s.fence.item || ownerOf(r) == s.fence.item) {
			return withFences(ctx, s.fence)
		}
	}
	return ctx
}

// refuseNamesake fails if a stored resource, which may be nil, has taken the name of the subject. The fence would let a function see it.
func refuseNamesake(ctx context.Context, c *client.Client, stored *api.Resource) error {
	s, _ := ctx.Value(subjectKey{}).(subject)
	if s.c == c && stored.GetID() != "" && keyFor(stored) == s.fence.item && stored.ID != s.fence.id {
		return s.fence.refusal()
	}
	return nil
}
