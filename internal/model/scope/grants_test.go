package scope_test

import (
	"testing"

	"holdfast/api"
	"holdfast/internal/model/scope"
)

func TestGrants(t *testing.T) {
	both, job := &api.ClientGrants{Env: true, Logs: true}, []api.KindRight{{Kind: "job"}}
	for name, c := range map[string]struct {
		scope              *api.ClientScope
		description, flags string // empty if the scope is refused
	}{
		"a read-only user": {&api.ClientScope{Allow: both}, "read only; allow env, logs", "--read-only --allow env,logs"},
		"a stack": {
			&api.ClientScope{Stacks: []string{"shop"}, MaxReplicas: 1, Allow: &api.ClientGrants{Logs: true}},
			"deploy shop (up to 1 replicas); allow logs", "--stack shop --max-replicas 1 --allow logs",
		},
		"a program":        {scope: &api.ClientScope{Kinds: job, Allow: both}},
		"no grant":         {scope: &api.ClientScope{Allow: &api.ClientGrants{}}},
		"an unknown grant": {scope: &api.ClientScope{Allow: &api.ClientGrants{Env: true, XXX_unrecognized: []byte{8, 1}}}},
	} {
		err := scope.Check(c.scope)
		if (err == nil) != (c.flags != "") {
			t.Errorf("%s: got %v", name, err)
		}
		if err == nil && (scope.Describe(c.scope) != c.description || scope.Flags(c.scope) != c.flags) {
			t.Errorf("%s: got %q and %q", name, scope.Describe(c.scope), scope.Flags(c.scope))
		}
	}
}
