package validate

import "holdfast/api"

// MountsInSlot returns copies of some mounts, with the sources that they have in one slot of a service. The node and the task's ID are
// made up, so the results can only be compared with each other.
func MountsInSlot(s *api.Service, slot string, mounts []*api.Mount) (expanded []*api.Mount) {
	x := expansion{service: &s.Spec.Annotations}
	x.begin()
	x.context.Service.ID, x.context.Task.Slot = s.ID, slot

	for i, m := range mounts {
		m = m.Copy()
		m.Source = x.expand(m.Source, "mounts[%d].source", i)
		expanded = append(expanded, m)
	}
	return expanded
}
