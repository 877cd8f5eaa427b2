package dockerview

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/orchestration/taskreason"
)

// Service returns a service with its update as Docker's clients see it. The result is s itself, or a shallow copy.
func Service(s *api.Service) *api.Service {
	if s.UpdateStatus == nil && !progress.IsStopped(s) {
		return s
	}
	shown := *s
	shown.UpdateStatus = updateStatus(s)
	if earlier := progress.ShownTasks(s); earlier != nil {
		shown.Spec = *kinds.WithTasks(&s.Spec, earlier)
	}

	if progress.IsBlocked(s) {
		addLabel(&shown.Spec, kinds.FailedUpdateLabel)
	}
	if progress.IsStopped(s) {
		addLabel(&shown.Spec, kinds.StoppedLabel)
	}
	return &shown
}

// addLabel changes a shallow copy of a spec.
func addLabel(spec *api.ServiceSpec, label string) {
	labels := map[string]string{label: "true"}
	maps.Copy(labels, spec.Annotations.Labels)
	spec.Annotations.Labels = labels
}

// updateStatus returns the status with Swarm's message for a completed rollback. The reason for an automatic rollback follows that message.
//
// An update that was dismissed is left out. So is that of a service without replicas, which Swarm would not have either. The docker CLI
// would report a pause as the error of its scaling, and after a completion it would not give the containers time to stop.
func updateStatus(s *api.Service) *api.UpdateStatus {
	// After an update, the docker CLI would wait for the tasks of a stopped service for ever.
	isScaledToZero := s.Spec.GetReplicated() != nil && s.Spec.GetReplicated().Replicas == 0
	if progress.IsStopped(s) && !isScaledToZero {
		how := "docker service update --label-rm " + kinds.StoppedLabel + " " + s.Spec.Annotations.Name
		return &api.UpdateStatus{State: api.UpdateStatus_PAUSED, StartedAt: s.StoppedAt, Message: "the service is stopped; to start it: " + how}
	}

	if progress.IsHidden(s) || (isScaledToZero && !progress.IsRollback(s.UpdateStatus)) {
		return nil
	}

	// A pause is the only state that ends the wait of the docker CLI.
	if s.Verdict.GetCause() == api.Verdict_FAILED_JOB && !progress.IsPaused(s.UpdateStatus) {
		status := *s.UpdateStatus
		status.State, status.Message = api.UpdateStatus_PAUSED, "update paused because "+s.Verdict.Reason
		return &status
	}

	if s.UpdateStatus.GetState() != api.UpdateStatus_ROLLBACK_COMPLETED {
		return s.UpdateStatus
	}
	const completed = "rollback completed"
	status := *s.UpdateStatus
	if strings.HasPrefix(status.Message, progress.RolledBack) {
		status.Message = completed + ": " + status.Message
	} else {
		status.Message = completed
	}
	return &status
}

// Task returns a task with Swarm's wording of the statuses that managers write. The result is t itself, or a shallow copy.
func Task(t *api.Task) *api.Task { return new(Wordings).Task(t) }

// Wordings rewords the statuses of a list of tasks. Pending tasks mostly have the same status as the task before them, and rewording that
// takes long, so it remembers the last one. The zero value is ready to use, by one goroutine.
type Wordings struct{ stored, shown texts }

type texts struct{ message, err string }

// Of returns the message and the error of a task's status in Swarm's words.
func (w *Wordings) Of(s *api.TaskStatus) (message, reason string) {
	stored := texts{s.Message, s.Err}
	if s.State != api.TaskState_PENDING || s.Err == "" {
		shown := reword(s)
		return shown.message, shown.err
	}
	if stored != w.stored {
		w.stored, w.shown = stored, reword(s)
	}
	return w.shown.message, w.shown.err
}

// Task is like the function Task.
func (w *Wordings) Task(t *api.Task) *api.Task {
	message, reason := w.Of(&t.Status)
	if message == t.Status.Message && reason == t.Status.Err {
		return t
	}
	shown := *t
	shown.Status.Message, shown.Status.Err = message, reason
	return &shown
}

func reword(s *api.TaskStatus) texts {
	const scheduling = "pending task scheduling"
	reason := s.Reason
	// A code counts only in its own state, since a client may have changed the state and left the code.
	switch code, pending := reason.GetCode(), s.State == api.TaskState_PENDING; {
	case s.State == api.TaskState_NEW && s.Message == "":
		return texts{"created", s.Err}
	case pending && code == taskreason.NoEngine:
		return texts{scheduling, "no suitable node: " + s.Err}
	case pending && code == taskreason.NoSuitableNode:
		return texts{scheduling, noSuitableNode(reason.Refusals, s.Err)}
	case pending && (code == taskreason.Unscheduled || code == taskreason.AwaitsData || s.Message == "" || s.Message == "created"):
		return texts{scheduling, s.Err}
	case s.State == api.TaskState_ASSIGNED && code == taskreason.Assigned:
		return texts{"scheduler assigned task to node", s.Err}
	case s.State == api.TaskState_ORPHANED && code == taskreason.NodeRemoved:
		return texts{"Task belonged to a node that has been deleted", s.Err}
	}
	return texts{s.Message, s.Err}
}

// noSuitableNode returns Swarm's text for some refusals. The scheduler's own text follows it if that is more precise.
func noSuitableNode(refusals []*api.NodeRefusal, own string) string {
	const none = "no suitable node"
	counts, details := map[string]int{}, ""
	for _, r := range refusals {
		format, exact := swarmRefusal(r.GetCode())
		counts[format] += int(r.GetNodes())
		if !exact {
			details = ": " + strings.TrimPrefix(own, none+": ") // which would only repeat Swarm's words
		}
	}
	formats := slices.SortedFunc(maps.Keys(counts), func(a, b string) int { return cmp.Or(counts[b]-counts[a], cmp.Compare(a, b)) })
	for i, format := range formats { // Swarm begins with the most frequent one
		nodes := fmt.Sprint(counts[format], " nodes")
		if counts[format] == 1 {
			nodes = "1 node"
		}
		formats[i] = strings.Replace(format, "{nodes}", nodes, 1)
	}
	return none + " (" + strings.Join(formats, "; ") + ")" + details
}

// swarmRefusal returns Swarm's words for why nodes refuse a task, and whether they say as much as the scheduler's.
func swarmRefusal(code string) (format string, exact bool) {
	switch code {
	case taskreason.Constraint: // scripts compare Swarm's whole text, so the constraint is left out
		return "scheduling constraints not satisfied on {nodes}", true
	case taskreason.Platform:
		return "unsupported platform on {nodes}", true
	case taskreason.Resources:
		return "insufficient resources on {nodes}", true
	case taskreason.MaxReplicas:
		return "max replicas per node limit exceed", true
	case taskreason.HostPort:
		return "host-mode port already in use on {nodes}", true
	case taskreason.Plugin:
		return "missing plugin on {nodes}", false
	}
	return "{nodes} not available for new tasks", false
}
