package compose

import (
	"github.com/compose-spec/compose-go/v2/types"

	"holdfast/api"
	"holdfast/internal/model/orchestration/constraint"
)

func placement(f *firstError, path string, p types.Placement) *api.Placement {
	if len(p.Constraints)+len(p.Preferences) == 0 && p.MaxReplicas == 0 {
		return nil
	}
	path += ".placement"
	spec := &api.Placement{Constraints: p.Constraints, MaxReplicas: p.MaxReplicas}
	for i, c := range p.Constraints {
		if _, err := constraint.Parse(c); err != nil {
			f.fail("%s.constraints[%d]: %s; %s", path, i, err.Msg, err.Hint)
		}
	}
	for _, preference := range p.Preferences {
		spec.Preferences = append(spec.Preferences, &api.PlacementPreference{
			Preference: &api.PlacementPreference_Spread{
				Spread: &api.SpreadOver{SpreadDescriptor: preference.Spread},
			},
		})
	}
	return spec
}
