package page

import (
	"context"

	"holdfast/api"
	"holdfast/cmd/ctl/internal/deploy/glance"
)

// setting is a part of a service's spec, such as its mounts.
type setting struct {
	Name   string
	Values []settingValue
}

// settingValue is one line of a setting.
type settingValue struct {
	link
	Note string
}

// readSettings returns the settings of a service, with links to the objects that they name.
func readSettings(ctx context.Context, q *request, s *api.Service) (all []setting, _ error) {
	settings, err := glance.SettingsOf(ctx, q.client, s)
	for _, one := range settings {
		shown := setting{Name: one.Name}
		for _, v := range one.Values {
			value := settingValue{link{Text: v.Text}, v.Note}
			if v.Kind != nil {
				value.URL = address(v.Kind.Noun+"s", "text", v.Object)
			}
			shown.Values = append(shown.Values, value)
		}
		all = append(all, shown)
	}
	return all, err
}
