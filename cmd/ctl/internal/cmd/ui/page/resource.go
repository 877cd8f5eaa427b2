package page

import (
	"bytes"
	"context"
	"encoding/json"
	"strings"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/cmd/ctl/internal/cmd/resource"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/deploy/glance"
	"holdfast/internal/model/kinds"
)

type resourceView struct {
	ID, Name      string
	Version       uint64
	Created       *types.Timestamp
	Owner         link
	Labels        []string
	Value, Status []string // their lines
	State         state    // of its deletion
	Deletion      string
	Finalizers    []finalizer
	Tree          []branch // empty if it owns nothing
	Children      string   // the address of their list, if the tree lacks some
	Versions      []entry
	MoreVersions  bool
}

type finalizer struct{ Name, Release string }

type branch struct {
	Lines, Deletion string
	Resource        link
}

func resourceLink(r *api.Resource) link { return resourceNamed(command.FullName(kinds.Resource(), r)) }

func resourceNamed(name string) link { return link{name, address("resource", "name", name)} }

func resourceDetails(ctx context.Context, q *request) (v resourceView, _ error) {
	q.Section = "resources"
	r, err := resolve[*api.Resource](ctx, q, kinds.Resource(), "name")
	if err != nil {
		return v, err
	}

	v = resourceView{
		ID: r.ID, Name: resourceLink(r).Text, Version: r.Meta.Generation, Created: r.Meta.CreatedAt, Owner: resourceNamed(r.Owner),
		Labels: glance.Labels(r.Annotations.Labels), Value: valueLines(r.Payload), Status: valueLines(r.Status),
		State: deletionState(r, q.At), Deletion: resource.Deletion(r, q.At),
	}
	q.Title = v.Name
	for _, name := range r.Finalizers {
		v.Finalizers = append(v.Finalizers, finalizer{name, releaseCommand(r, name)})
	}

	if err := v.readTree(ctx, q, r); err != nil {
		return v, err
	}
	return v, v.readVersions(ctx, q)
}

// valueLines returns a value or a status as indented JSON, or else what lists say about it.
func valueLines(a *types.Any) []string {
	if a == nil {
		return nil
	}
	text := command.ValueText(a)

	// Indentation grows with the square of the depth, so a deep value stays on one line.
	const maxGrowth = 20
	var indented bytes.Buffer
	if json.Indent(&indented, []byte(text), "", "  ") == nil && indented.Len() < maxGrowth*len(text) {
		text = indented.String()
	}
	return strings.Split(text, "\n")
}

func (v *resourceView) readTree(ctx context.Context, q *request, root *api.Resource) error {
	all, isCut, err := resource.Tree(ctx, q.client, root, maxObjects)
	if err != nil || len(all) == 1 {
		return err
	}

	for _, b := range all {
		v.Tree = append(v.Tree, branch{b.Lines, resource.Deletion(b.Resource, q.At), resourceLink(b.Resource)})
	}
	v.Tree[0].Resource.URL = ""
	if isCut {
		v.Children = address("resources", "owner", kinds.OwnerKey(root))
	}
	return nil
}

func (v *resourceView) readVersions(ctx context.Context, q *request) error {
	history, err := q.client.Objects().History(ctx, &holdfast.HistoryRequest{
		Kind: holdfast.Kind_KIND_RESOURCE, ID: v.ID, Timeline: &holdfast.Timeline{}, Fields: true, Limit: shownVersions,
	})
	for _, one := range history.GetVersions() {
		e := entryOf(one)
		e.Present = one.Number == v.Version
		if !e.Present {
			e.Compare = compareAddress(kinds.Resource(), v.ID, one.Number, v.Version)
		}
		v.Versions = append(v.Versions, e)
	}
	v.MoreVersions = history.GetContinue() != ""
	return err
}
