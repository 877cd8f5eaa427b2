package metrics_test

import (
	"strings"
	"testing"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
)

func TestUnfinishedDeletions(t *testing.T) {
	deleted := func(secondsAgo int64) *api.Resource {
		return &api.Resource{DeletedAt: &types.Timestamp{Seconds: scrapeTime - secondsAgo}}
	}

	checkLines(t, scraper(t, true, &api.Resource{})(), "resources_deleting 0", "resources_deleting_oldest_seconds 0")
	checkLines(t, scraper(t, true, deleted(5), deleted(4000), deleted(60))(), "resources_deleting 3", "resources_deleting_oldest_seconds 4000")

	// An earlier leader's clock may have been ahead.
	checkLines(t, scraper(t, true, deleted(-60))(), "resources_deleting 1", "resources_deleting_oldest_seconds 0")

	if strings.Contains(scraper(t, false, deleted(5))(), "holdfast_resources_deleting") {
		t.Error("a manager that does not lead reports the deletions")
	}
}
