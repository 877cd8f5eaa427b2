package rules_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"holdfast/api"
	"holdfast/internal/cli/display"
	"holdfast/internal/manager/rules"
	"holdfast/internal/manager/rules/jobrun"
	"holdfast/manager/state/store"
)

// When a job runs that is created, changed or rolled back.
func TestJobRuns(t *testing.T) {
	force := func(s *api.ServiceSpec) { s.Task.ForceUpdate++ }
	daily := both(job(1, 2), when(api.Schedule{Cron: "@daily"}))
	for name, c := range map[string]struct {
		spec    func(*api.ServiceSpec)
		changes []func(*api.ServiceSpec) // nil rolls it back
		want    string                   // the runs, the newest first
		due     bool
	}{
		"created":                     {job(1, 2), nil, "1 running", false},
		"another label":               {job(1, 2), []func(*api.ServiceSpec){func(s *api.ServiceSpec) { s.Annotations.Labels = map[string]string{"a": "b"} }}, "1 running", false},
		"forced":                      {job(1, 2), []func(*api.ServiceSpec){force}, "2 running, 1 replaced", false},
		"rolled back":                 {job(1, 2), []func(*api.ServiceSpec){force, nil}, "3 running, 2 replaced, 1 replaced", false},
		"created with a schedule":     {daily, nil, "", true},
		"changed with a schedule":     {daily, []func(*api.ServiceSpec){func(s *api.ServiceSpec) { s.Task.GetContainer().Image = "other" }}, "", true},
		"forced with a schedule":      {daily, []func(*api.ServiceSpec){force}, "1 running", true},
		"rolled back with a schedule": {daily, []func(*api.ServiceSpec){force, nil, nil}, "1 running", true},
		"no schedule any more": {
			daily, []func(*api.ServiceSpec){func(s *api.ServiceSpec) { s.Schedule = nil }}, "", false,
		},
		"suspended": {
			daily, []func(*api.ServiceSpec){func(s *api.ServiceSpec) { s.Schedule.Suspended = true }}, "", false,
		},
	} {
		w := newWorld(t)
		spec := serviceSpec("job")
		c.spec(spec)
		s := w.service(spec)
		for _, change := range c.changes {
			var err error
			if change == nil {
				w.must(func(tx *store.Tx) (err error) {
					s, err = rules.RollbackService(tx, s.ID, &s.Meta.Version)
					return err
				})
			} else if s, err = w.updateService(s, change); err != nil {
				t.Fatalf("%s: %v", name, err)
			}
		}
		if got := runs(s); got != c.want || (s.NextRun != nil) != c.due {
			t.Errorf("%s: %q, due at %v; want %q", name, got, s.NextRun, c.want)
		}
	}
}

func runs(s *api.Service) string {
	var all []string
	for _, r := range s.JobRuns {
		all = append(all, fmt.Sprint(r.Iteration.GetIndex(), " ", display.Word(r.Outcome)))
	}
	return strings.Join(all, ", ")
}

// A job that is complete goes on if more completions are wanted.
func TestMoreCompletions(t *testing.T) {
	w := newWorld(t)
	spec := serviceSpec("job")
	job(1, 2)(spec)
	s := w.service(spec)
	w.must(func(tx *store.Tx) (err error) {
		next := *s
		jobrun.End(&next, api.JobRun_COMPLETE, "", tx.Now())
		s, err = store.Services.Update(tx, &next)
		return err
	})
	for _, c := range []struct {
		completions uint64
		want        string
	}{{1, "1 complete"}, {3, "1 running"}} {
		var err error
		if s, err = w.updateService(s, scaleJob(c.completions)); err != nil || runs(s) != c.want {
			t.Errorf("with %d completions: %q, %v; want %q", c.completions, runs(s), err, c.want)
		}
	}
}

func TestJobIsDeployedAgain(t *testing.T) {
	same, daily := func(*api.ServiceSpec) {}, when(api.Schedule{Cron: "@daily"})
	image := func(s *api.ServiceSpec) { s.Task.GetContainer().Image = "other" }
	emptyParts := func(s *api.ServiceSpec) { s.Task.Placement = &api.Placement{} }
	for name, c := range map[string]struct {
		outcome      api.JobRun_Outcome
		spec, change func(*api.ServiceSpec)
		want         string
	}{
		"failed":                {api.JobRun_FAILED, same, same, "2 running, 1 failed"},
		"failed, scaled":        {api.JobRun_FAILED, same, scaleJob(3), "2 running, 1 failed"},
		"failed, new image":     {api.JobRun_FAILED, same, image, "2 running, 1 failed"},
		"failed, scheduled":     {api.JobRun_FAILED, daily, same, "1 failed"},
		"failed, now scheduled": {api.JobRun_FAILED, same, daily, "1 failed"},
		"complete":              {api.JobRun_COMPLETE, same, same, "1 complete"},
		"complete, other tool":  {api.JobRun_COMPLETE, same, emptyParts, "1 complete"},
		"complete, new image":   {api.JobRun_COMPLETE, same, image, "2 running, 1 complete"},
	} {
		w, spec := newWorld(t), serviceSpec("job")
		job(1, 2)(spec)
		s := w.stored(w.service(spec), func(s *api.Service) {
			c.spec(&s.Spec)
			jobrun.End(s, c.outcome, "", time.Now())
		})
		if s, err := w.updateService(s, c.change); err != nil || runs(s) != c.want {
			t.Errorf("%s: %q, %v; want %q", name, runs(s), err, c.want)
		}
	}
}
