package glance

import (
	"testing"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
)

func TestHealthValues(t *testing.T) {
	seconds := func(n int64) *types.Duration { return &types.Duration{Seconds: n} }
	for want, check := range map[string]*api.HealthConfig{
		"":                                      nil,
		"disabled|":                             {Test: []string{"NONE"}, Retries: 3},
		"test -e /up || exit 1|":                {Test: []string{"CMD-SHELL", "test -e /up || exit 1"}, Timeout: seconds(0)},
		"check 'a b'|timeout 2s":                {Test: []string{"CMD", "check", "a b"}, Timeout: seconds(2)},
		"|unhealthy after 1 failure":            {Test: []string{"CMD"}, Retries: 1},
		"the image's command|every 30s":         {Interval: seconds(30)},
		"up|start period 9s, start interval 1s": {Test: []string{"up"}, StartPeriod: seconds(9), StartInterval: seconds(1)},
	} {
		got := ""
		for _, v := range healthValues(check) {
			got += v.Text + "|" + v.Note
		}
		if got != want {
			t.Errorf("%v is shown as %q, want %q", check, got, want)
		}
	}
}
