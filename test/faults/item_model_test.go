package faults

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/anishathalye/porcupine"
)

// itemStep is an operation on one item. The value 0 stands for an absent item.
type itemStep struct {
	does      string // "read", "put", "swap", "delete", "backup" or "restore"
	seen      int    // what a read or a swap has found
	value     int    // what a put or a swap writes
	isUnknown bool   // whether it was done
}

type itemState struct{ value, saved int }

// itemModel is a register that a restore sets back.
func itemModel() porcupine.Model {
	return porcupine.Model{
		Init: func() any { return itemState{} },
		Step: func(state, input, _ any) (bool, any) {
			s, _ := state.(itemState)
			switch step, _ := input.(itemStep); step.does {
			case "read":
				return s.value == step.seen, s
			case "put":
				return true, itemState{step.value, s.saved}
			case "swap":
				if s.value != step.seen {
					return step.isUnknown, s
				}
				return true, itemState{step.value, s.saved}
			case "delete":
				return s.value != 0 || step.isUnknown, itemState{0, s.saved}
			case "backup":
				return true, itemState{s.value, s.value}
			default:
				return true, itemState{s.saved, s.saved}
			}
		},
	}
}

// shows reports whether the item must have had a value just before or just after the step.
func (s itemStep) shows(value int) bool {
	hasFound := (s.does == "read" || s.does == "swap") && s.seen == value
	hasLeft := (s.does == "put" || s.does == "swap" || s.does == "delete") && s.value == value
	return !s.isUnknown && (hasFound || hasLeft)
}

// withoutImpliedReads leaves out each read that encloses an operation which shows the same value. Such a read fits beside that operation in
// every order, so the verdict stays the same. But each read that is in progress can double the checker's search.
func withoutImpliedReads(ops []porcupine.Operation) []porcupine.Operation {
	return slices.DeleteFunc(slices.Clone(ops), func(outer porcupine.Operation) bool {
		read, _ := outer.Input.(itemStep)
		return read.does == "read" && slices.ContainsFunc(ops, func(inner porcupine.Operation) bool {
			step, _ := inner.Input.(itemStep)
			isEnclosed := outer.Call <= inner.Call && inner.Return < outer.Return
			return isEnclosed && step.shows(read.seen)
		})
	})
}

func TestImpliedReadsChangeNoVerdict(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 2))
	verdicts := map[bool]int{} // of the histories that have got shorter
	for range 20_000 {
		var ops []porcupine.Operation
		for range 6 {
			ops = append(ops, randomItemOperation(random))
		}

		fewer, want := withoutImpliedReads(ops), porcupine.CheckOperations(itemModel(), ops)
		if got := porcupine.CheckOperations(itemModel(), fewer); got != want {
			t.Fatalf("the verdict is %v, but %v without the implied reads of %+v", want, got, ops)
		}
		if len(fewer) < len(ops) {
			verdicts[want]++
		}
	}

	if verdicts[true] == 0 || verdicts[false] == 0 {
		t.Errorf("reads were left out of %d legal and %d illegal histories, want some of each", verdicts[true], verdicts[false])
	}
}

func randomItemOperation(random *rand.Rand) porcupine.Operation {
	seen, value, isUnknown := random.IntN(3), 1+random.IntN(2), random.IntN(4) == 0
	read := itemStep{does: "read", seen: seen}
	steps := []itemStep{
		read, read, read,
		{does: "put", value: value, isUnknown: isUnknown},
		{does: "swap", seen: seen, value: value, isUnknown: isUnknown},
		{does: "delete", isUnknown: isUnknown},
		{does: "backup"},
		{does: "restore"},
	}

	step, from := steps[random.IntN(len(steps))], random.Int64N(8)
	op := porcupine.Operation{Input: step, Call: from, Return: from + random.Int64N(6)}
	if step.isUnknown {
		op.Return = math.MaxInt64
	}
	return op
}
