package dockerview

import (
	"holdfast/api"
	"holdfast/internal/model/kinds"
)

// HasEvent reports whether Docker's clients get an event for the update of an object. They get none if the managers have only recorded
// something for themselves, such as the last address that a network has given out, or the progress of a rolling update.
func HasEvent(old, updated kinds.Object) bool {
	switch now := updated.(type) {
	case *api.Network:
		was, ok := old.(*api.Network)
		return !ok || !was.Spec.Equal(&now.Spec) || !was.DriverState.Equal(now.DriverState) || !was.IPAM.Equal(now.IPAM)
	case *api.Service:
		was, ok := old.(*api.Service)
		return !ok || serviceChanged(was, now)
	case *api.Node:
		was, ok := old.(*api.Node)
		return !ok || nodeChanged(was, now)
	}
	return true
}

func serviceChanged(was, now *api.Service) bool {
	return !was.Spec.Equal(&now.Spec) || was.UpdateStatus.GetState() != now.UpdateStatus.GetState() ||
		!was.SpecVersion.Equal(now.SpecVersion) || !was.PreviousSpecVersion.Equal(now.PreviousSpecVersion) ||
		!was.JobStatus.GetJobIteration().Equal(now.JobStatus.GetJobIteration())
}

func nodeChanged(was, now *api.Node) bool {
	return !was.Spec.Equal(&now.Spec) || !was.Description.Equal(now.Description) || !was.ManagerStatus.Equal(now.ManagerStatus) ||
		was.Role != now.Role || was.Status.State != now.Status.State || was.Status.Addr != now.Status.Addr
}
