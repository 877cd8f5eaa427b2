package past

import (
	"context"
	"errors"

	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/errkind"
	"holdfast/internal/model/kinds"
)

// explainReplacement adds the way back to the error of a restore that has found no version. The history of a name also lists the secret
// or config that a rotation has replaced, but that is another object, so it cannot be restored as a version of this one.
func explainReplacement(ctx context.Context, c *client.Client, k *kinds.Kind, r *holdfast.Restore, name string, failure error) error {
	e, ok := errors.AsType[*errkind.Error](failure)
	hasData := k.Number == holdfast.Kind_KIND_SECRET || k.Number == holdfast.Kind_KIND_CONFIG
	if !ok || e.Kind != errkind.NotFound || !hasData || r.ID == "" {
		return failure
	}

	history := historyOf(k, "", name)
	history.NewestFirst = true
	for v, err := range c.History(ctx, history) {
		if err != nil {
			break
		}
		if v.Object.Value().GetID() == r.ID {
			continue
		}

		earlier, err := command.Resolve(ctx, c, k, v.Object.Value().GetID())
		if err != nil { // it was removed, and not replaced
			break
		}
		return e.WithHint("the earlier data is now in the %[1]s %[2]s; to use it again, run ctl service rollback for each service, "+
			"or pass that data to ctl %[1]s rotate", k.Noun, k.Name(earlier))
	}
	return failure
}
