package past

import (
	"context"
	"fmt"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/internal/cli/display"
	"holdfast/internal/model/orchestration/verdict"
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
