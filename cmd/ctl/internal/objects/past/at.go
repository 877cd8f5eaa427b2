package past

import (
	"context"
	"errors"

	"github.com/spf13/pflag"

	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/errkind"
	"holdfast/internal/cli"
	"holdfast/internal/model/kinds"
)

// At is the flag --revision, which makes a command read a past revision.
type At struct {
	point Point
}

// AddFlag adds --revision.
func (a *At) AddFlag(env *command.Env, fs *pflag.FlagSet) {
	AddPoint(env, fs, &a.point, "revision", "show the state at a past `REVISION` or time, such as 2h, instead of the current one")
}

// AddObjectFlag adds --revision to a command for objects of a kind. It then also takes a version, such as v3.
func (a *At) AddObjectFlag(env *command.Env, fs *pflag.FlagSet, k *kinds.Kind) {
	if k.Passing {
		a.AddFlag(env, fs)
		return
	}
	a.point.versions = true
	AddPoint(env, fs, &a.point, "revision", "show the state at a past `REVISION`, a time such as 2h, or a version such as v3")
}

// Given reports whether --revision was given.
func (a *At) Given() bool { return a.point.Given() }

// Context returns a context whose reads are at the given revision, or ctx if there is none.
func (a *At) Context(ctx context.Context, c *client.Client) (context.Context, error) {
	return a.ContextOf(ctx, c, nil, nil)
}

// ContextOf is Context for a flag that may be a version of the object that args names.
func (a *At) ContextOf(ctx context.Context, c *client.Client, k *kinds.Kind, args []string) (context.Context, error) {
	if !a.Given() {
		return ctx, nil
	}
	if a.point.version != 0 && len(args) > 1 {
		return nil, cli.Usagef("--revision %s is a version of one object, but %d are named", &a.point, len(args))
	}

	revision, err := a.point.Revision(ctx, c, k, args)
	return client.ReadAt(ctx, revision), err
}

// SpecBefore returns an object with the spec that it had at a revision below the floor, which compacted is the error for.
func SpecBefore(ctx context.Context, c *client.Client, k *kinds.Kind, arg string, compacted error) (kinds.Object, error) {
	e, ok := errors.AsType[*errkind.Error](compacted)
	if !ok || e.Seen >= e.Now { // the revision is in the future
		return nil, compacted
	}
	id, err := findPast(ctx, c, k, []string{arg})
	if err != nil {
		return nil, err
	}
	absent := errkind.New(errkind.NotFound, "did not exist at revision %d", e.Seen).On(k.Noun, arg)
	first := uint64(0)
	for v, err := range c.History(ctx, &holdfast.HistoryRequest{Kind: k.Number, ID: id, NewestFirst: true}) {
		switch {
		case err != nil:
			return nil, err
		case v.Revision > e.Seen:
			first = v.Number
			continue
		case v.Action == holdfast.Action_ACTION_REMOVE:
			return nil, absent
		}
		return command.Unwrap(k, v.Object)
	}
	if first == 1 {
		return nil, absent
	}
	return nil, compacted // the versions from then are no longer kept
}
