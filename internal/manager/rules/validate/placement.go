package validate

import (
	"fmt"

	"holdfast/api"
	"holdfast/internal/model/errcode"
	"holdfast/internal/model/orchestration/constraint"
)

// Placement checks constraints and preferences. p may be nil.
func Placement(path string, p *api.Placement) error {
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
		if pref.GetSpread() == nil {
			return errcode.Empty.At(fmt.Sprintf("%s.preferences[%d]", path, i)).WithHint("set spread.spread_descriptor")
		}
	}
	return nil
}
