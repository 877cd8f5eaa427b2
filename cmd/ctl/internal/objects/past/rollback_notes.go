package past

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/internal/cli"
	"holdfast/internal/cli/display"
	"holdfast/internal/model/orchestration/verdict"
)

// A rollback has to guess what its user means, so it says what it does. The change has been made by then, so these functions leave out
// what they cannot read.

// NoteRollback names the version to which a rollback has just returned a service, and what that changes. asked is the number of that
// version, or 0 if the managers have chosen it.
func NoteRollback(ctx context.Context, env *command.Env, c *client.Client, s *api.Service, asked uint64) {
	if env.Quiet() {
		return
	}
	if s.Meta.SpecVersion.Index != s.Meta.Version.Index && asked != 0 { // the rollback has made no version
		env.Notef("%s already has the spec of version %d", s.Spec.Annotations.Name, asked)
		return
	}
	noteReturn(env, versionsUpTo(ctx, c, s), asked)
}

// NoteAutomaticRollback is NoteRollback for a service that the managers have rolled back. It also warns of the versions that they have
// skipped.
func NoteAutomaticRollback(ctx context.Context, env *command.Env, c *client.Client, s *api.Service) {
	versions := versionsUpTo(ctx, c, s)
	if choice := verdict.OfAutomaticRollback(s, versions); choice.Target != nil {
		Warn(env, choice.Warnings(s.Spec.Annotations.Name))
	}
	if !env.Quiet() {
		noteReturn(env, versions, 0)
	}
}

// Warn prints warnings.
func Warn(env *command.Env, warnings []string) {
	for _, warning := range warnings {
		env.Notef("warning: %s", warning)
	}
}

// versionsUpTo returns the version that a service has, and the earlier ones. The newest comes first.
func versionsUpTo(ctx context.Context, c *client.Client, s *api.Service) []*holdfast.Version {
	versions, _ := ServiceVersions(ctx, c, s.ID)
	return slices.DeleteFunc(versions, func(v *holdfast.Version) bool { return v.Number > s.Meta.Generation })
}

// noteReturn describes the rollback that has made the first of some versions.
func noteReturn(env *command.Env, versions []*holdfast.Version, target uint64) {
	if len(versions) < 2 {
		return
	}
	after, before := versions[0].Object.GetService().GetSpec(), versions[1].Object.GetService().GetSpec()

	if target == 0 {
		target = versions[0].Outcome.GetRollbackTo()
	}
	if target == 0 {
		env.Notef("%s returns to its previous spec", after.Annotations.Name)
	} else {
		env.Notef("%s returns to version %d", after.Annotations.Name, target)
	}

	if fields, _ := new(Differ).Fields(&api.Service{Spec: before}, &api.Service{Spec: after}); len(fields) > 0 {
		NoteGoesBack(env, after.Annotations.Name, fields)
	}
}

// The fields whose values a rollback shows.
const (
	imagePath    = "spec.task.container.image"
	replicasPath = "spec.replicated.replicas"
)

// NoteGoesBack names the fields of a service that a rollback changes. It shows only the values of the image and of the number of replicas,
// because others may be passwords, and end up in the log of a pipeline.
func NoteGoesBack(env *command.Env, service string, fields []holdfast.FieldDiff) {
	if cli.IsTerminal(env.Streams.Err) {
		env.Notef("This takes back in %s: %s", service, revertedText(fields))
		return
	}

	var shown []string
	var others []holdfast.FieldDiff
	for _, f := range fields {
		switch f.Path {
		case imagePath, replicasPath:
			shown = append(shown, cli.Clean(fmt.Sprintf("%s (%s → %s)", f.Path, plainValue(f.Old), plainValue(f.New))))
		default:
			others = append(others, f)
		}
	}

	if len(others) > 0 {
		shown = append(shown, FieldNames(others))
	}
	env.Notef("goes back: service %s: %s", service, strings.Join(shown, ", "))
}

// revertedText is the list of NoteGoesBack with the short names that a history has.
func revertedText(changed []holdfast.FieldDiff) string {
	var shown []string
	var others []field
	for _, f := range folded(fields(changed)) {
		if f.Path == imagePath || f.Path == replicasPath {
			name := f.Path[strings.LastIndex(f.Path, ".")+1:]
			shown = append(shown, fmt.Sprintf("%s (%s → %s)", name, plainValue(string(f.Old)), plainValue(string(f.New))))
		} else {
			others = append(others, f)
		}
	}

	if len(others) > 0 {
		shown = append(shown, shortNames(others))
	}
	return strings.Join(shown, ", ")
}

// NoteWhatWentBack calls NoteGoesBack for each service that the rollback of a stack has updated in a revision.
func NoteWhatWentBack(ctx context.Context, env *command.Env, c *client.Client, revision uint64) {
	if env.Quiet() || revision < 2 {
		return
	}

	diff, _ := c.Diff(ctx, &holdfast.DiffRequest{Kind: holdfast.Kind_KIND_SERVICE, From: revision - 1, To: revision})
	for _, s := range diff.GetObjects() {
		fields := slices.DeleteFunc(s.Fields, func(f holdfast.FieldDiff) bool { return !strings.HasPrefix(f.Path, "spec.") })
		if s.Action == holdfast.Action_ACTION_UPDATE && len(fields) > 0 {
			NoteGoesBack(env, s.Name, fields)
		}
	}
}

// plainValue returns an image or a number without the quotes of JSON. The JSON of the number 0 is empty.
func plainValue(json string) string {
	if json == "" {
		return "0"
	}
	return strings.Trim(json, `"`)
}

// SkippedReleases returns a warning for each release between the target of a stack's rollback and the release that it replaces. rollback
// is the number of the release that the rollback makes.
func SkippedReleases(stack string, releases []*holdfast.Release, target, rollback uint64) (all []string) {
	for _, r := range slices.Backward(releases) {
		if r.Number <= target || r.Number+1 >= rollback {
			continue
		}

		reason := "is taken back together with the release after it"
		switch {
		case r.Failure != "":
			reason = "has failed"
		case r.NeverPromoted || r.Aborted:
			reason = "was never promoted"
		}
		const text = "stack %s: the rollback skips release %d, which %s; to deploy that release: ctl stack rollback %s --to %[2]d"
		all = append(all, fmt.Sprintf(text, stack, r.Number, reason, display.ShellWord(stack)))
	}
	return all
}

// FailedRelease returns a warning if the release with a number has failed or was never promoted, and otherwise "".
func FailedRelease(stack string, releases []*holdfast.Release, number uint64) string {
	for _, r := range releases {
		switch {
		case r.Number != number:
		case r.Failure != "":
			return fmt.Sprintf("release %d of %s failed when it was deployed: %s", number, stack, r.Failure)
		case r.NeverPromoted:
			return fmt.Sprintf("the canaries of release %d of %s were never promoted; all tasks get its specs now", number, stack)
		}
	}
	return ""
}

// WarnOfSkippedReleases prints the warnings of SkippedReleases.
func WarnOfSkippedReleases(ctx context.Context, env *command.Env, c *client.Client, stack string, target, rollback uint64) {
	if target+2 >= rollback { // no release lies between them
		return
	}
	history, _ := c.Stacks().History(ctx, &holdfast.StackHistoryRequest{Name: stack})
	Warn(env, SkippedReleases(stack, history.GetReleases(), target, rollback))
}
