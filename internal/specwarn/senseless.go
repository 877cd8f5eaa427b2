package specwarn

import (
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/internal/kinds"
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
		{kinds.IsJob(s) && s.Rollback != nil, "the rollback config has no effect: a job has no tasks to replace"},
		{s.Rollback.GetFailureAction() == api.UpdateConfig_ROLLBACK, "a rollback is not rolled back: if it fails, it pauses"},
		{ratio < 0 || ratio > 1, "the max failure ratio of the rollback config is not from 0 to 1"},
		{slices.ContainsFunc(reserved, isNamed), "no task will start: a generic resource is reserved by its name; reserve a number"},
		{slices.ContainsFunc(s.Task.Placement.GetPreferences(), isBlank), "an empty placement preference has no effect"},
		{listed > len(kinds.NetworksOf(s)), "a network is listed twice: the first entry counts"},
	} {
		if w.applies {
			all = append(all, w.text)
		}
	}
	return all
}
