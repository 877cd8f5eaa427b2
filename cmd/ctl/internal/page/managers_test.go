package page

import (
	"strings"
	"testing"

	"holdfast/api/holdfast"
)

func TestProblemsOfMigration(t *testing.T) {
	if got := migration(&holdfast.StatusResponse{}); len(got) > 0 {
		t.Errorf("a healthy cluster has the problems %v", got)
	}
	for want, status := range map[string]*holdfast.StatusResponse{
		"has begun":           {HandBack: "announcing"},
		"hand-back --abort":   {HandBack: "committed"},
		"Docker leads":        {HandBack: "found"},
		"swarm: host1, host2": {UnfedEngines: []string{"host1", "host2"}},
	} {
		got := migration(status)
		if len(got) != 1 || !got[0].State.IsProblem() || !strings.Contains(got[0].Why[0], want) {
			t.Errorf("the status %v has the problems %v, want one that says %q", status, got, want)
		}
	}
}
