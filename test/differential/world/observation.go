package world

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Aspect is something that users can observe of a service in a period.
type Aspect string

// The aspects. Times are seconds since the beginning of the period.
const (
	Created    Aspect = "created"    // the number of new tasks
	Renewed    Aspect = "renewed"    // the number of slots that got a task with an image that no earlier period has seen
	Starts     Aspect = "starts"     // the number of containers that started, for each slot that had any
	StartedAt  Aspect = "started-at" // when containers started
	EndedAt    Aspect = "ended-at"   // when containers ended
	Copies     Aspect = "copies"     // the most containers that one slot had at once, on all engines
	Available  Aspect = "available"  // the fewest slots that had a healthy container at once
	Containers Aspect = "containers" // at the end: the images of the running containers
	Spread     Aspect = "spread"     // at the end: the number of running containers, for each node that has any
	Strayed    Aspect = "strayed"    // at the end: the number of containers that are not on the node where their slot first ran
	Tasks      Aspect = "tasks"      // at the end: desired/actual state of the tasks that are wanted or have not ended
	History    Aspect = "history"    // at the end: desired/actual state of the other tasks
	Update     Aspect = "update"     // at the end: the state of the update
	UpdatedAt  Aspect = "updated-at" // when the update came to rest in that state
)

// NoUpdate is the Update of a service without an update status.
const NoUpdate = "none"

// Observation has a list for each aspect, separated by commas. The lists are sorted and name no slot or node, so two runs that differ
// only in their choice among equal slots or nodes have equal observations.
type Observation map[Aspect]string

// period gathers an Observation.
type period struct {
	created, copies, available    int
	starts                        map[string]int
	renewed                       map[string]bool // by slot
	startedAt, endedAt, updatedAt []int
	update                        string

	outcome Outcome
	command *Command // the last one, or nil
}

func newPeriod(available int, update string) *period {
	return &period{starts: map[string]int{}, renewed: map[string]bool{}, available: available, update: update}
}

// see counts a stored task if it is new, and traces its changes.
func (w *world) see(t Task) {
	before, known := w.traced[t.ID]
	if !known {
		w.periods[t.Service].created++
		image := t.Service + " " + t.Image
		w.firstSeen[image] = cmp.Or(w.firstSeen[image], w.periods[t.Service])
		if w.firstSeen[image] == w.periods[t.Service] {
			w.periods[t.Service].renewed[t.slot()] = true
		}
	}
	if t != before {
		w.traced[t.ID] = t
		w.tracef("%s %s on %s: %s/%s", t.name(), t.Image, cmp.Or(t.Node, "no node"), t.Desired, t.State)
	}
}

// sample looks at the cluster after a tick.
func (w *world) sample(tasks []Task, services map[string]Service) {
	for _, t := range tasks {
		w.see(t)
	}
	for service, p := range w.periods {
		copies, available := w.count(service)
		p.copies, p.available = max(p.copies, copies), min(p.available, available)
		w.measure(service, &p.outcome)
		if p.command != nil {
			p.command.Poll(services[service], w.now+1)
		}
		if update := cmp.Or(strings.ToLower(services[service].Update), NoUpdate); update != p.update {
			p.update, p.updatedAt = update, nil
			if strings.HasSuffix(update, "completed") || strings.HasSuffix(update, "paused") {
				p.updatedAt = []int{w.now - w.began}
			}
			w.tracef("%s: update %s", service, update)
		}
	}
}

// count returns the most containers in one slot of a service, and the number of slots with a healthy one.
func (w *world) count(service string) (copies, available int) {
	slots, healthy := map[string]int{}, map[string]bool{}
	for _, c := range w.containers(service) {
		slots[c.slot()]++
		copies = max(copies, slots[c.slot()])
		if c.State == Running && !c.stopping && c.startedAt < w.now { // so a stop and a start in one tick leave a gap
			healthy[c.slot()] = true
		}
	}
	return copies, len(healthy)
}

func (w *world) endPeriod(tasks []Task, services map[string]Service) {
	all, outcomes := map[string]Observation{}, map[string]Outcome{}
	for service, p := range w.periods {
		var images, current, history []string
		nodes, strayed := map[string]int{}, 0
		for _, c := range w.containers(service) {
			images = append(images, c.Image)
			nodes[c.Node]++
			if w.homes[c.name()] != c.Node {
				strayed++
			}
		}
		for _, t := range tasks {
			switch states := t.Desired.String() + "/" + t.State.String(); {
			case t.Service != service:
			case t.Desired <= Complete || t.State > Pending && t.State <= Running:
				current = append(current, states)
			default:
				history = append(history, states)
			}
		}
		all[service] = Observation{
			Created: list(p.created), Renewed: list(len(p.renewed)), Starts: list(slices.Collect(maps.Values(p.starts))...),
			StartedAt: list(p.startedAt...), EndedAt: list(p.endedAt...), Copies: list(p.copies), Available: list(p.available),
			Containers: list(images...), Spread: list(slices.Collect(maps.Values(nodes))...), Strayed: list(strayed),
			Tasks: list(current...), History: list(history...), Update: p.update, UpdatedAt: list(p.updatedAt...),
		}
		outcomes[service] = w.conclude(service, p, services[service])
		_, available := w.count(service)
		w.periods[service] = newPeriod(available, p.update)
	}
	w.result.Outcomes = append(w.result.Outcomes, outcomes)
	w.result.Periods, w.began = append(w.result.Periods, all), w.now
}

func list[T cmp.Ordered](values ...T) string {
	slices.Sort(values)
	words := make([]string, len(values))
	for i, v := range values {
		words[i] = fmt.Sprint(v)
	}
	return strings.Join(words, ",")
}
