package stack

import (
	"fmt"
	"strings"

	"holdfast/api/holdfast"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/deploy/change"
	"holdfast/cmd/ctl/internal/objects/past"
	"holdfast/internal/cli"
	"holdfast/internal/cli/display"
)

// printDeployed prints what a deployment changed, or would change in a dry run. canRollBack says whether a rollback would undo it.
func printDeployed(env *command.Env, stack string, r *holdfast.DeployResponse, dryRun, canRollBack bool) error {
	defer noteStopped(env, stack, r, dryRun)
	if dryRun {
		return printDryRun(env, stack, r)
	}
	if p := env.Printer(); p.Format == cli.JSON {
		return p.JSON(r)
	}
	if err := printChanges(env, r.Changes); err != nil || !env.HumanOutput() {
		return err
	}
	noteRemoved(env, stack, r, canRollBack)

	sentence := fmt.Sprintf("The current release of stack %s is %d.", stack, r.Release)
	if r.RollbackOf != 0 {
		sentence = fmt.Sprintf("The current release of stack %s is %d, which deploys release %d again.", stack, r.Release, r.RollbackOf)
	}
	defer env.Donef("%s", sentence)
	if env.OnlyConfirms() {
		return nil
	}
	return env.Printf("release %d\nrevision %d", r.Release, r.Revision)
}

// noteStopped says what a deployment does with the stopped services of a stack.
func noteStopped(env *command.Env, stack string, r *holdfast.DeployResponse, dryRun bool) {
	if note := change.StoppedNote(stack, r, dryRun); note != "" && !env.Quiet() {
		env.Notef("%s", note)
	}
}

// noteRemoved names what a deployment has pruned, which docker would have left, and says how to get it back.
func noteRemoved(env *command.Env, stack string, r *holdfast.DeployResponse, canRollBack bool) {
	var removed, restores []string
	for _, ch := range r.Changes {
		if ch.Action != holdfast.StackChange_REMOVED {
			continue
		}
		noun := command.KindOf(ch.Kind).Noun
		removed = append(removed, noun+" "+ch.Name)
		if ch.Kind == holdfast.Kind_KIND_SERVICE {
			restores = append(restores, "ctl service restore "+display.ShellWord(ch.Name))
		}
	}
	if len(removed) == 0 {
		return
	}
	env.Notef("removed objects that are not part of this release: %s", strings.Join(removed, ", "))
	if canRollBack {
		env.Notef("to roll back to the previous release: ctl stack rollback %s", display.ShellWord(stack))
		return
	}
	for _, restore := range restores {
		env.Notef("to restore a removed service: %s", restore)
	}
}

// printChanges prints a line for each object that was changed.
func printChanges(env *command.Env, changes []*holdfast.StackChange) error {
	changed := 0
	for _, ch := range changes {
		if ch.Action == holdfast.StackChange_UNCHANGED {
			continue
		}
		changed++
		if err := printChange(env, ch, changes); err != nil {
			return err
		}
	}
	if changed == 0 {
		env.Notef("nothing to change")
	}
	return nil
}

// printChange prints one of all changes.
func printChange(env *command.Env, ch *holdfast.StackChange, all []*holdfast.StackChange) error {
	switch env.Printer().Format {
	case cli.ID:
		return env.Printf("%s", cli.Clean(ch.ID))
	case cli.Name:
		return env.Printf("%s", cli.Clean(ch.Name))
	}
	kind := strings.ToLower(strings.TrimPrefix(ch.Kind.String(), "KIND_"))
	line := fmt.Sprintf("%s %s %s", kind, ch.Name, strings.ToLower(ch.Action.String()))
	if !env.Printer().Fits() {
		return env.Printf("%s  %s", cli.Clean(line), cli.Clean(ch.ID))
	}

	// New data makes a new object, and renames the old one. Without this, both lines would seem to be the wrong way round.
	for _, other := range all {
		if keepsEarlierData(other, ch) {
			line = fmt.Sprintf("%s %s has new data", kind, ch.Name)
		} else if keepsEarlierData(ch, other) {
			line = fmt.Sprintf("%s %s keeps the earlier data of %s", kind, ch.Name, other.Name)
		}
	}
	return env.Printf("%s", cli.Clean(line))
}

// keepsEarlierData reports whether a secret or config was renamed, so that a new one could take its name.
func keepsEarlierData(old, successor *holdfast.StackChange) bool {
	hasData := old.Kind == holdfast.Kind_KIND_SECRET || old.Kind == holdfast.Kind_KIND_CONFIG
	isSwap := old.Kind == successor.Kind && old.Action == holdfast.StackChange_UPDATED && successor.Action == holdfast.StackChange_CREATED
	suffix, hasItsName := strings.CutPrefix(old.Name, successor.Name+"-")
	return hasData && isSwap && hasItsName && len(suffix) == cli.ShortID
}

// dryRun is the output of a dry run with -o json.
type dryRun struct {
	Stack    string            `json:"stack"`
	Release  uint64            `json:"release,string"`
	Revision uint64            `json:"revision,string"`
	Objects  []past.ObjectDiff `json:"objects"`
	// RollbackOf is the release that a rollback returns to.
	RollbackOf uint64 `json:"rollbackOf,string,omitempty"`
}

// printDryRun prints what a deployment would change, in the format of diff.
func printDryRun(env *command.Env, stack string, r *holdfast.DeployResponse) error {
	objects := past.PlannedDiffs(r)
	err := past.PrintObjectDiffs(env, objects, func(all []past.ObjectDiff) any {
		return dryRun{Stack: stack, Release: r.Release, Revision: r.Revision, Objects: all, RollbackOf: r.RollbackOf}
	})
	if err != nil {
		return err
	}
	if len(objects) == 0 {
		env.Notef("nothing to change")
	}
	env.Notef("dry run: nothing was changed; release %d would be deployed", r.Release)
	return nil
}
