package compose

import (
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"holdfast/api"
	"holdfast/internal/constraint"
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
	for i, preference := range p.Preferences {
		if strings.TrimSpace(preference.Spread) == "" {
			f.fail("%s.preferences[%d].spread: is empty; set it to what to spread over, such as node.labels.zone", path, i)
		}
		spec.Preferences = append(spec.Preferences, &api.PlacementPreference{
			Preference: &api.PlacementPreference_Spread{
				Spread: &api.SpreadOver{SpreadDescriptor: preference.Spread},
			},
		})
	}
	return spec
}
