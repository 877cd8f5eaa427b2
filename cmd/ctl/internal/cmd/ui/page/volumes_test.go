package page

import (
	"testing"

	"holdfast/api"
)

func TestSizeText(t *testing.T) {
	for want, c := range map[string]struct{ actual, least, most int64 }{
		"":                       {},
		"3GiB":                   {actual: 3 << 30, least: 1 << 30},
		"1GiB requested":         {least: 1 << 30, most: 1 << 30},
		"1GiB to 2GiB requested": {least: 1 << 30, most: 2 << 30},
		"at most 2GiB requested": {most: 2 << 30},
	} {
		v := &api.Volume{VolumeInfo: &api.VolumeInfo{CapacityBytes: c.actual}}
		v.Spec.CapacityRange = &api.CapacityRange{RequiredBytes: c.least, LimitBytes: c.most}
		if got := sizeText(v); got != want {
			t.Errorf("%+v is shown as %q, want %q", c, got, want)
		}
	}
}
