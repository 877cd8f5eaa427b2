package metrics

import (
	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/internal/cli/display"
	"holdfast/internal/manager/leader"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/servicespec"
	"holdfast/manager/state/store"
)

const leaderOnly = " Reported only by the leader."

// objectFamilies returns the metrics of single services, stacks and nodes.
func objectFamilies() []family {
	return []family{
		perService("holdfast_service_tasks_wanted", "Number of tasks that a service should run.",
			func(h *serviceHealth, emit emit) { emit(float64(h.replicas.Desired)) }),
		perService("holdfast_service_tasks_running", "Number of running tasks of a service, without those on nodes that are down.",
			func(h *serviceHealth, emit emit) { emit(float64(h.replicas.Running)) }),
		perService("holdfast_service_state", "Always 1. The label has the state of a service, as the web UI shows it.",
			func(h *serviceHealth, emit emit) { emit(1, string(h.state)) }, "state"),
		perService("holdfast_service_update_state", "Always 1. The label has the state of a service's last update.", updateState, "state"),
		perService("holdfast_service_restarts", "Highest number of restarts among the slots of a service that have failed recently.",
			func(h *serviceHealth, emit emit) { emit(float64(h.restarts)) }),
		perService("holdfast_service_slots_waiting_for_data", "Number of a service's slots that wait for the node with their data.",
			func(h *serviceHealth, emit emit) {
				if len(h.awaited) == 0 {
					emit(0, "")
				}
				for node, slots := range h.awaited {
					emit(float64(slots), node)
				}
			}, "node"),
		perService("holdfast_service_rollback_timestamp_seconds", "When a service's last update was rolled back automatically, or 0.",
			func(h *serviceHealth, emit emit) { emit(float64(rolledBackAt(h.Service).GetSeconds())) }),

		perService("holdfast_job_last_success_timestamp_seconds", "When the last successful run of a job ended, or 0.", lastSuccess),
		perService("holdfast_job_next_run_timestamp_seconds", "When the next run of a scheduled job is due.",
			func(h *serviceHealth, emit emit) {
				if at := nextRun(h.Service); at != nil {
					emit(float64(at.Seconds))
				}
			}),
		perService("holdfast_job_skipped_runs", "Number of scheduled runs that were skipped because the current run is still active.",
			func(h *serviceHealth, emit emit) {
				if h.Spec.Schedule != nil {
					emit(float64(skippedRuns(h.Service)))
				}
			}),

		gauge("holdfast_stack_outcome", "Always 1. The label has the outcome of a stack's newest release."+leaderOnly,
			stackOutcomes, "stack", "outcome"),
		gauge("holdfast_stack_rollback_timestamp_seconds", "When a stack's newest release has rolled back a failed one, or 0."+leaderOnly,
			stackRollbacks, "stack"),
		gauge("holdfast_node_state", "Always 1. The labels have the state and the availability of a node."+leaderOnly,
			nodeStates, "id", "node", "kind", "state", "availability"),

		gauge("holdfast_objects_omitted", "Number of objects that have no series, because there are too many of their kind."+leaderOnly,
			func(v *view, emit emit) {
				for kind, n := range v.objects.omitted {
					emit(float64(n), kind)
				}
			}, "kind"),
		gauge("holdfast_services_estimated", "Number of services whose state is estimated from the numbers of their tasks."+leaderOnly,
			func(v *view, emit emit) {
				if v.node.Leading {
					emit(float64(v.objects.estimated))
				}
			}),
	}
}

// perService makes a family with the labels of a service, followed by more. The ID keeps services apart whose names give the same label.
func perService(name, help string, read func(*serviceHealth, emit), more ...string) family {
	return gauge(name, help+leaderOnly, func(v *view, emit emit) {
		for _, h := range v.objects.services {
			read(h, func(value float64, labels ...string) {
				own := []string{labelValue(h.ID), labelValue(h.Spec.Annotations.Name), stackOf(h.Spec.Annotations)}
				emit(value, append(own, labels...)...)
			})
		}
	}, append([]string{"id", "service", "stack"}, more...)...)
}

func updateState(h *serviceHealth, emit emit) {
	if state := h.UpdateStatus.GetState(); state != api.UpdateStatus_UNKNOWN {
		emit(1, display.Word(state))
	} else {
		emit(1, "none")
	}
}

// rolledBackAt returns the time of the last change of a service's spec if that was an automatic rollback, and otherwise nil.
func rolledBackAt(s *api.Service) *types.Timestamp {
	if !progress.WasRolledBack(s) {
		return nil
	}
	return store.SpecAt(&s.Meta)
}

func lastSuccess(h *serviceHealth, emit emit) {
	for _, run := range h.JobRuns {
		if run.Outcome == api.JobRun_COMPLETE {
			emit(float64(run.EndedAt.GetSeconds()))
			return
		}
	}
	if servicespec.IsJob(&h.Spec) {
		emit(0)
	}
}

// nextRun returns when a job is due, or nil if it has no active schedule.
func nextRun(s *api.Service) *types.Timestamp {
	if s.Spec.Schedule == nil || s.Spec.Schedule.Suspended {
		return nil
	}
	return s.NextRun
}

// skippedRuns returns the number of runs that a job's active run has displaced. A skipped run moves the time of the next one, so that time
// alone does not show that a job hangs.
func skippedRuns(s *api.Service) (n int) {
	if !servicespec.JobRuns(s) || progress.IsStopped(s) {
		return 0
	}
	for s.JobRuns[n].Outcome == api.JobRun_SKIPPED {
		n++
	}
	return n
}

func stackOutcomes(v *view, emit emit) {
	for _, r := range v.objects.releases {
		outcome := "pending"
		switch {
		case r.Failure != "":
			outcome = "failed"
		case r.SucceededAt != nil:
			outcome = "succeeded"
		case !v.cluster.GetSpec().Controllers: // only the controllers judge releases
			outcome = "unknown"
		}
		emit(1, stackOf(r.Annotations), outcome)
	}
}

func stackRollbacks(v *view, emit emit) {
	for _, r := range v.objects.releases {
		var at int64
		if isAutomaticRollback(r) {
			at = r.Meta.CreatedAt.GetSeconds()
		}
		emit(float64(at), stackOf(r.Annotations))
	}
}

func isAutomaticRollback(r *api.Release) bool { return r.RollbackOf != 0 && r.Actor == leader.Caller }

func nodeStates(v *view, emit emit) {
	for _, n := range v.objects.nodes {
		kind := "manager"
		if kinds.IsWorker(n) {
			kind = "engine"
		}
		emit(1, labelValue(n.ID), labelValue(store.Nodes.Name(n)), kind, display.Word(n.Status.State), display.Word(n.Spec.Availability))
	}
}
