package page

import (
	"context"

	"holdfast/api/holdfast"
	"holdfast/errkind"
)

// timelineFormat is the first cluster format whose managers all know HistoryRequest.Timeline.
const timelineFormat = 2

// hasTimeline reports whether the manager knows HistoryRequest.Timeline. An older one ignores that field, and so would answer a
// different question. The cluster format alone does not tell, because an operator can hold it back.
func (q *request) hasTimeline(ctx context.Context) bool {
	if q.cluster.Format >= timelineFormat {
		return true
	}
	// Without the field, this request lacks a kind and an ID. Other errors are left to the request that follows.
	_, err := q.client.Objects().History(ctx, &holdfast.HistoryRequest{Timeline: &holdfast.Timeline{}, Limit: 1})
	return !errkind.Is(err, errkind.Invalid)
}

// needTimeline returns an error if the manager is too old to list versions as the web UI needs them.
func (q *request) needTimeline(ctx context.Context) error {
	if q.hasTimeline(ctx) {
		return nil
	}
	return errkind.New(errkind.Refused, "the manager is too old to show versions and changes in the web UI").
		WithHint("upgrade the managers to release 0.3.0 or later, or use ctl service history and ctl service rollback")
}
