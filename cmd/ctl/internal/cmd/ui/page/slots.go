package page

import (
	"cmp"
	"slices"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/model/servicespec"
)

// maxSlots is the number of slots that are drawn. The legend counts all.
const maxSlots = 600

// picture shows the slots of a service by version and state.
type picture struct {
	Slots  some[slot]
	Legend []tally
	Small  bool // too many for words
}

// slot has the task that stands for it, after those that still run beside it.
type slot struct {
	Name  string
	Tasks []chip
}

// chip is what a picture shows of a task.
type chip struct {
	Version string
	Old     bool // its spec is not the present one
	State   state
}

type tally struct {
	chip
	Count int
}

func pictureOf(tasks []*api.Task, nodes map[string]*api.Node, states func(*api.Task) state, versions *taskVersions) (p picture) {
	const fewSlots = 40
	var slots []slot
	counts := map[chip]int{}
	for inSlot := range progress.Slots(tasks) {
		one := slot{Name: slotName(inSlot[0], nodes)}
		for _, t := range slices.Backward(inSlot) {
			c := chip{State: states(t)}
			if c.State.Level == idle {
				continue
			}
			c.Version = versions.of(t)
			c.Old = c.Version != versions.present()
			one.Tasks = append(one.Tasks, c)
			counts[c]++
		}
		if len(one.Tasks) > 0 {
			slots = append(slots, one)
		}
	}
	for c, n := range counts {
		p.Legend = append(p.Legend, tally{c, n})
	}
	slices.SortFunc(p.Legend, func(a, b tally) int {
		return cmp.Or(cmp.Compare(b.Version, a.Version), cmp.Compare(a.State.Word, b.State.Word), cmp.Compare(a.State.Level, b.State.Level))
	})
	p.Slots, p.Small = first(slots, maxSlots), len(slots) > fewSlots
	return p
}

// slotName returns the number of a task's slot or, in the global modes, its node.
func slotName(t *api.Task, nodes map[string]*api.Node) string {
	if n := nodes[t.NodeID]; t.Slot == 0 && n != nil {
		return nodeName(n)
	}
	return decimal(t.Slot)
}

// taskVersions finds the newest version of a service that asks for what a task runs. The task's own spec version does not tell: scaling
// makes a version without new tasks, and a rollback reuses an old spec version.
type taskVersions struct {
	service *api.Service
	history []*holdfast.Version // the newest first
	known   map[uint64]string   // by the spec version of a task
}

func (v *taskVersions) present() string { return "v" + decimal(v.service.Meta.Generation) }

func (v *taskVersions) of(t *api.Task) string {
	if task.UpToDate(v.service, t) || !task.Assigned(t) && servicespec.SameTasks(&v.service.Spec.Task, &t.Spec) {
		return v.present()
	}
	key := t.SpecVersion.GetIndex()
	if name, ok := v.known[key]; ok && key != 0 {
		return name
	}
	v.known[key] = "earlier"
	for _, earlier := range v.history {
		if earlier.Number < v.service.Meta.Generation && servicespec.SameTasks(&earlier.Object.GetService().Spec.Task, &t.Spec) {
			v.known[key] = "v" + decimal(earlier.Number)
			break
		}
	}
	return v.known[key]
}
