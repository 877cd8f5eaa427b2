package past

import (
	"fmt"
	"strings"

	"holdfast/api/holdfast"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/internal/cli"
	"holdfast/internal/cli/display"
)

// ReleaseChanges returns what a release changed, such as "2 created, 1 updated (rollback to 3)".
func ReleaseChanges(r *holdfast.Release) string {
	var done []string
	for _, one := range []struct {
		count uint32
		word  string
	}{{r.Created, "created"}, {r.Updated, "updated"}, {r.Removed, "removed"}} {
		if one.count > 0 {
			done = append(done, fmt.Sprintf("%d %s", one.count, one.word))
		}
	}
	text := strings.Join(done, ", ")
	if text == "" {
		text = "none"
	}
	if r.RollbackOf != 0 {
		text += fmt.Sprintf(" (rollback to %d)", r.RollbackOf)
	}
	return text
}

// PlannedDiffs returns what the dry run of a deployment would change.
func PlannedDiffs(r *holdfast.DeployResponse) []*holdfast.ObjectDiff {
	var objects []*holdfast.ObjectDiff
	for _, ch := range r.Changes {
		d := &holdfast.ObjectDiff{Kind: ch.Kind, ID: ch.ID, Name: ch.Name, Fields: ch.Fields}
		switch ch.Action {
		case holdfast.StackChange_UNCHANGED:
			continue
		case holdfast.StackChange_CREATED:
			d.Action = holdfast.Action_ACTION_CREATE
		case holdfast.StackChange_UPDATED:
			d.Action = holdfast.Action_ACTION_UPDATE
		case holdfast.StackChange_REMOVED:
			d.Action = holdfast.Action_ACTION_REMOVE
		}
		objects = append(objects, d)
	}
	return objects
}

// maxNamedFields is how many fields of one object a summary names.
const maxNamedFields = 6

// KeptFields describes how a stack differs from the release to which it was rolled back, with one text for each object.
func KeptFields(kept []*holdfast.ObjectDiff) (all []string) {
	for _, o := range kept {
		switch name := command.KindOf(o.Kind).Noun + " " + cli.Clean(o.Name); o.Action {
		case holdfast.Action_ACTION_CREATE:
			all = append(all, name+" (added)")
		case holdfast.Action_ACTION_REMOVE:
			all = append(all, name+" (removed)")
		default:
			all = append(all, name+": "+FieldNames(o.Fields))
		}
	}
	return all
}

// FieldNames lists the paths of some fields. It leaves out their values, which may end up in the log of a pipeline.
func FieldNames(fields []holdfast.FieldDiff) string {
	var paths []string
	for _, f := range fields[:min(len(fields), maxNamedFields)] {
		paths = append(paths, cli.Clean(f.Path))
	}
	text := strings.Join(paths, ", ")
	if more := len(fields) - len(paths); more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	return text
}

// NoteKept says how the result of a rollback differs from the release to which it returns.
func NoteKept(env *command.Env, stack string, release uint64, kept []*holdfast.ObjectDiff) {
	if len(kept) == 0 {
		return
	}
	env.Notef("the result differs from release %d in these fields:", release)
	for _, text := range KeptFields(kept) {
		env.Notef("  %s", text)
	}
	env.Notef("to deploy release %d exactly as it was: ctl stack rollback %s --to %[1]d", release, display.ShellWord(stack))
}
