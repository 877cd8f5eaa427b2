// Package orchestration is the group that judges tasks, services and rollouts from their stored state, for managers and ctl alike. It also
// parses placement constraints and schedules. Acting on a judgment is left to internal/manager/orchestrator.
package orchestration
