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
	"holdfast/internal/orchestration/verdict"
	"holdfast/internal/terminal/display"
)

// outcome is the outcome of a version of a service, as -o json prints it.
type outcome struct {
	Result     string `json:"result,omitempty"` // stable or failed
	Reason     string `json:"reason,omitempty"`
	Rollback   bool   `json:"rollback,omitempty"`
	RollbackTo uint64 `json:"rollbackTo,string,omitempty"`
	Promotion  string `json:"promotion,omitempty"` // awaits promotion, never promoted or aborted
}

func outcomeOf(v *holdfast.Version) *outcome {
	o := v.Outcome
	if o == nil {
		return nil
	}
	shown := &outcome{Reason: o.Reason, Rollback: o.Rollback, RollbackTo: o.RollbackTo, Promotion: PromotionText(o)}
	if o.Result != api.VersionRecord_UNKNOWN {
		shown.Result = display.Word(o.Result)
	}
	return shown
}

// text returns a text such as "rollback to v2, stable". o may be nil.
func (o *outcome) text() string {
	if o == nil {
		return ""
	}
	var parts []string
	if o.Rollback {
		parts = append(parts, RollbackText(o.RollbackTo))
	}
	if o.Promotion != "" {
		parts = append(parts, o.Promotion)
	}
	if o.Reason != "" {
		parts = append(parts, o.Result+": "+o.Reason)
	} else if o.Result != "" {
		parts = append(parts, o.Result)
	}
	return strings.Join(parts, ", ")
}

// PromotionText says that the canaries of a version were not promoted, or returns "". o may be nil.
func PromotionText(o *holdfast.VersionOutcome) string {
	if o.GetAwaitsPromotion() {
		return "awaits promotion"
	}
	return verdict.Promotion(o.GetNeverPromoted(), o.GetAborted())
}

// RollbackText describes a rollback to a version. The number is 0 if that version is not known.
func RollbackText(to uint64) string {
	if to == 0 {
		return "rollback"
	}
	return fmt.Sprintf("rollback to v%d", to)
}

// ServiceVersions returns the versions of a service's spec that are kept, the newest first.
func ServiceVersions(ctx context.Context, c *client.Client, id string) ([]*holdfast.Version, error) {
	return client.Collect(c.History(ctx, &holdfast.HistoryRequest{Kind: holdfast.Kind_KIND_SERVICE, ID: id, Timeline: &holdfast.Timeline{}}))
}

// warnOfFailedVersion prints a warning if the newest version of a service has restored one that failed. The change has been made, so it
// does not matter if the history cannot be read.
func warnOfFailedVersion(ctx context.Context, env *command.Env, c *client.Client, s *api.Service, asked uint64) {
	versions, err := ServiceVersions(ctx, c, s.ID)
	if err != nil {
		return
	}
	if asked == 0 && wasRestored(s) {
		noteDroppedCanaries(env, s, versions)
	}
	for _, v := range versions {
		if asked == 0 && v.Number == s.Meta.Generation {
			asked = v.Outcome.GetRollbackTo()
		}
		if v.Number == asked && v.Outcome.GetResult() == api.VersionRecord_FAILED {
			env.Notef("warning: version %d of %s failed when it was last deployed: %s", asked, s.Spec.Annotations.Name, v.Outcome.Reason)
		} else if v.Number == asked && v.Outcome.GetNeverPromoted() {
			env.Notef("warning: the canaries of version %d of %s were never promoted; all tasks get it now", asked, s.Spec.Annotations.Name)
		}
	}
}

// isExplained reports whether the managers have chosen a version that has served. They say themselves if it has crashed since.
func isExplained(r *holdfast.Restore, s *api.Service) bool {
	isServedTarget := func(v *api.VersionRecord) bool { return v.Served && v.Revision == s.SpecVersion.GetIndex() }
	return r.Rollback && r.Number == 0 && slices.ContainsFunc(s.VersionRecords, isServedTarget)
}

// wasRestored reports whether the last change of a service has created it again.
func wasRestored(s *api.Service) bool { return s.Meta.CreatedVersion.Index == s.Meta.Version.Index }

// noteDroppedCanaries says so if a service has come back without the last version that it had.
func noteDroppedCanaries(env *command.Env, s *api.Service, versions []*holdfast.Version) {
	for _, v := range versions {
		if v.Number == s.Meta.Generation-1 && v.Outcome.GetNeverPromoted() {
			env.Notef("the canaries of version %d of %s were never promoted, so it has the spec from before them", v.Number, s.Spec.Annotations.Name)
		}
	}
}
