package resource

import (
	"context"
	"errors"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/objects/listing"
	"holdfast/errkind"
	"holdfast/internal/cli"
	"holdfast/internal/model/kinds"
)

// This file has what the commands share that change stored resources one by one.

// nameOf returns KIND/NAME.
func nameOf(r *api.Resource) string { return kinds.QualifiedName(r.Kind, r.Annotations.Name) }

func resolve(ctx context.Context, c *client.Client, arg string) (*api.Resource, error) {
	return command.ResolveAs[*api.Resource](ctx, c, kinds.Resource(), arg)
}

// commitOne runs a transaction with one operation on a resource. With keysOnly, the reply lacks the resource's content.
func commitOne(
	ctx context.Context, c *client.Client, r *api.Resource, op *holdfast.Operation, keysOnly bool,
) (*holdfast.TxnResponse, error) {
	reply, err := c.Objects().Txn(ctx, &holdfast.TxnRequest{Operations: []*holdfast.Operation{op}, KeysOnly: keysOnly})

	// The user has not written the transaction, so the error must not speak of it.
	if e, ok := errors.AsType[*errkind.Error](err); ok && strings.HasPrefix(e.Field, "operations[") {
		field, isRemoval := strings.CutPrefix(e.Field, "operations[0].remove")
		if isRemoval {
			e.Field = strings.TrimPrefix(field, ".")
		} else {
			e.Field, e.Object, e.ID = kinds.ResourceField(e.Field), kinds.Resource().Noun, nameOf(r)
		}
	}
	if err == nil && (len(reply.Objects) != 1 || reply.Objects[0].GetResource() == nil) {
		return nil, errkind.New(errkind.Internal, "the manager's reply lacks the resource")
	}
	return reply, err
}

// update stores a resource. It fails with errkind.OutOfSequence if the resource has changed since it was read.
func update(ctx context.Context, c *client.Client, r *api.Resource) (*api.Resource, error) {
	reply, err := commitOne(ctx, c, r, updateOf(r), false)
	if err != nil {
		return nil, err
	}
	return reply.Objects[0].GetResource(), nil
}

// change stores what a function makes of a resource, and confirms that. If somebody else changes the resource in between, the function is
// called again with the new state.
func change(ctx context.Context, env *command.Env, c *client.Client, arg string, next func(*api.Resource) (*api.Resource, error)) error {
	isSame := false
	r, err := command.Edit(ctx, c, kinds.Resource(), arg, func(stored *api.Resource) (*api.Resource, error) {
		after, err := next(stored)
		if err != nil {
			return nil, err
		}

		isSame = after.Equal(stored)
		if isSame {
			return stored, nil
		}
		return update(ctx, c, after)
	})

	switch {
	case err != nil:
		return err
	case isSame:
		return printUnchanged(env, r)
	}
	return command.PrintDone(env, kinds.Resource(), r, "Updated %s.")
}

func printUnchanged(env *command.Env, r *api.Resource) error {
	return command.PrintDone(env, kinds.Resource(), r, "There is nothing to change in %s.")
}

// requiredSelector returns the text of a selector for a change. An unset variable in a script must not select all resources.
func requiredSelector(s *listing.Selector) (string, error) {
	where, err := s.Text()
	if err == nil && strings.TrimSpace(where) == "" {
		return "", cli.Usagef("--selector is empty")
	}
	return where, err
}

// selection is a selector, and how much of each resource a command needs.
type selection struct {
	where    string
	keysOnly bool
	enough   int // find stops after so many, unless this is 0
}

// find returns the resources that match, or only those among them with one of the IDs.
func (s selection) find(ctx context.Context, c *client.Client, ids ...string) (all []*api.Resource, _ error) {
	request := &holdfast.ListRequest{Selector: holdfast.Selector{Where: s.where, IDs: ids}, KeysOnly: s.keysOnly}
	for o, err := range command.Find(ctx, c, kinds.Resource(), request) {
		if err != nil {
			return nil, err
		}
		all = append(all, o.(*api.Resource)) //nolint:errcheck // Find has checked the kind
		if len(all) == s.enough {
			break
		}
	}
	return all, nil
}

// eachSelected calls write for each resource that matches a selector, each time with a new --timeout. It goes on after a refusal.
//
// write must fail with errkind.OutOfSequence if its resource has changed. It is then called again, but only if the resource still matches.
func eachSelected(
	ctx context.Context, env *command.Env, c *client.Client, s selection, write func(context.Context, *api.Resource) error,
) error {
	all, err := s.find(ctx, c)
	if err != nil {
		return err
	}

	var errs cli.Errors
	for _, r := range all {
		limited, cancel := env.RestartTimeout(ctx)
		err := writeWhileSelected(limited, c, s, r, write)
		cancel()

		if err == nil || errkind.Is(err, errkind.NotFound) { // it may have gone with its owner
			continue
		}
		errs = append(errs, err)
		if !concernsOneResource(err) {
			break
		}
	}
	if len(errs) > 0 {
		return errs
	}
	return nil
}

func writeWhileSelected(
	ctx context.Context, c *client.Client, s selection, r *api.Resource, write func(context.Context, *api.Resource) error,
) error {
	err := write(ctx, r)
	if !errkind.Is(err, errkind.OutOfSequence) {
		return err
	}

	_, err = command.Retry(func() (struct{}, error) {
		found, err := s.find(ctx, c, r.ID)
		if err == nil && len(found) > 0 {
			err = write(ctx, found[0])
		}
		return struct{}{}, err
	})
	return err
}

// concernsOneResource reports whether a write to another resource can succeed after an error.
func concernsOneResource(err error) bool {
	kind := errkind.Of(err)
	return kind == errkind.Refused || kind == errkind.NotAllowed || kind == errkind.Invalid || kind == errkind.OutOfSequence
}
