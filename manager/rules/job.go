package rules

import (
	"bytes"
	"slices"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/kinds"
	"holdfast/internal/schedule"
	"holdfast/manager/state/store"
)

// maxRuns is the number of runs that are kept of a job.
const maxRuns = 20

func checkJob(spec *api.ServiceSpec) error {
	if spec.Update != nil {
		return errkind.Field("spec.update", "a job cannot have an update config")
	}
	return nil
}

func checkSchedule(tx store.ReadTx, spec *api.ServiceSpec) error {
	s := spec.Schedule
	if s == nil {
		return nil
	}
	if !kinds.IsJob(spec) {
		return errkind.Field("spec.schedule", "is for jobs only").WithHint("create a service with the mode replicated-job or global-job")
	}
	zone, err := schedule.Zone(s.TimeZone)
	if err != nil {
		return errkind.Field("spec.schedule.time_zone", "%v", err)
	}
	if _, err := schedule.Parse(s.Cron, zone); err != nil {
		return errkind.Field("spec.schedule.cron", "%v", err)
	}
	if !schedule.IsPlain(s.Cron) && store.FormatOf(tx) < store.FormatSlots {
		return errkind.Field("spec.schedule.cron", "cannot contain weekday 7 or a time zone until all managers are upgraded").
			WithHint("write 0 for Sunday, and use --time-zone")
	}
	return checkEnum("spec.schedule.overlap", s.Overlap, api.Schedule_Overlap_name)
}

// createRuns completes a new service. A job runs at once, unless it has a schedule.
func createRuns(tx *store.Tx, s *api.Service) {
	if !kinds.IsJob(&s.Spec) {
		return
	}
	s.JobStatus, s.JobRuns, s.NextRun = &api.JobStatus{JobIteration: &api.Version{}}, nil, NextRun(&s.Spec, tx.Now())
	if s.Spec.Schedule == nil {
		BeginRun(s, nil, tx.Now())
	}
}

// changeRuns completes a job whose spec replaces that of old. A job runs when its tasks change. One with a schedule runs only when it is
// due, or when that is forced.
func (from Source) changeRuns(tx *store.Tx, old, s *api.Service, forced bool) error {
	if !kinds.IsJob(&s.Spec) {
		return nil
	}
	if !s.Spec.Schedule.Equal(old.Spec.Schedule) {
		s.NextRun = NextRun(&s.Spec, tx.Now())
	}
	if s.Spec.Schedule != nil {
		if forced {
			BeginRun(s, nil, tx.Now())
		}
		return nil
	}
	last := kinds.LastRun(s)
	complete := last != nil && last.Outcome == api.JobRun_COMPLETE
	switch {
	case changesWork(old, &s.Spec.Task):
		return from.changeWork(tx, old, s)
	case complete && completions(&s.Spec) > completions(&old.Spec):
		changeRun(s, last, &api.JobRun{Iteration: last.Iteration, DueAt: last.DueAt, StartedAt: last.StartedAt}) // it goes on with the rest
	}
	return nil
}

// changeWork begins a run with a new spec. Nobody who rotates a secret or goes back to an earlier version wants to repeat work that is
// complete, such as a migration.
func (from Source) changeWork(tx *store.Tx, old, s *api.Service) error {
	complete := kinds.LastRun(old).GetOutcome() == api.JobRun_COMPLETE
	if complete {
		if err := recordSpecDigest(tx, old, s); err != nil {
			return err
		}
	}
	if from == rotated || from == Earlier && complete {
		return nil
	}
	digest, err := kinds.WorkDigest(&s.Spec.Task)
	if err != nil {
		return err
	}
	completedBefore := slices.ContainsFunc(s.JobRuns, func(r *api.JobRun) bool { return bytes.Equal(r.SpecDigest, digest) })
	BeginRun(s, nil, tx.Now()) // it ends the last run, and makes its tasks history
	if from == Earlier && completedBefore {
		EndRun(s, api.JobRun_COMPLETE, "not repeated: the job was rolled back to a spec that had completed", tx.Now())
	}
	return nil
}

// recordSpecDigest notes in the completed last run of a job with which spec it ran, before that spec is replaced.
func recordSpecDigest(tx *store.Tx, old, s *api.Service) (err error) {
	run := kinds.LastRun(s)
	if store.FormatOf(tx) < store.FormatCanaries || len(run.SpecDigest) > 0 {
		return nil
	}
	recorded := run.Copy()
	recorded.SpecDigest, err = kinds.WorkDigest(&old.Spec.Task)
	changeRun(s, run, recorded)
	return err
}

// repeatsWithDocker reports whether an update through Docker's API must still begin a run. In Swarm every update does, and scripts rely
// on that. The jobs of stacks are left out, since every deployment updates all services, and so are jobs with a schedule.
func repeatsWithDocker(old, s *api.Service) bool {
	_, inStack := s.Spec.Annotations.Labels[store.StackLabel]
	hasBegun := !s.JobStatus.GetJobIteration().Equal(old.JobStatus.GetJobIteration())
	scaled := completions(&s.Spec) != completions(&old.Spec)
	return kinds.IsJob(&s.Spec) && s.Spec.Schedule == nil && !inStack && !hasBegun && !scaled
}

// changesWork reports whether a job must run with a new spec for its tasks. Deploying with another tool never starts it again. Fresh
// registry credentials do, unless its work is complete.
func changesWork(old *api.Service, spec *api.TaskSpec) bool {
	complete := kinds.LastRun(old).GetOutcome() == api.JobRun_COMPLETE
	sameLogin := spec.GetContainer().GetPullOptions().Equal(old.Spec.Task.GetContainer().GetPullOptions())
	return !kinds.SameTasks(spec, &old.Spec.Task) || !complete && !sameLogin
}

func completions(s *api.ServiceSpec) uint64 { return s.GetReplicatedJob().GetTotalCompletions() }

// NextRun returns when a job is due first after another time, or nil if its schedule does not say so.
func NextRun(spec *api.ServiceSpec, after time.Time) *types.Timestamp {
	if spec.Schedule == nil || spec.Schedule.Suspended {
		return nil
	}
	s, err := schedule.Of(spec.Schedule)
	if err != nil { // impossible: the rules have checked it, and all managers know the same time zones
		return nil
	}
	if at := s.Next(after); !at.IsZero() {
		return store.Timestamp(at)
	}
	return nil
}

// BeginRun lets a job run now. due is when its schedule wanted that, or nil if somebody wants it. A run that goes on is replaced.
func BeginRun(s *api.Service, due *types.Timestamp, now time.Time) {
	why := "the service was changed"
	if due != nil {
		why = "the next run was due"
	}
	EndRun(s, api.JobRun_REPLACED, why, now)
	s.JobStatus = &api.JobStatus{
		JobIteration: &api.Version{Index: s.JobStatus.GetJobIteration().GetIndex() + 1}, LastExecution: store.Timestamp(now),
	}
	AddRun(s, &api.JobRun{Iteration: s.JobStatus.JobIteration, DueAt: due, StartedAt: s.JobStatus.LastExecution})
}

// EndRun ends the run of a job, if one goes on.
func EndRun(s *api.Service, outcome api.JobRun_Outcome, why string, now time.Time) {
	if kinds.Runs(s) {
		run := kinds.LastRun(s)
		next := run.Copy()
		next.Outcome, next.Message, next.EndedAt = outcome, why, store.Timestamp(now)
		changeRun(s, run, next)
	}
}

func changeRun(s *api.Service, from, to *api.JobRun) {
	s.JobRuns = slices.Clone(s.JobRuns)
	s.JobRuns[slices.Index(s.JobRuns, from)] = to
}

// AddRun records a run. The oldest ones are forgotten, but not the last one that has begun.
func AddRun(s *api.Service, run *api.JobRun) {
	s.JobRuns = append([]*api.JobRun{run}, s.JobRuns...)
	if last := len(s.JobRuns) - 1; last == maxRuns {
		if s.JobRuns[last] == kinds.LastRun(s) {
			last--
		}
		s.JobRuns = slices.Delete(s.JobRuns, last, last+1)
	}
}
