package world

import "strings"

// Service is a service as Docker's clients see it.
type Service struct {
	Update       string // the state of its update, or ""
	IsReplicated bool
	Replicas     int
	Monitor      int    // the monitor period of updates; scripts count it in seconds
	UpToDate     []Task // what a list with the filter _up-to-date returns
}

// Exit is how a command has ended.
type Exit string

// The ways in which a command ends.
const (
	Waiting    Exit = "is still waiting"
	Succeeded  Exit = "exits with 0"
	RolledBack Exit = "exits with 0 after a rollback that it did not ask for"
	Errored    Exit = "exits with 1"
)

// Command is a docker service create, update or rollback of a replicated service, which waits as the docker CLI does. The script does not
// wait for it, and abandons it at the next command for its service.
type Command struct {
	Verb string
	Exit Exit

	hasConverged bool
	convergedAt  int
}

// Poll is one round of the CLI's progress loop. now has the unit of the monitor period.
func (c *Command) Poll(s Service, now int) {
	if c.Exit != Waiting {
		return
	}
	switch update := strings.ToLower(s.Update); {
	case strings.HasSuffix(update, "paused"):
		c.Exit = Errored
	case update == "completed" && !c.hasConverged: // the CLI does not look at the tasks then
		c.Exit = Succeeded
	case c.hasConverged && now-c.convergedAt >= s.Monitor:
		c.Exit = Succeeded
		if strings.HasPrefix(update, "rollback") && c.Verb != "rollback" {
			c.Exit = RolledBack
		}
	case runningSlots(s.UpToDate) != s.Replicas:
		c.hasConverged = false
	case !c.hasConverged:
		c.hasConverged, c.convergedAt = true, now
	}
}

// runningSlots counts as the CLI does. In each slot, it looks at the task with the lowest desired state, and then the lowest actual state.
func runningSlots(tasks []Task) (n int) {
	bySlot := map[uint64]Task{}
	for _, t := range tasks {
		other, isTaken := bySlot[t.Number]
		if !isTaken || t.Desired < other.Desired || t.Desired == other.Desired && t.State < other.State {
			bySlot[t.Number] = t
		}
	}
	for _, t := range bySlot {
		if t.Desired <= Running && t.State == Running {
			n++
		}
	}
	return n
}

// command changes a service, and begins to wait. The CLI asks for the first time before the managers have reacted.
func (w *world) command(s Step) error {
	c := &Command{Verb: s.Verb, Exit: Waiting}
	switch err := w.managers.Do(s); {
	case err == nil:
	case strings.Contains(err.Error(), "does not have a previous spec"): // a script cannot know whether its update was rolled back
		c.Exit = Errored
	default:
		return err
	}
	_, services, err := w.managers.List()
	if p := w.periods[s.Name]; services[s.Name].IsReplicated {
		p.outcome.Commands, p.command = append(p.outcome.Commands, c), c
		c.Poll(services[s.Name], w.now)
	}
	return err
}
