package resource

import (
	"context"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/errkind"
	"holdfast/internal/model/kinds"
)

// printTree prints some resources with their descendants. The formats for programs get them in the same order, as a flat list.
func (o *lsOptions) printTree(ctx context.Context, env *command.Env, c *client.Client, selected []*api.Resource) error {
	owned := selected
	if o.isNarrowed && len(selected) > 0 {
		all, err := findDescendants(ctx, c, selected, 0)
		switch {
		case errkind.Is(err, errkind.NotAllowed):
			env.Notef("warning: descendants may be missing, because you may not list all kinds")
		case err != nil:
			return err
		default:
			owned = all
		}
	}

	rows := treeRows(selected, owned)
	if env.HumanOutput() {
		return printTable(env.Printer(), rows)
	}

	objects := make([]kinds.Object, len(rows))
	for i, r := range rows {
		objects[i] = r.Resource
	}
	return command.PrintList(ctx, env, c, kinds.Resource(), objects)
}

// Branch is a resource in a tree.
type Branch struct {
	*api.Resource
	Lines string // that lead to its owner
}

// Tree returns a resource and its descendants, as "ls --tree" orders them. isCut is true if the limit has left some out.
func Tree(ctx context.Context, c *client.Client, root *api.Resource, limit int) (all []Branch, isCut bool, _ error) {
	roots := []*api.Resource{root}
	owned, err := findDescendants(ctx, c, roots, limit+1)
	for _, r := range treeRows(roots, owned[:min(len(owned), limit)]) {
		all = append(all, Branch{r.Resource, r.branch})
	}
	return all, len(owned) > limit, err
}

// treeRows returns a row for each selected resource, and for each of their descendants among owned. Each appears once, below its owner if
// that has a row.
func treeRows(selected, owned []*api.Resource) []row {
	t := tree{children: map[string][]*api.Resource{}, isPlaced: map[string]bool{}}
	for _, r := range slices.SortedFunc(slices.Values(owned), compareNames) {
		if key := strings.ToLower(r.Owner); key != "" {
			t.children[key] = append(t.children[key], r)
		}
	}

	isDescendant := map[string]bool{}
	var mark func(*api.Resource)
	mark = func(r *api.Resource) {
		for _, child := range t.children[kinds.OwnerKey(r)] {
			if !isDescendant[child.ID] {
				isDescendant[child.ID] = true
				mark(child)
			}
		}
	}
	for _, r := range selected {
		mark(r)
	}

	for _, r := range slices.SortedFunc(slices.Values(selected), compareNames) {
		if !isDescendant[r.ID] {
			t.place(r, "", "")
		}
	}
	return t.rows
}

// tree collects the rows of a tree.
type tree struct {
	children map[string][]*api.Resource // by kinds.OwnerKey, and sorted
	isPlaced map[string]bool            // by ID
	rows     []row
}

// place adds a resource behind a branch, and its descendants behind an indent.
func (t *tree) place(r *api.Resource, branch, indent string) {
	if t.isPlaced[r.ID] {
		return
	}
	t.isPlaced[r.ID] = true
	t.rows = append(t.rows, row{Resource: r, branch: branch})

	children := t.children[kinds.OwnerKey(r)]
	for i, child := range children {
		if i < len(children)-1 {
			t.place(child, indent+"├─ ", indent+"│  ")
		} else {
			t.place(child, indent+"└─ ", indent+"   ")
		}
	}
}
