package glance

import (
	"slices"

	"holdfast/internal/model/orchestration/servicestate"
)

// PartlyStopped is the state of a stack in which only some services are stopped.
const PartlyStopped servicestate.State = "partly stopped"

// StackState returns the state of the service that needs the most attention. It returns "" for a stack without services.
func StackState(services []*Service) servicestate.State {
	if urgent := MostUrgentFirst(services); len(urgent) > 0 {
		return urgent[0].State
	}

	isStopped := func(s *Service) bool { return s.State == servicestate.Stopped }
	if others := slices.DeleteFunc(slices.Clone(services), isStopped); len(others) > 0 && len(others) < len(services) {
		return PartlyStopped
	}

	// A stack that serves is running, whatever its jobs do.
	for _, state := range []servicestate.State{servicestate.Running, servicestate.Scheduled, servicestate.Complete} {
		if slices.ContainsFunc(services, func(s *Service) bool { return s.State == state }) {
			return state
		}
	}
	if len(services) == 0 {
		return ""
	}
	return services[0].State
}
