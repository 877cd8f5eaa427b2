package rules

import (
	"bytes"
	"slices"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/manager/rules/jobrun"
	"holdfast/internal/manager/rules/validate"
	"holdfast/internal/model/errcode"
	"holdfast/internal/model/orchestration/schedule"
	"holdfast/internal/model/servicespec"
	"holdfast/manager/state/store"
)

func checkJob(spec *api.ServiceSpec) error {
	if spec.Update != nil {
		return errcode.JobWithUpdateConfig.At("spec.update")
	}
	return nil
}

func checkSchedule(tx store.ReadTx, spec *api.ServiceSpec) error {
	s := spec.Schedule
	if s == nil {
		return nil
	}
	if !servicespec.IsJob(spec) {
		return errkind.Field("spec.schedule", "is for jobs only").WithHint("create a service with the mode replicated-job or global-job")
	}
	zone, err := schedule.Zone(s.TimeZone)
	if err != nil {
		return errkind.Field("spec.schedule.time_zone", "%v", err)
	}
	if _, err := schedule.Parse(s.Cron, zone); err != nil {
		return errkind.Field("spec.schedule.cron", "%v", err)
	}
	return validate.Enum("spec.schedule.overlap", s.Overlap, api.Schedule_Overlap_name)
}

// createRuns completes a new service. A job runs at once, unless it has a schedule.
func createRuns(tx *store.Tx, s *api.Service) {
	if !servicespec.IsJob(&s.Spec) {
		return
	}
	s.JobStatus, s.JobRuns, s.NextRun = &api.JobStatus{JobIteration: &api.Version{}}, nil, jobrun.Next(&s.Spec, tx.Now())
	if s.Spec.Schedule == nil {
		jobrun.Begin(s, nil, tx.Now())
	}
}

// changeRuns completes a job whose spec replaces that of old. A job runs when its tasks change. One with a schedule runs only when it is
// due, or when that is forced.
func (from Source) changeRuns(tx *store.Tx, old, s *api.Service, forced bool) error {
	if !servicespec.IsJob(&s.Spec) {
		return nil
	}
	if !s.Spec.Schedule.Equal(old.Spec.Schedule) {
		s.NextRun = jobrun.Next(&s.Spec, tx.Now())
	}
	if s.Spec.Schedule != nil {
		if forced {
			jobrun.Begin(s, nil, tx.Now())
		}
		return nil
	}
	last := servicespec.LastJobRun(s)
	complete := last != nil && last.Outcome == api.JobRun_COMPLETE
	switch {
	case changesWork(old, &s.Spec.Task):
		return from.changeWork(tx, old, s)
	case complete && completions(&s.Spec) > completions(&old.Spec):
		jobrun.Change(s, last, &api.JobRun{Iteration: last.Iteration, DueAt: last.DueAt, StartedAt: last.StartedAt}) // it goes on with the rest
	}
	return nil
}

// changeWork begins a run with a new spec. Nobody who rotates a secret or goes back to an earlier version wants to repeat work that is
// complete, such as a migration.
func (from Source) changeWork(tx *store.Tx, old, s *api.Service) error {
	complete := servicespec.LastJobRun(old).GetOutcome() == api.JobRun_COMPLETE
	replacesTriedSpec := from != rotated && servicespec.LastJobRun(old) != nil && !store.Verbatim(tx)
	if complete || replacesTriedSpec {
		if err := recordSpecDigest(tx, old, s); err != nil {
			return err
		}
	}
	tried, err := runsWithSpec(s)
	if err != nil {
		return err
	}
	completedBefore := slices.ContainsFunc(tried, func(r *api.JobRun) bool { return r.Outcome == api.JobRun_COMPLETE })
	leftUndone := len(tried) > 0 && !completedBefore
	if from == rotated || from == Earlier && complete && !leftUndone {
		return nil
	}
	why := "not repeated: the job was rolled back to a spec that had completed"
	if servicespec.JobRuns(old) {
		why += "; the run with the later spec was stopped"
	}
	jobrun.Begin(s, nil, tx.Now()) // it ends the last run, and makes its tasks history
	if from == Earlier && completedBefore {
		jobrun.End(s, api.JobRun_COMPLETE, why, tx.Now())
	}
	return nil
}

// runsWithSpec returns the earlier runs of a job that had its present spec. A migration may be in a config, so the runs with the same
// secrets and configs count alone. If there are none, these were rotated, which is no new work.
func runsWithSpec(s *api.Service) ([]*api.JobRun, error) {
	work, err := servicespec.WorkDigest(&s.Spec.Task)
	data := servicespec.DataDigest(&s.Spec.Task)
	var similar, same []*api.JobRun
	for _, r := range s.JobRuns {
		if !bytes.Equal(r.SpecDigest, work) {
			continue
		}
		similar = append(similar, r)
		if bytes.Equal(r.DataDigest, data) {
			same = append(same, r)
		}
	}
	if len(same) > 0 {
		return same, err
	}
	return similar, err
}

// recordSpecDigest notes in the last run of a job with which spec it ran, before that spec is replaced.
func recordSpecDigest(tx *store.Tx, old, s *api.Service) (err error) {
	run := servicespec.LastJobRun(s)
	if len(run.SpecDigest) > 0 {
		return nil
	}
	recorded := run.Copy()
	recorded.SpecDigest, err = servicespec.WorkDigest(&old.Spec.Task)
	if !store.Verbatim(tx) {
		recorded.DataDigest = servicespec.DataDigest(&old.Spec.Task)
	}
	jobrun.Change(s, run, recorded)
	return err
}

// repeatsWithDocker reports whether an update through Docker's API must still begin a run. In Swarm every update does, and scripts rely
// on that. The jobs of stacks are left out, since every deployment updates all services, and so are jobs with a schedule.
func repeatsWithDocker(old, s *api.Service) bool {
	_, inStack := s.Spec.Annotations.Labels[store.StackLabel]
	hasBegun := !s.JobStatus.GetJobIteration().Equal(old.JobStatus.GetJobIteration())
	scaled := completions(&s.Spec) != completions(&old.Spec)
	scheduled := s.Spec.Schedule != nil || old.Spec.Schedule != nil // removing a schedule asks for fewer runs, not for one more
	return servicespec.IsJob(&s.Spec) && !scheduled && !inStack && !hasBegun && !scaled
}

// changesWork reports whether a job must run with a new spec for its tasks. Deploying with another tool never starts it again. Fresh
// registry credentials do, unless its work is complete.
func changesWork(old *api.Service, spec *api.TaskSpec) bool {
	complete := servicespec.LastJobRun(old).GetOutcome() == api.JobRun_COMPLETE
	sameLogin := spec.GetContainer().GetPullOptions().Equal(old.Spec.Task.GetContainer().GetPullOptions())
	return !servicespec.SameTasks(spec, &old.Spec.Task) || !complete && !sameLogin
}

func completions(s *api.ServiceSpec) uint64 { return s.GetReplicatedJob().GetTotalCompletions() }
