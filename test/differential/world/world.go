// Package world plays a scenario against the managers of a cluster, with simulated engines, and records what a user could observe:
//
//	result := world.Play(steps, managers) // inside synctest.Test
//
// It imports neither Holdfast's API nor SwarmKit's, so both sides of the differential test run this same code.
//
// Time passes in ticks of one second. In each tick the user acts, and then each engine reads its tasks and reports once. The short pauses
// in which managers gather changes fit between two ticks, so they do not show up as differences. For the same reason, an old task
// that waits until its successor is prepared hears of that in the same tick.
package world

import (
	"fmt"
	"slices"
	"time"
)

// Managers is one side of the comparison.
type Managers interface {
	// Do performs a step that the managers take part in. Its name is that of a service or a node, never an alias.
	Do(s Step) error
	// Connect begins a session of the engine that joined with a step. Restarted means that it remembers no earlier session.
	Connect(join Step, restarted bool)
	// Disconnect ends a session without telling the managers.
	Disconnect(node string)
	// Assignments sends a heartbeat and returns the tasks of a node. It returns false if the node has no session.
	Assignments(node string) ([]Task, bool)
	// Report sends the state of a task.
	Report(node, task string, state State) error
	// List returns all tasks as Docker's clients see them, and the services by their names.
	List() (tasks []Task, services map[string]Service, err error)
}

// Step is one line of a script. The package differential describes the verbs.
type Step struct {
	Verb   string
	Name   string            // of a service, a node or an image
	Alias  string            // pick
	Number int               // seconds, CPUs, the history limit, or which container exits
	Code   int               // exit
	Labels map[string]string // node, label
	Image  Image             // image
	Spec   []byte            // create, update: a ServiceSpec, which has the same wire format on both sides
}

// Result is what happened in a scenario.
type Result struct {
	// Periods has an element for each step "observe", with what was seen of each service since the previous one.
	Periods []map[string]Observation
	// Outcomes has an element for each period, too.
	Outcomes []map[string]Outcome
	// Trace lists the changes of tasks and updates, for the reader of a failed test.
	Trace []string
	// Failure says why the scenario could not be played to its end.
	Failure string
}

type world struct {
	managers   Managers
	now        int
	images     map[string]Image
	engines    []*engine
	named      map[string]*engine // by name and by alias
	periods    map[string]*period // by service
	firstSeen  map[string]*period // by service and image
	began      int                // when the current period began
	traced     map[string]Task    // each task as it was last seen
	homes      map[string]string  // the node where each slot first ran
	hasStarted map[string]bool    // by image
	prepared   map[string]bool    // by slot: a held task has become ready in this tick
	result     Result
}

// Play runs the steps of a scenario. It sleeps, so call it in a synctest bubble.
func Play(steps []Step, m Managers) Result {
	w := &world{managers: m, images: map[string]Image{}, named: map[string]*engine{}, homes: map[string]string{}}
	w.periods, w.firstSeen, w.traced = map[string]*period{}, map[string]*period{}, map[string]Task{}
	w.hasStarted, w.prepared = map[string]bool{}, map[string]bool{}
	for _, s := range steps {
		if err := w.step(s); err != nil {
			w.result.Failure = fmt.Sprintf("%s %s at %d s: %v", s.Verb, s.Name, w.now, err)
			break
		}
		time.Sleep(time.Microsecond) // the managers react to one step before they see the next
	}
	return w.result
}

func (w *world) tracef(format string, args ...any) {
	w.result.Trace = append(w.result.Trace, fmt.Sprintf("%4d ", w.now)+fmt.Sprintf(format, args...))
}

func (w *world) step(s Step) error {
	w.tracef("> %s %s", s.Verb, s.Name)
	switch s.Verb {
	case "wait", "observe":
		return w.pass(s)
	case "image":
		w.images[s.Name] = s.Image
		return nil
	case "pick":
		return w.pick(s)
	case "exit":
		return w.exit(s)
	case "node":
		e := &engine{world: w, join: s, restarted: true}
		w.engines, w.named[s.Name] = append(w.engines, e), e
	case "create":
		if w.periods[s.Name] == nil {
			w.periods[s.Name] = newPeriod(0, NoUpdate)
		}
	case "cut", "heal", "stop", "kill", "start", "drain", "pause", "activate", "label", "remove-node":
		return w.nodeStep(s)
	}
	if s.Spec != nil {
		return w.command(s)
	}
	return w.managers.Do(s)
}

func (w *world) nodeStep(s Step) error {
	e := w.named[s.Name]
	if e == nil {
		return fmt.Errorf("no node is called %s", s.Name)
	}
	switch s.Verb {
	case "cut":
		e.leave()
	case "stop":
		e.halt(Complete)
	case "kill":
		e.halt(Failed)
	case "heal", "start":
		e.away, e.off = false, false
	default:
		s.Name = e.join.Name
		return w.managers.Do(s)
	}
	return nil
}

// pick gives an alias to the node with the most containers of a service. The schedulers break ties differently, so a script cannot know
// that node's name.
func (w *world) pick(s Step) error {
	count := map[string]int{}
	best := ""
	for _, c := range w.containers(s.Name) {
		count[c.Node]++
		if count[c.Node] > count[best] {
			best = c.Node
		}
	}
	if best == "" {
		return fmt.Errorf("no container of %s runs", s.Name)
	}
	w.named[s.Alias] = w.named[best]
	return nil
}

// exit ends the nth running container of a service, in the order of the slots.
func (w *world) exit(s Step) error {
	all := w.containers(s.Name)
	if s.Number < 1 || s.Number > len(all) {
		return fmt.Errorf("container %d must exit, but %d run", s.Number, len(all))
	}
	c := all[s.Number-1]
	c.image.Run, c.image.Exit = w.now-c.startedAt, s.Code
	return nil
}

// containers returns the containers of a service that have a process, in the order of their slots.
func (w *world) containers(service string) (all []*container) {
	for _, e := range w.engines {
		for _, c := range e.containers {
			if c.Service == service && c.alive {
				all = append(all, c)
			}
		}
	}
	slices.SortStableFunc(all, func(a, b *container) int { return a.compare(b.Task) })
	return all
}

func (w *world) pass(s Step) error {
	for i := range s.Number {
		time.Sleep(300 * time.Millisecond)
		for _, e := range w.engines {
			if err := e.tick(); err != nil {
				return err
			}
		}
		time.Sleep(300 * time.Millisecond)
		for _, e := range w.engines {
			if err := e.makeWay(); err != nil {
				return err
			}
		}
		clear(w.prepared)
		// A tick is slightly longer than a second. Otherwise a timer of whole seconds would race with a later tick.
		time.Sleep(400*time.Millisecond + 10*time.Microsecond)
		tasks, services, err := w.managers.List()
		if err != nil {
			return err
		}
		w.sample(tasks, services)
		w.now++
		if s.Verb == "observe" && i == s.Number-1 {
			w.endPeriod(tasks, services)
		}
	}
	return nil
}
