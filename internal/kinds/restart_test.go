package kinds_test

import (
	"testing"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/internal/kinds"
)

func TestSameWorkWithRestartPolicies(t *testing.T) {
	const always, onFailure = api.RestartPolicy_ANY, api.RestartPolicy_ON_FAILURE
	zero, second := &types.Duration{}, &types.Duration{Seconds: 1}
	for name, c := range map[string]struct {
		a, b *api.RestartPolicy
		want bool
	}{
		"a window of 0":      {&api.RestartPolicy{Condition: onFailure}, &api.RestartPolicy{Condition: onFailure, Window: zero}, true},
		"only a window of 0": {nil, &api.RestartPolicy{Condition: always, Window: zero}, true},
		"a window":           {nil, &api.RestartPolicy{Condition: always, Window: second}, false},
		"a delay of 0":       {nil, &api.RestartPolicy{Condition: always, Delay: zero}, false},
		"no restarts":        {nil, &api.RestartPolicy{Condition: api.RestartPolicy_NONE}, false},
	} {
		if got := kinds.SameWork(&api.TaskSpec{Restart: c.a}, &api.TaskSpec{Restart: c.b}); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
