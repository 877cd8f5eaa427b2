package rollout

import (
	"cmp"
	"context"
	"slices"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/objects/past"
	"holdfast/errkind"
	"holdfast/internal/cli/display"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/servicespec"
)

// This file lets a command wait for a change that an earlier command has made, with the result that the earlier one would have had.

// ForLastChange adds a service whose spec an earlier command has changed.
func (w *Wait) ForLastChange(ctx context.Context, env *command.Env, c *client.Client, s *api.Service) error {
	if progress.IsStopped(s) {
		return errStopped(s, "is stopped")
	}
	versions, err := past.ServiceVersions(ctx, c, s.ID)
	if err != nil {
		return err
	}

	// An automatic rollback is a version too, but the user's change is the one before it.
	made := s.Meta.SpecVersion.Index
	if progress.WasRolledBack(s) {
		made--
	}
	if w.madeAt == nil {
		w.madeAt = map[string]uint64{}
	}
	w.madeAt[s.ID] = made

	if len(versions) > 1 && !progress.WasRolledBack(s) && isScaling(versions[1].Object.GetService(), s) {
		w.ForScaling(env, s)
	} else {
		w.For(s.ID)
	}
	return nil
}

func isScaling(before, after *api.Service) bool {
	return progress.WantedSlots(before) != progress.WantedSlots(after) && servicespec.SameButForReplicas(&before.Spec, &after.Spec)
}

// ForEarlierRelease is ForRelease for a release that an earlier command has deployed. With the number 0, it chooses the newest one that
// the managers have not deployed by themselves, and waits for the services too.
func (w *Wait) ForEarlierRelease(ctx context.Context, c *client.Client, stack string, number uint64) error {
	ofStack := holdfast.Selector{Labels: map[string]string{kinds.StackLabel: stack}}
	all, err := command.FindAs[*api.Release](ctx, c, kinds.Release(), ofStack)
	if err != nil {
		return err
	}
	slices.SortFunc(all, func(a, b *api.Release) int { return cmp.Compare(a.Number, b.Number) })

	i := len(all) - 1
	switch {
	case number != 0:
		i = slices.IndexFunc(all, func(r *api.Release) bool { return r.Number == number })
	case i > 0 && all[i].RollbackOf != 0 && all[i-1].Atomic && all[i-1].Failure != "":
		i--
	}

	switch {
	case len(all) == 0:
		return errkind.New(errkind.NotFound, "has no release").On("stack", stack).
			WithHint("to list the stacks: ctl stack ls; if another tool has deployed this one, use: ctl service wait SERVICE")
	case i < 0:
		return errkind.New(errkind.NotFound, "has no release %d", number).On("stack", stack).
			WithHint("to list its releases: ctl stack history %s", display.ShellWord(stack))
	}
	if number != 0 {
		w.ForRelease(stack, number, all[i].Meta.CreatedVersion.Index)
		return nil
	}

	// The user asks about the stack as it is now.
	services, err := command.FindAs[*api.Service](ctx, c, kinds.Service(), ofStack)
	if err != nil {
		return err
	}
	if progress.AreAllStopped(services) {
		return errkind.New(errkind.Invalid, "is stopped").On("stack", stack).WithHint("to start it: ctl stack start %s", display.ShellWord(stack))
	}
	w.ForRelease(stack, all[i].Number, all[i].Meta.CreatedVersion.Index)
	w.knownAsOf = all[i].Meta.Version.Index
	return nil
}
