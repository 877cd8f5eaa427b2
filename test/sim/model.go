package sim

import (
	"fmt"
	"math"

	"github.com/anishathalye/porcupine"
)

// callSeen is an operation as a client saw it, the input of the linearizability model.
type callSeen struct {
	op      Op
	out     outcome
	version uint64 // revision of the write
	seen    []Seen // objects that it read, or that its error describes
	request string // request ID, if the outcome is unknown
}

// outcome is what a client knows about the result of an operation.
type outcome int

const (
	done    outcome = iota
	unknown         // it may have been done at any time after it began
	exists          // the error says that the object exists
	missing         // … that it does not exist
	stale           // … that it has another version, given in seen
	refused         // … that it has the version and value in seen
)

// objectState is the model's state of an object.
type objectState struct {
	exists  bool
	version uint64 // revision of the last change, including a removal
	value   string
}

// matches reports whether seen shows this state.
func (s objectState) matches(seen Seen) bool {
	if !s.exists {
		return seen.Version == 0
	}
	return s.version == seen.Version && s.value == seen.Value
}

// stepKey returns the state of a key after a call, and whether the call is possible in state s.
func stepKey(s objectState, c callSeen) (objectState, bool) {
	next := objectState{true, c.version, c.op.ID}
	switch c.out {
	case exists:
		return s, s.exists
	case missing:
		return s, !s.exists
	case stale:
		return s, s.exists && s.version == c.seen[0].Version && s.version != c.op.Version
	case refused:
		return s, s.matches(c.seen[0])
	case done, unknown:
	}
	newer := c.version > s.version
	switch c.op.Verb {
	case Create:
		return next, newer && !s.exists
	case Set:
		return next, newer && s.exists
	case Swap:
		return next, newer && s.exists && s.version == c.op.Version
	case Remove:
		return objectState{version: c.version}, newer && s.exists
	default:
		return s, s.matches(c.seen[0])
	}
}

// bankState is the model's state of all accounts.
type bankState [accounts]objectState

func stepBank(s bankState, c callSeen) (bankState, bool) {
	a, b := &s[c.op.Key], &s[c.op.Other]
	switch {
	case c.out == exists:
		return s, a.exists
	case c.out == missing:
		return s, !a.exists
	case c.out == refused: // the balance is too low
		return s, a.matches(c.seen[0]) && c.seen[0].number() < c.op.Amount
	case c.op.Verb == Balances:
		for i, seen := range c.seen {
			if !s[i].matches(seen) {
				return s, false
			}
		}
		return s, true
	case c.op.Verb == Open:
		opens := !a.exists
		for i := range s {
			s[i] = objectState{true, c.version, fmt.Sprint(money)}
		}
		return s, opens
	}
	from, to := Seen{Value: a.value}.number(), Seen{Value: b.value}.number()
	fits := a.exists && c.version > a.version && c.version > b.version && from >= c.op.Amount
	*a = objectState{true, c.version, fmt.Sprint(from - c.op.Amount)}
	*b = objectState{true, c.version, fmt.Sprint(to + c.op.Amount)}
	return s, fits
}

// history has the calls that clients made, by historyKey.
type history struct {
	clock int64
	calls map[string][]porcupine.Operation
}

// bank is the historyKey of all calls to accounts.
const bank = "bank"

// tick returns a new logical time.
func (h *history) tick() int64 {
	h.clock++
	return h.clock
}

func (h *history) add(about string, client int, began int64, c callSeen) {
	op := porcupine.Operation{ClientId: client, Input: c, Call: began, Return: h.tick()}
	if c.out == unknown {
		op.Return = math.MaxInt64
	}
	h.calls[about] = append(h.calls[about], op)
}

// check returns the key whose history is not linearizable, or "". A write with an unknown outcome counts if
// made finds its revision in the log, and has no end; otherwise it was not done.
func (h *history) check(made func(callSeen) (revision uint64)) string {
	for _, about := range sortedKeys(h.calls) {
		var calls []porcupine.Operation
		for _, o := range h.calls[about] {
			if c, ok := o.Input.(callSeen); ok && c.out == unknown {
				c.version = made(c)
				if c.version == 0 {
					continue
				}
				o.Input = c
			}
			calls = append(calls, o)
		}
		m := model(objectState{}, stepKey)
		if about == bank {
			m = model(bankState{}, stepBank)
		}
		if !porcupine.CheckOperations(m, calls) {
			return about
		}
	}
	return ""
}

// describe lists the history of a key.
func (h *history) describe(about string) string {
	s := ""
	for _, o := range h.calls[about] {
		s += fmt.Sprintf("\n  client %d, %d to %d: %+v", o.ClientId, o.Call, o.Return, o.Input)
	}
	return s
}

func model[S comparable](start S, step func(S, callSeen) (S, bool)) porcupine.Model {
	return porcupine.Model{
		Init: func() any { return start },
		Step: func(st, input, _ any) (bool, any) {
			s, isState := st.(S)
			c, isCall := input.(callSeen)
			if !isState || !isCall {
				panic("sim: the history has values of another type")
			}
			next, ok := step(s, c)
			return ok, next
		},
		Equal: func(a, b any) bool { return a == b },
	}
}
