package service

import "holdfast/api"

// schedule adds the flags that say when a job runs.
func (e *edits) schedule() {
	e.text("schedule", "", "run a job at a `TIME` in cron's format, such as \"0 3 * * *\" or @daily; \"\" for no schedule", func(s *api.ServiceSpec, v string) error {
		if v == "" {
			s.Schedule = nil
			return nil
		}
		ensure(&s.Schedule).Cron = v
		return nil
	})
	e.text("time-zone", "", "time `ZONE` of --schedule, such as Europe/Berlin (default UTC)", func(s *api.ServiceSpec, v string) error {
		ensure(&s.Schedule).TimeZone = v
		return nil
	})
	e.choice("schedule-overlap",
		"if a run is due while the previous run is active, skip the new run, replace the previous run, or wait for it",
		[]string{"skip", "replace", "wait"},
		func(s *api.ServiceSpec, n int) { ensure(&s.Schedule).Overlap = api.Schedule_Overlap(n) }) //nolint:gosec // one of three
	suspend := e.fs.Bool("schedule-suspend", false, "suspend the job's schedule; --schedule-suspend=false resumes it")
	e.add("schedule-suspend", func(s *api.ServiceSpec) error {
		ensure(&s.Schedule).Suspended = *suspend
		return nil
	})
}
