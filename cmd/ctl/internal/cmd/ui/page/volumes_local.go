package page

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/errkind"
	"holdfast/internal/model/kinds"
)

// localRow is the copy of a local volume on one node.
type localRow struct {
	ID, Name  string
	Node      link
	NodeState *state // nil while the node is ready
	Copy      state
	Users     some[link]
}

// readLocalVolumes returns the records of the local volumes whose names begin with a text. It asks no engine.
func readLocalVolumes(ctx context.Context, q *request, selector holdfast.Selector, text string) ([]*api.LocalVolume, error) {
	all, err := command.FindAs[*api.LocalVolume](ctx, q.client, kinds.LocalVolume(), selector)
	if errkind.Is(err, errkind.Invalid) || errkind.Is(err, errkind.NotAllowed) { // an older manager, or a limited certificate
		return nil, nil
	}

	all = slices.DeleteFunc(all, func(v *api.LocalVolume) bool {
		return !strings.HasPrefix(strings.ToLower(v.Annotations.Name), strings.ToLower(text))
	})
	slices.SortFunc(all, func(a, b *api.LocalVolume) int {
		return cmp.Or(cmp.Compare(a.Annotations.Name, b.Annotations.Name), cmp.Compare(kinds.NodeOfCopy(a), kinds.NodeOfCopy(b)))
	})
	return all, err
}

func localRows(all []*api.LocalVolume, services []*api.Service, nodes map[string]*api.Node) some[localRow] {
	exists := map[string]bool{}
	for _, s := range services {
		exists[s.Spec.Annotations.Name] = true
	}
	levels := map[string]level{"current": good, "incomplete": warn}

	shown := first(all, maxObjects)
	rows := some[localRow]{All: shown.All, More: shown.More}
	for _, v := range shown.First {
		word := kinds.StateOfCopy(v)
		row := localRow{
			ID: v.ID, Name: v.Annotations.Name, Copy: state{cmp.Or(levels[word], idle), word}, Users: first(writersOf(v, exists), maxNames),
			Node: link{Text: kinds.NodeOfCopy(v)}, NodeState: &state{idle, "removed"},
		}
		if n := nodes[v.NodeID]; n != nil {
			row.Node, row.NodeState = link{nodeName(n), address("node", "id", n.ID)}, new(nodeState(n))
		}
		if row.NodeState.Level == good {
			row.NodeState = nil
		}
		rows.First = append(rows.First, row)
	}
	return rows
}

// writersOf returns the slots that have written to a copy. The record outlasts their services.
func writersOf(v *api.LocalVolume, exists map[string]bool) (all []link) {
	for _, w := range v.Writers {
		user := link{kinds.WriterName(w), address("service", "name", w.Service)}
		if !exists[w.Service] {
			user = link{Text: user.Text + " (removed)"}
		}
		all = append(all, user)
	}
	slices.SortFunc(all, func(a, b link) int { return cmp.Compare(a.Text, b.Text) })
	return all
}
