package orchestrator_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"holdfast/api"
)

func (w *world) wantRecords(want ...string) {
	w.t.Helper()
	var got []string
	for _, r := range w.web().VersionRecords {
		got = append(got, fmt.Sprint(r.Outcome, " ", r.Rollback))
		if (r.Outcome == api.VersionRecord_FAILED) != strings.Contains(r.Reason, "due to failure") {
			w.t.Errorf("a version with the outcome %v has the reason %q", r.Outcome, r.Reason)
		}
	}
	if !slices.Equal(got, want) {
		w.t.Errorf("the records are %q, want %q", got, want)
	}
}

func TestVersionsGetOutcomes(t *testing.T) {
	for _, action := range []api.UpdateConfig_FailureAction{api.UpdateConfig_ROLLBACK, api.UpdateConfig_PAUSE} {
		inWorld(t, func(s *api.ServiceSpec) { s.Update.FailureAction = action }, func(w *world) {
			w.wantRecords()
			w.deployWeb(image("bad"))
			if action == api.UpdateConfig_PAUSE {
				w.wantRecords("STABLE false")
				w.rollBackWeb()
			}
			w.wantRecords("STABLE false", "FAILED false", "UNKNOWN true")
			w.deployWeb(image("app:2"))
			w.wantRecords("STABLE false", "FAILED false", "STABLE true")
		})
	}
}

func TestLastStableVersionOutlastsManyFailures(t *testing.T) {
	inWorld(t, func(*api.ServiceSpec) {}, func(w *world) {
		for i := range 25 {
			w.deployWeb(image("bad"), func(s *api.ServiceSpec) { s.Task.ForceUpdate = uint64(i) })
		}
		w.wantRecords(append([]string{"STABLE false"}, slices.Repeat([]string{"FAILED false"}, 19)...)...)
	})
}
