package rules

import (
	"fmt"
	"strings"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/constraint"
)

func checkPlacement(path string, p *api.Placement) error {
	if p == nil {
		return nil
	}
	for i, c := range p.Constraints {
		if _, err := constraint.Parse(c); err != nil {
			err.Field = fmt.Sprintf("%s.constraints[%d]", path, i)
			return err
		}
	}
	for i, pref := range p.Preferences {
		at := fmt.Sprintf("%s.preferences[%d]", path, i)
		if pref.GetSpread() == nil {
			return errkind.Field(at, "is empty").WithHint("set spread.spread_descriptor")
		}
		if strings.TrimSpace(pref.GetSpread().SpreadDescriptor) == "" {
			return errkind.Field(at+".spread.spread_descriptor", "is empty").
				WithHint("set it to what tasks are spread over, such as node.labels.zone")
		}
	}
	return nil
}
