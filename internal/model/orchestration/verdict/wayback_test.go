package verdict

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/api/holdfast"
)

// historyOf returns a service and its versions, the newest first. The text lists the versions, the oldest first. Each has its image, and
// then any of these words:
//
//	stable, failed, served, unpromoted, aborted, canary   its outcome
//	scaled, labeled, forced, scheduled                    what else its spec has
//	back:N, auto:N                                        it is a rollback to version N, by a user or by the managers
//	updating                                              an unfinished update began with it
//	run-failed                                            a run of the job began with it, and failed later
func historyOf(t *testing.T, text string) (s *api.Service, versions []*holdfast.Version) {
	t.Helper()
	s = &api.Service{}
	for i, line := range strings.Split(text, ", ") {
		words, number := strings.Fields(line), uint64(i+1)
		has := func(word string) bool { return slices.Contains(words[1:], word) }

		one := serviceWith(nil)
		one.Spec.Task = specOf(words[0])
		one.Meta = api.Meta{SpecVersion: api.Version{Index: 10 * number}, SpecAt: &types.Timestamp{Seconds: int64(10 * number)}}
		editSpec(&one.Spec, has)

		o := &holdfast.VersionOutcome{NeverPromoted: has("unpromoted") || has("aborted"), Aborted: has("aborted"), AwaitsPromotion: has("canary")}
		for _, word := range words[1:] {
			switch word, to, _ := strings.Cut(word, ":"); word {
			case "stable":
				o.Result = api.VersionRecord_STABLE
			case "failed":
				o.Result = api.VersionRecord_FAILED
			case "served":
				s.VersionRecords = append(s.VersionRecords, &api.VersionRecord{Revision: 10 * number, Served: true})
			case "back", "auto":
				o.Rollback = true
				o.RollbackTo, _ = strconv.ParseUint(to, 10, 64)
				one.Meta.SpecActor = map[string]string{"back": "ann", "auto": "manager"}[word]
			case "updating":
				s.UpdateStatus, s.PreviousSpec = &api.UpdateStatus{State: api.UpdateStatus_UPDATING}, &api.ServiceSpec{}
				s.PreviousSpecVersion = &api.Version{Index: 10 * (number - 1)}
			case "run-failed":
				s.JobRuns = append(s.JobRuns, &api.JobRun{Outcome: api.JobRun_FAILED, StartedAt: one.Meta.SpecAt})
			}
		}

		s.Meta, s.Spec = one.Meta, one.Spec
		object := &holdfast.Object{Target: &holdfast.Object_Service{Service: one}}
		versions = slices.Insert(versions, 0, &holdfast.Version{Number: number, Object: object, Outcome: o})
	}
	return s, versions
}

func editSpec(spec *api.ServiceSpec, has func(word string) bool) {
	if has("scaled") {
		spec.GetReplicated().Replicas++
	}
	if has("labeled") {
		spec.Annotations.Labels = map[string]string{"a": "b"}
	}
	if has("forced") {
		spec.Task.ForceUpdate++
	}
	if has("scheduled") {
		spec.Schedule = &api.Schedule{}
	}
}

// describe returns the number of the target, or 0, followed by all that is said about the choice.
func describe(c Choice) string {
	parts := []string{strings.TrimSpace(fmt.Sprint(c.Target.GetNumber(), " ", c.Caveat))}
	for _, skip := range c.Skipped {
		parts = append(parts, fmt.Sprint(skip.Number, " ", skip.Reason))
	}
	return strings.Join(parts, "; ")
}

const (
	isUntried    = " was replaced before its tasks had stayed up"
	isTakenBack  = " was rolled back before its tasks had stayed up"
	crashedSince = " had served for at least a minute, but its tasks have crashed since"
)

func TestPlainRollback(t *testing.T) {
	for name, c := range map[string]struct{ history, want string }{
		"the previous version is stable":     {"a stable, b stable, c failed", "2"},
		"a failed version is skipped":        {"a stable, b failed, c", "1; 2 has failed"},
		"an untried version is skipped":      {"a stable, b, c", "1; 2" + isUntried},
		"an unpromoted version is skipped":   {"a stable, b unpromoted, c", "1; 2 was never promoted"},
		"a scaled version is named once":     {"a stable, b failed, b scaled failed, c", "1; 3 has failed"},
		"a scaling is not named":             {"a stable, b stable, b scaled stable", "1"},
		"a label is taken back alone":        {"a stable, b, b labeled", "2"},
		"a whole update is taken back":       {"a stable, b updating, b labeled", "1; 2 is part of the unfinished update"},
		"without a stable one, an untried":   {"a, b, c failed, d", "2; 3 has failed"},
		"only failed versions are no target": {"a failed, b", "0; 1 has failed"},

		"a version that has served is taken":           {"a stable, b failed served, c stable", "2" + crashedSince},
		"its failed restart does not count against it": {"a stable, b stable served, b forced failed, c", "2" + crashedSince + "; 3 has failed"},
		"the failed tasks of the present are no target": {
			"a stable, b failed served, b labeled failed", "1; 2 has the same tasks as version 3, which has failed",
		},
		"a restart is no way out of the present failure": {
			"a stable, b stable served, b forced failed", "1; 2 has the same tasks as version 3, which has failed",
		},
		"canaries are not spread through an old version": {
			"a stable served, b failed, a labeled canary", "0; 2 has failed; 1 has the same tasks as version 3, which has not been promoted",
		},
		"a crashed version that was taken back stays back": {"a stable, b failed served, a back:1 stable", "0; 2 has failed"},

		"a second rollback does not undo the first":  {"a stable, b, a back:1 stable", "0; 2" + isTakenBack},
		"nor does it return to what that has passed": {"a stable, b, c, a back:1", "0; 3" + isTakenBack + "; 2" + isTakenBack},
		"a stable version may be deployed again":     {"a stable, b stable, a back:1 stable", "2"},
		"without outcomes, rollbacks alternate":      {"a, b, a back:1", "2 was rolled back before, and is deployed again"},

		"no run of a scheduled job was due": {"a scheduled stable, b scheduled, c scheduled failed", "2"},
		"its run has failed afterwards":     {"a scheduled stable, b scheduled run-failed, c scheduled", "1; 2" + isUntried},
		"a label does not hide a failed run": {
			"a scheduled stable, b scheduled failed, b scheduled labeled, c", "1; 3" + isUntried + "; 2 has failed",
		},
		"its version was taken back": {
			"a scheduled stable, b scheduled, c scheduled, b scheduled back:2", "1; 3" + isTakenBack,
		},
	} {
		if got := describe(PlainRollback(historyOf(t, c.history))); got != c.want {
			t.Errorf("%s:\ngot  %s\nwant %s", name, got, c.want)
		}
	}
}

func TestLastStable(t *testing.T) {
	for history, want := range map[string]string{
		"a stable, b stable":                         "2",
		"a stable, b, c failed":                      "1; 2" + isUntried,
		"a stable, b failed served, c failed":        "1; 2 has failed",
		"a stable, b stable served, b forced failed": "1; 2 has the same tasks as version 3, which has failed",
		"a, b failed":                                "0; 1" + isUntried,
	} {
		if got := describe(LastStable(historyOf(t, history))); got != want {
			t.Errorf("%s:\ngot  %s\nwant %s", history, got, want)
		}
	}
}

func TestAutomaticRollback(t *testing.T) {
	for history, want := range map[string]uint64{
		"a stable, b stable, c":                  2,
		"a stable, b, c failed, d":               1,
		"a stable, b failed served, c":           2,
		"a stable, b stable, b forced":           2,
		"a stable, b stable, b labeled":          1,
		"a stable, b failed served, b labeled":   0,
		"a stable, b stable, c, b failed, d":     1,
		"a unpromoted, b failed, c scheduled, d": 0,
	} {
		s, versions := historyOf(t, history)
		if got := AutomaticRollback(s, versions[1:]).GetNumber(); got != want {
			t.Errorf("%s: got version %d, want %d", history, got, want)
		}
	}

	got := describe(OfAutomaticRollback(historyOf(t, "a stable, b, c failed, d failed, a auto:1")))
	if want := "1; 3 has failed; 2" + isUntried; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestNeedsNamedTarget(t *testing.T) {
	for history, want := range map[string][2]bool{
		"a, b failed, a auto:1, a scaled":           {true, false},
		"a, b failed, a auto:1, a scaled, a":        {true, false},
		"a, b aborted, a back:1, a scaled":          {true, true},
		"a, b failed, a back:1, a scaled":           {false, false},
		"a, b failed, a auto:1, a labeled":          {false, false},
		"a, b failed, a auto:1, c, c scaled":        {false, false},
		"a, b failed, a auto:1, a scaled, a back:3": {false, false},
	} {
		if needs, wasAborted := NeedsNamedTarget(historyOf(t, history)); [2]bool{needs, wasAborted} != want {
			t.Errorf("%s: got %v and %v, want %v", history, needs, wasAborted, want)
		}
	}
}
