package page

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/model/kinds"
)

// The overview lists so many of each. The other views have the rest.
const (
	maxProblems = 20
	maxServices = 40
	maxStacks   = 12
	maxNames    = 10
)

// problem is something that is wrong now.
type problem struct {
	State   state
	Subject link
	Why     []string

	LastError *lastError
	suspect   *api.Task // whose log may have that
}

func problemOf(s state, subject link, why ...string) problem {
	return problem{State: s, Subject: subject, Why: why}
}

type overviewView struct {
	Problems            some[problem]
	UnderWay            some[*serviceRow]
	Draining            some[problem] // the drains that are not stuck
	Deleting            some[problem] // the deletions that are not stuck
	Drained             some[link]
	Drifted             some[stackRow]
	Uncompared          int // the number of stacks whose drift is not known yet
	Services            some[*serviceRow]
	Stacks              some[stackRow]
	Managers            managers
	Upkeep              []upkeepRow
	Tasks, Nodes, Ready int
}

// some is the beginning of a list.
type some[T any] struct {
	First     []T
	All, More int
}

func first[T any](all []T, n int) some[T] {
	n = min(n, len(all))
	return some[T]{First: all[:n], All: len(all), More: len(all) - n}
}

func overview(ctx context.Context, q *request) (v overviewView, _ error) {
	q.Title, q.Section = "Overview", "overview"
	rows, nodes, err := serviceRows(ctx, q, holdfast.Selector{})
	if err != nil {
		return v, err
	}
	stacks, err := stackRows(ctx, q, rows)
	if err != nil {
		return v, err
	}
	v.readDrift(ctx, q, stacks)
	if v.Managers, err = readManagers(ctx, q); err != nil {
		return v, err
	}
	v.Upkeep = upkeepOf(q, v.Managers.members)
	stuck, err := v.readDrains(ctx, q, nodes)
	if err != nil {
		return v, err
	}
	failing, err := volumeProblems(ctx, q)
	if err != nil {
		return v, err
	}
	undeleted, err := v.readDeletions(ctx, q)
	if err != nil {
		return v, err
	}
	problems := slices.Concat(v.Managers.problems, v.countNodes(nodes), stuck, failing, undeleted)
	var underWay []*serviceRow
	for _, row := range rows {
		v.Tasks += int(row.Running) //nolint:gosec // limited by the managers
		if row.State.IsProblem() {
			p := problemOf(row.State, link{"Service " + row.Name, address("service", "name", row.Name)}, row.glance.SteadyWhy...)
			p.suspect = row.glance.Suspect
			problems = append(problems, p)
		} else if row.State.Level == busy {
			underWay = append(underWay, row)
		}
	}
	for _, row := range v.Upkeep {
		if row.State.IsProblem() {
			problems = append(problems, problemOf(row.State, link{Text: row.What}, row.Text))
		}
	}
	slices.SortStableFunc(problems, func(a, b problem) int { return cmp.Compare(a.State.Level, b.State.Level) }) // bad, then warn
	v.Problems, v.UnderWay = first(problems, maxProblems), first(underWay, maxProblems)
	q.server.lastWords.add(ctx, q, v.Problems.First)
	v.Services, v.Stacks = first(rows, maxServices), first(stacks, maxStacks)
	return v, nil
}

// readDrift lists the stacks that have drifted. That is no problem, since a user may have changed them on purpose.
func (v *overviewView) readDrift(ctx context.Context, q *request, stacks []stackRow) {
	v.Uncompared = markDrift(ctx, q, stacks)
	drifted := slices.DeleteFunc(slices.Clone(stacks), func(row stackRow) bool { return row.Drifted.All == 0 })
	v.Drifted = first(drifted, maxStacks)
}

// readDrains lists the drained nodes and the drains that make progress, and returns a problem for each that is stuck.
func (v *overviewView) readDrains(ctx context.Context, q *request, nodes map[string]*api.Node) (stuck []problem, _ error) {
	draining, err := readDrains(ctx, q, maps.Values(nodes))
	if err != nil {
		return nil, err
	}
	var moving []problem
	var drained []link
	for _, n := range matchingNodes(slices.Collect(maps.Values(nodes)), "", draining) {
		if draining[n.ID] == nil {
			if kinds.IsWorker(n) && n.Spec.Availability == api.NodeSpec_DRAIN {
				drained = append(drained, link{nodeName(n), address("node", "id", n.ID)})
			}
			continue
		}
		p := problemOf(draining.state(n), link{"Node " + nodeName(n), address("node", "id", n.ID)}, draining.why(q, n)...)
		if p.State.IsProblem() {
			stuck = append(stuck, p)
		} else {
			moving = append(moving, p)
		}
	}
	v.Draining, v.Drained = first(moving, maxProblems), first(drained, maxNames)
	return stuck, nil
}

// countNodes counts the engines, and returns one problem for all that are down.
func (v *overviewView) countNodes(nodes map[string]*api.Node) []problem {
	var down []string
	var last *api.Node
	for _, n := range nodes {
		if !kinds.IsWorker(n) {
			continue
		}
		v.Nodes++
		if n.Status.State == api.NodeStatus_READY {
			v.Ready++
		}
		if nodeState(n).IsProblem() {
			down, last = append(down, nodeName(n)), n
		}
	}
	slices.Sort(down)
	switch len(down) {
	case 0:
		return nil
	case 1:
		why := cmp.Or(last.Status.Message, "the managers receive no heartbeats from this node")
		return []problem{problemOf(nodeState(last), link{"Node " + down[0], address("node", "id", last.ID)}, why)}
	}
	shown := first(down, maxNames)
	names := strings.Join(shown.First, ", ")
	if shown.More > 0 {
		names += fmt.Sprintf(" and %d more", shown.More)
	}
	return []problem{problemOf(nodeState(last), link{fmt.Sprintf("%d nodes", shown.All), "nodes"}, names)}
}
