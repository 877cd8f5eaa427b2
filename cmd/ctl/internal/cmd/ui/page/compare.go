package page

import (
	"context"
	"slices"

	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/objects/past"
	"holdfast/errkind"
	"holdfast/internal/model/kinds"
)

// compareView shows how two versions of an object, or two releases of a stack, differ. It changes nothing, so every reader has it.
type compareView struct {
	Kind, ID string // the parameters; the ID of a stack is its name
	Subject  link
	Prefix   string   // of a number
	Numbers  []uint64 // those that are kept, the newest first
	From, To uint64
	Diffs    []diff
}

func compareAddress(k *kinds.Kind, id string, from, to uint64) string {
	return address("compare", "kind", k.Noun, "id", id, "from", decimal(from), "to", decimal(to))
}

func compare(ctx context.Context, q *request) (v compareView, err error) {
	q.Title, q.Section = "Compare", "changes"
	if v.Kind, err = q.required("kind"); err != nil {
		return v, err
	}
	if v.ID, err = q.required("id"); err != nil {
		return v, err
	}
	if v.From, err = q.number("from"); err != nil {
		return v, err
	}
	if v.To, err = q.number("to"); err != nil {
		return v, err
	}

	if v.Kind == "stack" {
		err = v.compareReleases(ctx, q)
	} else {
		err = v.compareVersions(ctx, q)
	}
	return v, err
}

// checkKept fails unless both sides are among the numbers.
func (v *compareView) checkKept(what, name string) error {
	for _, number := range []uint64{v.From, v.To} {
		if !slices.Contains(v.Numbers, number) {
			return errkind.New(errkind.NotFound, "has no %s %d, or it is no longer kept", what, number).On(v.Kind, name)
		}
	}
	return nil
}

func (v *compareView) compareVersions(ctx context.Context, q *request) error {
	k, err := command.KindNamed(v.Kind)
	if err != nil {
		return errkind.Field("kind", "%v", err)
	}
	history, err := client.Collect(q.client.History(ctx, &holdfast.HistoryRequest{Kind: k.Number, ID: v.ID, Timeline: &holdfast.Timeline{}}))
	if err != nil {
		return err
	}

	v.Prefix, v.Subject = "v", link{Text: shortID(v.ID)}
	if len(history) > 0 {
		v.Subject = entryOf(history[0]).Object
	}
	revisions := map[uint64]uint64{}
	for _, one := range history {
		if one.Action != holdfast.Action_ACTION_REMOVE {
			v.Numbers, revisions[one.Number] = append(v.Numbers, one.Number), one.Revision
		}
	}
	if err := v.checkKept("version", v.Subject.Text); err != nil || v.From == v.To {
		return err
	}

	r := &holdfast.DiffRequest{Kind: k.Number, ID: v.ID, From: revisions[v.From], To: revisions[v.To]}
	found, err := q.client.Diff(ctx, r)
	if err != nil {
		return err
	}
	past.DropStatus(r, found)
	v.Diffs = diffsOf(found.Objects)
	return nil
}

func (v *compareView) compareReleases(ctx context.Context, q *request) error {
	q.Section = "stacks"
	history, err := q.client.Stacks().History(ctx, &holdfast.StackHistoryRequest{Name: v.ID})
	if err != nil {
		return err
	}

	v.Prefix, v.Subject = "release ", link{v.ID, address("stack", "name", v.ID)}
	for _, r := range slices.Backward(history.Releases) {
		v.Numbers = append(v.Numbers, r.Number)
	}
	if err := v.checkKept("release", v.ID); err != nil {
		return err
	}

	found, err := q.client.Stacks().Compare(ctx, &holdfast.CompareStackRequest{Name: v.ID, From: v.From, To: v.To})
	v.Diffs = diffsOf(found.GetObjects())
	return err
}
