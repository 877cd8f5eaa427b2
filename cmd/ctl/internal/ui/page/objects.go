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
	Columns           []string // the titles of objectRow.Cells
	HasUsers          bool     // services can use objects of this kind
	Rows              []objectRow
	More              uint64
}

type objectRow struct {
	ID, Name string
	Cells    []string
	Updated  *types.Timestamp
	Users    some[link]
	Notes    [][]link // the lines below the name
}

// objects returns the view that lists the objects of a kind. The managers search and sort, because there can be very many resources.
func objects(k *kinds.Kind, title string, columns ...string) func(context.Context, *request) (objectsView, error) {
	return func(ctx context.Context, q *request) (objectsView, error) {
		q.Title, q.Section = title, k.Noun+"s"
		v := objectsView{Title: title, Noun: k.Noun, Text: q.form.Get("text"), Columns: columns}
		v.HasUsers = k.Number != holdfast.Kind_KIND_RESOURCE
		// With KeysOnly, the data of configs does not even reach ctl.
		r := &holdfast.ListRequest{Kind: k.Number, Sort: holdfast.Sort_SORT_NAME, Limit: maxObjects, KeysOnly: len(columns) == 0}
		prefix := v.Text
		if kind, name, ok := strings.Cut(v.Text, "/"); ok && kind != "" && k.Number == holdfast.Kind_KIND_RESOURCE {
			r.Selector.Where, prefix = kinds.OfResourceKind(kind, ""), name
		}
		if owner := q.form.Get("owner"); owner != "" && k.Number == holdfast.Kind_KIND_RESOURCE {
			v.Owner, r.Selector.Where = owner, "."+kinds.FieldOwner+"="+strconv.Quote(strings.ToLower(owner))
		}
		if prefix != "" {
			r.Selector.NamePrefixes = []string{prefix}
		}
		found, err := q.client.Objects().List(ctx, r)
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
					ID: o.GetID(), Name: command.FullName(k, o), Cells: cellsOf(o), Updated: o.GetMeta().UpdatedAt,
					Users: first(users[o.GetID()], maxNames), Notes: notesOf(o),
				})
			}
		}
		return v, err
	}
}

// notesOf says who owns a resource, and what its deletion waits for.
func notesOf(o kinds.Object) (lines [][]link) {
	r, _ := o.(*api.Resource)
	if owner := r.GetOwner(); owner != "" {
		lines = append(lines, []link{{Text: "owned by "}, {Text: owner, URL: address("resources", "text", owner)}})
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
