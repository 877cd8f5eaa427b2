package servicelist

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/internal/cli/display"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/orchestration/servicestate"
	"holdfast/internal/model/servicespec"
)

// replicas returns the running and desired tasks of a service, such as "2/3".
func (f Facts) replicas(s *api.Service) string {
	status := f.Statuses[s.ID]
	if !f.Confirmed {
		return fmt.Sprintf("?/%d", status.GetDesiredTasks())
	}
	text := fmt.Sprintf("%d/%d", status.GetRunningTasks(), status.GetDesiredTasks())
	if job := s.Spec.GetReplicatedJob(); job != nil {
		text += fmt.Sprintf(" (%d/%d completed)", status.GetCompletedTasks(), job.TotalCompletions)
	}
	return text
}

// note says why tasks are missing, or else how the runs of a job stand if it has a schedule or has failed.
func (f Facts) note(s *api.Service) string {
	// The old tasks of an update that has stopped may all be running, so nothing else in the row shows it.
	updates := map[servicestate.State]string{
		servicestate.Canary: "canary: waiting for ctl service promote", servicestate.Paused: "update paused: waiting for ctl service resume",
		servicestate.UpdateFailed: "update failed", servicestate.RollbackFailed: "rollback failed", servicestate.Stopped: "stopped",
	}
	var notes []string
	if update := updates[servicestate.OfRollout(s)]; update != "" {
		notes = append(notes, update)
	}
	if missing := f.Statuses[s.ID].GetNote(); missing != "" && f.Confirmed {
		notes = append(notes, missing)
	}

	runsMatter := s.Spec.Schedule != nil || servicespec.LastJobRun(s).GetOutcome() == api.JobRun_FAILED
	if len(notes) == 0 && runsMatter {
		notes = progress.Runs(s)
	}
	return strings.Join(notes, "; ")
}

// Ports returns all ports of a service, with their targets.
func Ports(s *api.Service) string {
	var all []string
	for _, p := range kinds.ServicePorts(s) {
		target := fmt.Sprintf("%d/%s", p.TargetPort, display.Word(p.Protocol))
		if p.PublishedPort != 0 {
			target = fmt.Sprintf("*:%d->%s", p.PublishedPort, target)
		}
		all = append(all, target)
	}
	return strings.Join(all, ", ")
}

// firstPorts returns the first port or range of ports at which a service is reached, and the number of the others: "7000-7005 +2".
func firstPorts(s *api.Service) string {
	type portRange struct {
		first, last uint32
		protocol    api.PortConfig_Protocol
	}

	var ranges []portRange
	for _, p := range slices.SortedFunc(slices.Values(kinds.ServicePorts(s)), comparePorts) {
		last := len(ranges) - 1
		continues := last >= 0 && ranges[last].protocol == p.Protocol && ranges[last].last != 0 && ranges[last].last+1 == p.PublishedPort
		if continues {
			ranges[last].last++
		} else {
			ranges = append(ranges, portRange{p.PublishedPort, p.PublishedPort, p.Protocol})
		}
	}

	if len(ranges) == 0 {
		return ""
	}

	first := ranges[0]
	text := fmt.Sprint(first.first)
	if first.first == 0 {
		text = "random"
	} else if first.last > first.first {
		text += fmt.Sprint("-", first.last)
	}
	if first.protocol != api.PortConfig_TCP {
		text += "/" + display.Word(first.protocol)
	}

	if more := len(ranges) - 1; more > 0 {
		text += fmt.Sprint(" +", more)
	}
	return text
}

func comparePorts(a, b *api.PortConfig) int {
	return cmp.Or(cmp.Compare(a.Protocol, b.Protocol), cmp.Compare(a.PublishedPort, b.PublishedPort))
}
