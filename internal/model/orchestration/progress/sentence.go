package progress

import (
	"fmt"
	"strings"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/internal/cli/display"
	"holdfast/internal/model/kinds"
)

// maxNamed is the number of tasks that a sentence names. It counts larger groups.
const maxNamed = 3

// A cause is what some tasks have in common, as the parts of a sentence such as "web.1 is pending: no suitable node."
type cause struct {
	one, several string // the predicate, in the singular and in the plural
	rest         string // what follows the predicate, with its punctuation
	outlook      outlook
}

// An outlook is a second sentence, which says what happens next.
type outlook struct{ one, several string }

// inState returns the cause of tasks about which only their state is known.
func inState(state api.TaskState) cause {
	switch word := display.Word(state); state {
	case api.TaskState_FAILED:
		return cause{one: "has failed", several: "have failed"}
	case api.TaskState_REJECTED:
		return cause{one: "was rejected", several: "were rejected"}
	case api.TaskState_SHUTDOWN:
		return cause{one: "was shut down", several: "were shut down"}
	case api.TaskState_REMOVE:
		return cause{one: "is being removed", several: "are being removed"}
	default:
		return cause{one: "is " + word, several: "are " + word}
	}
}

// did returns a cause whose predicate is the same for any number of tasks.
func did(predicate string) cause { return cause{one: predicate, several: predicate} }

// because adds the text of a manager or an engine. It may be empty.
func (c cause) because(why string) cause {
	what, isWait := strings.CutPrefix(why, "waiting ")
	switch {
	case why == "":
	case isWait:
		return c.waiting(what)
	default:
		c.rest = ": " + display.PlainExits(why)
	}
	return c
}

// waiting adds what the tasks wait for, such as "for a node".
func (c cause) waiting(what string) cause {
	c.rest = ", waiting " + what
	return c
}

// then adds an outlook.
func (c cause) then(one, several string) cause {
	c.outlook = outlook{one, several}
	return c
}

// sentence says that some tasks have this cause.
func (c cause) sentence(tasks []*api.Task, nodes map[string]*api.Node) string {
	predicate, outlook := c.several, c.outlook.several
	if len(tasks) == 1 {
		predicate, outlook = c.one, c.outlook.one
	}

	// A stored time is more exact than any outlook.
	if at := nextStart(tasks); at != nil {
		outlook = "The first starts again at " + display.Time(at)
		if len(tasks) == 1 {
			outlook = "It starts again at " + display.Time(at)
		}
	}

	text := display.WithPeriod(namesOf(tasks, nodes) + " " + predicate + c.rest)
	if outlook == "" {
		return text
	}
	return text + " " + display.WithPeriod(outlook)
}

// namesOf returns the subject of a sentence: the names of some tasks, or their number.
func namesOf(tasks []*api.Task, nodes map[string]*api.Node) string {
	var names []string
	for _, t := range tasks {
		name := kinds.SlotName(t, nodes[t.NodeID])
		if name == "" || len(tasks) > maxNamed {
			return display.Count(len(tasks), "task")
		}
		names = append(names, name)
	}
	return display.And(names)
}

// nextStart returns when the first restart delay of some tasks is over, or nil if that is not stored.
func nextStart(tasks []*api.Task) (first *types.Timestamp) {
	for _, t := range tasks {
		at := t.SlotState.GetNextStart()
		if at == nil || !isDelayed(t) {
			continue
		}
		if first == nil || at.Compare(first) < 0 {
			first = at
		}
	}
	return first
}

// InState returns a sentence such as "2 tasks are pending" or "1 task has failed".
func InState[N int | uint64](n N, state api.TaskState) string {
	c := inState(state)
	return subject(n, c.one, c.several)
}

// subject returns a number of tasks, followed by the form of a verb that agrees with it.
func subject[N int | uint64](n N, singular, plural string) string {
	if n == 1 {
		return "1 task " + singular
	}
	return fmt.Sprintf("%d tasks %s", n, plural)
}
