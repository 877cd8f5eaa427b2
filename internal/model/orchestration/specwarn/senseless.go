package specwarn

import (
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/servicespec"
)

// senseless returns the warnings about what is accepted only because a stock swarm accepts it.
func senseless(s *api.ServiceSpec) (all []string) {
	reserved, ratio := s.Task.Resources.GetReservations().GetGeneric(), s.Rollback.GetMaxFailureRatio()
	isNamed := func(r *api.GenericResource) bool { return r.GetNamedResourceSpec() != nil }
	isBlank := func(p *api.PlacementPreference) bool {
		return strings.TrimSpace(p.GetSpread().GetSpreadDescriptor()) == ""
	}
	listed := len(s.Task.Networks)
	if listed == 0 {
		listed = len(s.Networks)
	}
	for _, w := range []struct {
		applies bool
		text    string
	}{
		{servicespec.IsJob(s) && s.Rollback != nil, "the rollback config has no effect: a job has no tasks to replace"},
		{
			s.Rollback.GetFailureAction() == api.UpdateConfig_ROLLBACK,
			"the failure action rollback has no effect in the rollback config: a failed rollback pauses",
		},
		{ratio < 0 || ratio > 1, "the max failure ratio of the rollback config is not between 0 and 1"},
		{slices.ContainsFunc(reserved, isNamed), "no task will start: generic resources must be reserved by count, not by name"},
		{slices.ContainsFunc(s.Task.Placement.GetPreferences(), isBlank), "an empty placement preference has no effect"},
		{listed > len(kinds.NetworksOf(s)), "a network is listed twice: only the first entry is used"},
	} {
		if w.applies {
			all = append(all, w.text)
		}
	}
	return all
}
