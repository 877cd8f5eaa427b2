package past

import (
	"context"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/errkind"
	"holdfast/internal/model/kinds"
)

// AddStatusFlag adds the flag that makes diff and history show more than changes of specs.
func AddStatusFlag(fs *pflag.FlagSet, status *bool) {
	fs.BoolVar(status, "status", false, "also show status changes, which are made by managers and engines")
}

// hasStatus reports whether the objects of a kind have a spec, and other fields beside it. A task's spec never changes, so its status is
// all there is to show.
func hasStatus(k *kinds.Kind) bool {
	return !k.Passing && strings.HasPrefix(k.Annotations, "spec.") || k.Number == holdfast.Kind_KIND_RESOURCE
}

// SpecFields returns the changed fields that are not status.
func SpecFields(k *kinds.Kind, changed []holdfast.FieldDiff) []holdfast.FieldDiff {
	return slices.DeleteFunc(slices.Clone(changed), func(f holdfast.FieldDiff) bool {
		if k.Number == holdfast.Kind_KIND_RESOURCE { // it has no field named spec
			return isBelow(f.Path, "status")
		}
		return hasStatus(k) && !isBelow(f.Path, "spec")
	})
}

// isBelow reports whether a path is that of a top-level field, or of a part of it.
func isBelow(path, field string) bool {
	rest, ok := strings.CutPrefix(path, field)
	return ok && (rest == "" || rest[0] == '.' || rest[0] == '[')
}

// OnlyStatus reports whether an update has left the spec alone.
func OnlyStatus(k *kinds.Kind, changed []holdfast.FieldDiff) bool {
	return len(changed) > 0 && len(SpecFields(k, changed)) == 0
}

// DropStatus removes from a comparison what is not a change of a spec. Tasks stay only if the request is about them.
func DropStatus(r *holdfast.DiffRequest, found *holdfast.DiffResponse) {
	found.Objects = slices.DeleteFunc(found.Objects, func(o *holdfast.ObjectDiff) bool {
		k := command.KindOf(o.Kind)
		return OnlyStatus(k, o.Fields) || k.Passing && r.Kind != o.Kind
	})
	for _, o := range found.Objects {
		o.Fields = SpecFields(command.KindOf(o.Kind), o.Fields)
	}
}

// beforeLastSpec returns the revision before the last change of an object's spec, up to the end of a comparison. It returns 0, which leaves
// the choice to the manager, if the history has no such change.
func beforeLastSpec(ctx context.Context, c *client.Client, k *kinds.Kind, r *holdfast.DiffRequest) (uint64, error) {
	request := &holdfast.HistoryRequest{Kind: r.Kind, ID: r.ID, ResourceKind: r.ResourceKind, Name: r.Name, NewestFirst: true, Fields: true}
	for v, err := range c.History(ctx, request) {
		if errkind.Is(err, errkind.NotFound) { // the comparison says that, too
			break
		} else if err != nil {
			return 0, err
		}
		if (r.To == 0 || v.Revision <= r.To) && !OnlyStatus(k, v.Fields) {
			return v.Revision - 1, nil
		}
	}
	return 0, nil
}
