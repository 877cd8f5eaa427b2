package stack

import (
	"strings"

	"holdfast/api/holdfast"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/objects/past"
	"holdfast/internal/terminal/cli"
	"holdfast/internal/terminal/display"
)

// printDeployed prints what a deployment changed, or would change in a dry run. canRollBack says whether a rollback would undo it.
func printDeployed(env *command.Env, stack string, r *holdfast.DeployResponse, dryRun, canRollBack bool) error {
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
	if err := env.Printf("release %d", r.Release); err != nil {
		return err
	}
	return env.Printf("revision %d", r.Revision)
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
		if err := printChange(env, ch); err != nil {
			return err
		}
	}
	if changed == 0 {
		env.Notef("nothing to change")
	}
	return nil
}

func printChange(env *command.Env, ch *holdfast.StackChange) error {
	switch env.Printer().Format {
	case cli.ID:
		return env.Printf("%s", cli.Clean(ch.ID))
	case cli.Name:
		return env.Printf("%s", cli.Clean(ch.Name))
	}
	kind := strings.ToLower(strings.TrimPrefix(ch.Kind.String(), "KIND_"))
	return env.Printf("%s %s %s  %s", kind, cli.Clean(ch.Name), strings.ToLower(ch.Action.String()), cli.Clean(ch.ID))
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
