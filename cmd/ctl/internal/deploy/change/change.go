// Package change has the changes to objects that both a command and "ctl ui" make. Functions without a client only edit an object.
package change

import (
	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/cli/display"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/servicespec"
)

// Replicas sets the number of tasks of a service or a job.
func Replicas(s *api.ServiceSpec, n uint64) error {
	switch mode := s.Mode.(type) {
	case *api.ServiceSpec_Replicated, nil:
		s.Mode = &api.ServiceSpec_Replicated{Replicated: &api.ReplicatedService{Replicas: n}}
	case *api.ServiceSpec_ReplicatedJob:
		job := mode.ReplicatedJob
		if job.MaxConcurrent == job.TotalCompletions { // no limit of its own, so it follows the number of tasks
			job.MaxConcurrent = n
		}
		job.TotalCompletions = n
	default:
		return errkind.Field("replicas", "a global service has one task on each node and cannot be scaled")
	}
	return nil
}

// Pause pauses the update or the rollback of a service.
func Pause(s *api.Service) error {
	switch u := s.UpdateStatus; {
	case progress.AwaitsPromotion(u): // it is no longer promoted automatically
		u.Message, u.Canary = progress.UpdatePausedByUser, nil
	case u.GetState() == api.UpdateStatus_UPDATING:
		u.State, u.Message = api.UpdateStatus_PAUSED, progress.UpdatePausedByUser
	case u.GetState() == api.UpdateStatus_ROLLBACK_STARTED:
		u.State, u.Message = api.UpdateStatus_ROLLBACK_PAUSED, progress.RollbackPausedByUser
	default:
		return refused(s, "no update is in progress")
	}
	s.UpdateStatus.PausedByUser = true
	return nil
}

// Resume lets a paused update or rollback go on.
func Resume(s *api.Service) error {
	switch name := s.Spec.Annotations.Name; {
	case progress.AwaitsPromotion(s.UpdateStatus):
		return errkind.New(errkind.Refused, "the update is held at the canary stage").On("service", name).
			WithHint("to replace the other tasks: ctl service promote %s", name)
	case !progress.IsPaused(s.UpdateStatus):
		return refused(s, "the update is not paused")
	}
	s.UpdateStatus = progress.Resumed(s.UpdateStatus)
	return nil
}

// Promote lets an update that is held after its canaries replace the other tasks.
func Promote(s *api.Service) error {
	u := s.UpdateStatus
	if !progress.AwaitsPromotion(u) {
		return refused(s, "no update is held at the canary stage")
	}
	s.UpdateStatus = progress.Promoted(u)
	return nil
}

func refused(s *api.Service, why string) error {
	name := s.Spec.Annotations.Name
	return errkind.New(errkind.Refused, "%s", why).On("service", name).WithHint("to see the service's status: ctl service why %s", name)
}

// Restart makes a rolling update replace the tasks of a service. All new tasks get the current spec, so it would also finish an update
// that was stopped.
func Restart(s *api.Service) error {
	switch name := s.Spec.Annotations.Name; {
	case servicespec.IsJob(&s.Spec):
		return errkind.New(errkind.Refused, "is a job, which can be run but not restarted").On("service", name).
			WithHint("to run it now: ctl service update --force %s", display.ShellWord(name))
	case progress.IsPaused(s.UpdateStatus):
		return errkind.New(errkind.Refused, "has a paused update, which a restart would continue").On("service", name).
			WithHint("resume, promote or roll back the update first; to see its state: ctl service why %s", display.ShellWord(name))
	}
	s.Spec.Task.ForceUpdate++
	return nil
}
