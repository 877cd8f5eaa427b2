package client

import (
	"context"
	"slices"
	"strings"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/model/errcode"
	"holdfast/internal/model/id"
	"holdfast/internal/model/kinds"
)

// maxListed is the number of candidates that an error about an ambiguous name lists.
const maxListed = 10

// Resolve returns the object with a full ID, else the one with a name, else the only one whose ID begins with arg. A hostname stands for the
// Docker Engine if a manager on the same machine has it, too: managers have commands of their own.
//
// The name of a resource is NAME or KIND/NAME, which is split at the first slash.
func (c *Client) Resolve(ctx context.Context, kind holdfast.Kind, arg string) (*holdfast.Object, error) {
	noun := strings.ToLower(strings.TrimPrefix(kind.String(), "KIND_"))
	byID := holdfast.Selector{IDPrefixes: []string{arg}}
	resourceKind, name := kinds.SplitName(kind, arg)
	steps := []holdfast.Selector{{Names: []string{name}}}
	switch {
	case resourceKind != "":
		steps[0].Where = kinds.OfResourceKind(resourceKind, "")
	case id.Valid(arg):
		steps = []holdfast.Selector{byID, steps[0]}
	case id.ValidPrefix(arg):
		steps = append(steps, byID)
	case arg == "":
		return nil, errkind.Field(noun, "is empty")
	}
	for _, s := range steps {
		var found []*holdfast.Object
		for o, err := range c.List(ctx, kind, s) {
			if err != nil {
				return nil, err
			}
			found = append(found, o)
			if len(found) > maxListed {
				break
			}
		}
		if engines := slices.DeleteFunc(slices.Clone(found), isManager); len(s.Names) > 0 && len(engines) == 1 {
			found = engines
		}
		if present := slices.DeleteFunc(slices.Clone(found), isFormer); len(s.Names) > 0 && len(present) == 1 {
			found = present
		}
		switch len(found) {
		case 0:
		case 1:
			return found[0], nil
		default:
			return nil, ambiguous(found, name).On(noun, arg)
		}
	}
	return nil, errcode.NotFound.New().On(noun, arg)
}

// ResolveToRemove is Resolve for a removal. A hostname stands for what is left of a former manager, if there is one: nobody who removes
// that means the engine on the same machine.
func (c *Client) ResolveToRemove(ctx context.Context, kind holdfast.Kind, arg string) (*holdfast.Object, error) {
	if kind != holdfast.Kind_KIND_NODE || arg == "" || id.Valid(arg) {
		return c.Resolve(ctx, kind, arg)
	}
	nodes, err := Collect(c.List(ctx, kind, holdfast.Selector{Names: []string{arg}}))
	if err != nil {
		return nil, err
	}
	members, err := c.Cluster().Members(ctx, &holdfast.MembersRequest{})
	if err != nil {
		return nil, err
	}
	for _, o := range nodes { // the leader changes the node only a moment after the membership
		if isManager(o) && !slices.ContainsFunc(members.Members, func(m *holdfast.Member) bool { return m.NodeID == objectID(o) }) {
			return o, nil
		}
	}
	return c.Resolve(ctx, kind, arg)
}

// isManager reports whether an object is the node of a manager, or of a former one.
func isManager(o *holdfast.Object) bool { return o.GetNode().GetManagerStatus() != nil || isFormer(o) }

func isFormer(o *holdfast.Object) bool { return kinds.IsFormerManager(o.GetNode()) }

// ambiguous returns the error for a name or a prefix that matches several objects.
func ambiguous(found []*holdfast.Object, given string) *errkind.Error {
	kind := found[0].GetResource().GetKind()
	ofSeveralKinds := slices.ContainsFunc(found, func(o *holdfast.Object) bool { return !strings.EqualFold(o.GetResource().GetKind(), kind) })
	hint := "use the full ID, or a longer prefix"
	var candidates []string
	for _, o := range found[:min(len(found), maxListed)] {
		candidate := describeCandidate(o, given)
		if r := o.GetResource(); ofSeveralKinds {
			candidate, hint = kinds.QualifiedName(r.Kind, r.Annotations.Name), "use KIND/NAME, or the full ID"
		}
		candidates = append(candidates, candidate)
	}
	list := strings.Join(candidates, ", ")
	if len(found) > maxListed {
		list += " and more"
	}
	return errkind.New(errkind.Invalid, "is ambiguous: %s", list).WithHint("%s", hint)
}

// describeCandidate returns the ID of an object, with its name if the user has not given that name.
func describeCandidate(o *holdfast.Object, given string) string {
	k := kinds.Of(kinds.All(), kindOf(o))
	if k == nil {
		return objectID(o)
	}

	name := strings.TrimSuffix(k.Name(o.Value()), "."+objectID(o)) // the name of a task ends with its ID
	if name == "" || strings.EqualFold(name, given) {
		return objectID(o)
	}
	return objectID(o) + " (" + name + ")"
}
