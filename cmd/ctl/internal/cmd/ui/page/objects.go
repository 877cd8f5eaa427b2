package page

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/internal/model/kinds"
)

// What a list of networks, secrets, configs or resources shows at most.
const (
	maxObjects     = 500
	maxValueLength = 200 // characters of a resource's value
)

type objectsView struct {
	Title, Noun, Text string
	Owner             string   // only its children are listed
	Deleting          bool     // only the resources that are being deleted are listed
	Columns           []string // the titles of objectRow.Cells
	HasUsers          bool     // services can use objects of this kind
	Rows              []objectRow
	More              uint64
}

type objectRow struct {
	ID      string
	Name    link
	Cells   []string
	Updated *types.Timestamp
	Users   some[link]
	Notes   [][]link // the lines below the name
}

// objects returns the view that lists the objects of a kind. The managers search and sort, because there can be very many resources.
func objects(k *kinds.Kind, title string, columns ...string) func(context.Context, *request) (objectsView, error) {
	return func(ctx context.Context, q *request) (objectsView, error) {
		q.Title, q.Section = title, k.Noun+"s"
		v := objectsView{Title: title, Noun: k.Noun, Text: q.form.Get("text"), Columns: columns}
		v.HasUsers = k.Number != holdfast.Kind_KIND_RESOURCE
		// With KeysOnly, the data of configs does not even reach ctl.
		r := &holdfast.ListRequest{Kind: k.Number, Sort: holdfast.Sort_SORT_NAME, Limit: maxObjects, KeysOnly: len(columns) == 0}
		if k.Number == holdfast.Kind_KIND_RESOURCE {
			v.Owner, v.Deleting = q.form.Get("owner"), q.form.Get("deleting") != ""
			r.Selector.Where = v.where()
		}
		found, err := search(ctx, q, *r, v.Text)
		if err != nil {
			return v, err
		}
		v.More = found.Remaining
		var users map[string][]link
		if v.HasUsers && len(found.Objects) > 0 {
			users, err = readUsers(ctx, q, k, found.Objects)
		}
		for _, wrapped := range found.Objects {
			if o := wrapped.Value(); o != nil {
				v.Rows = append(v.Rows, objectRow{
					ID: o.GetID(), Name: nameOf(k, o), Cells: cellsOf(o), Updated: o.GetMeta().UpdatedAt,
					Users: first(users[o.GetID()], maxNames), Notes: notesOf(o),
				})
			}
		}
		return v, err
	}
}

// where returns the selector for the filters of a list of resources.
func (v *objectsView) where() string {
	var terms []string
	if v.Owner != "" {
		terms = append(terms, "."+kinds.FieldOwner+"="+strconv.Quote(strings.ToLower(v.Owner)))
	}
	if v.Deleting {
		terms = append(terms, beingDeleted)
	}
	return strings.Join(terms, ",")
}

// search lists the objects whose names begin with a text. For resources, what precedes a slash can be a kind, or a part of the name.
func search(ctx context.Context, q *request, r holdfast.ListRequest, text string) (*holdfast.ListResponse, error) {
	list := func(where, prefix string) (*holdfast.ListResponse, error) {
		r.Selector = holdfast.Selector{Where: where}
		if prefix != "" {
			r.Selector.NamePrefixes = []string{prefix}
		}
		return q.client.Objects().List(ctx, &r)
	}

	where := r.Selector.Where
	byName, err := list(where, text)
	kind, name, hasSlash := strings.Cut(text, "/")
	if err != nil || !hasSlash || kind == "" || r.Kind != holdfast.Kind_KIND_RESOURCE {
		return byName, err
	}

	found, err := list(kinds.OfResourceKind(kind, where), name)
	if err != nil {
		return nil, err
	}
	for _, o := range byName.Objects {
		isSame := func(other *holdfast.Object) bool { return other.GetResource().GetID() == o.GetResource().GetID() }
		if !slices.ContainsFunc(found.Objects, isSame) {
			found.Objects = append(found.Objects, o)
		}
	}
	found.Remaining += byName.Remaining
	return found, nil
}

// nameOf returns the name of an object in a list. Only resources have pages of their own.
func nameOf(k *kinds.Kind, o kinds.Object) link {
	if r, isResource := o.(*api.Resource); isResource {
		return resourceLink(r)
	}
	return link{Text: k.Name(o)}
}

// notesOf says who owns a resource, and what its deletion waits for.
func notesOf(o kinds.Object) (lines [][]link) {
	r, _ := o.(*api.Resource)
	if owner := r.GetOwner(); owner != "" {
		lines = append(lines, []link{{Text: "owned by "}, resourceNamed(owner)})
	}
	if !kinds.IsDeleting(r) {
		return lines
	}

	line := []link{{Text: "is being deleted" + command.AndWaitsFor(r)}}
	if slices.Contains(r.Finalizers, kinds.ChildrenFinalizer) {
		before, after, _ := strings.Cut(line[0].Text, "its children")
		line = []link{{Text: before}, {Text: "its children", URL: address("resources", "owner", kinds.OwnerKey(r))}, {Text: after}}
	}
	return append(lines, line)
}

// cellsOf returns the cells that only the lists of networks and of resources have.
func cellsOf(o kinds.Object) []string {
	switch o := o.(type) {
	case *api.Network:
		var subnets []string
		for _, c := range o.IPAM.GetConfigs() {
			subnets = append(subnets, c.GetSubnet())
		}
		return []string{cmp.Or(o.DriverState.GetName(), o.Spec.DriverConfig.GetName()), strings.Join(subnets, ", ")}
	case *api.Resource:
		return []string{excerpt(command.ValueText(o.Payload), maxValueLength), excerpt(command.ValueText(o.Status), maxValueLength)}
	}
	return nil
}
