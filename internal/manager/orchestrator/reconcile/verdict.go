package reconcile

import (
	"slices"
	"time"

	"holdfast/api"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/model/orchestration/verdict"
	"holdfast/manager/state/store"
)

// This file keeps Service.Verdict up to date between two changes of the spec. Package verdict has the rules.

// updateVerdict judges the present spec by the drafts of its tasks. A service whose last change has opened no verdict gets none.
func (p *pass) updateVerdict() {
	if p.service.Verdict == nil || p.isAtRest() {
		return
	}

	next, again := verdict.Judge(&p.service, p.evidence())
	p.service.Verdict = next
	if !next.Converged {
		p.wakeAt(again)
	}
}

// isAtRest reports whether nothing can have changed a verdict, which spares most passes a second comparison of all specs.
func (p *pass) isAtRest() bool {
	hasCrashed := func(s *slot) bool {
		return s.current != nil && (s.current.SlotState.Crashes > 0 || task.Ended(s.current.Task))
	}
	v := p.service.Verdict
	return v.State == api.Verdict_STABLE && v.Converged && p.rollout.idle() && !slices.ContainsFunc(p.slots.all, hasCrashed)
}

// isStable reports whether the present spec has worked.
func (p *pass) isStable() bool {
	v, _ := verdict.Current(&p.service, p.evidence)
	return v.State == api.Verdict_STABLE
}

func (p *pass) evidence() verdict.Evidence {
	e := verdict.Evidence{Node: p.in.Cluster.Node, FailedJob: p.in.Dependency.FailedJob, Now: p.clock.now, IsConfirmed: p.isConfirmed}
	e.HasEngines = p.spec.isGlobal() && len(p.in.Cluster.Workers()) > 0
	for _, s := range p.slots.all {
		for _, t := range s.tasks {
			e.Tasks = append(e.Tasks, t.Task)
		}
	}
	return e
}

// isConfirmed implements verdict.Evidence.IsConfirmed. Heartbeats cause no pass, so it asks for another one if the answer is no.
func (p *pass) isConfirmed(stored *api.Task) bool {
	t := &draft{Task: stored, node: p.in.Cluster.Node(stored.NodeID)}
	if !p.clock.awaitsNews(t) && p.clock.isConfirmed(t, verdict.ConfirmationDue(&p.service, stored, t.node)) {
		return true
	}

	const soon = 200 * time.Millisecond
	if !p.service.Verdict.GetConverged() {
		end := store.Time(t.RunningAt).Add(progress.Monitor(&p.service))
		p.wakeAt(p.clock.now.Add(min(max(soon, p.clock.now.Sub(end)), evidencePoll)))
	}
	return false
}
