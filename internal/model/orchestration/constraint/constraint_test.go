package constraint_test

import (
	"strings"
	"testing"

	"holdfast/api"
	"holdfast/internal/model/orchestration/constraint"
)

func TestParseRefuses(t *testing.T) {
	for text, want := range map[string]string{
		"node.role = worker": "not a valid constraint",
		"==a":                `the key ""`,
		"1a==b":              `the key "1a"`,
		"node role!=a":       `the key "node role"`,
		"a!=":                `the value ""`,
		"a==b@c":             `the value "b@c"`,
		"a!=b==c":            `the value "b==c"`,
	} {
		if _, err := constraint.Parse(text); err == nil || !strings.Contains(err.Msg, want) || err.Hint == "" {
			t.Errorf("%s: %v, want %s and a hint", text, err, want)
		}
	}
}

func TestMatches(t *testing.T) {
	n := constraint.Node{Role: "manager", Node: &api.Node{
		ID: "n1", Status: api.NodeStatus{Addr: "10.0.0.5"},
		Spec: api.NodeSpec{Annotations: api.Annotations{Labels: map[string]string{"zone": "a"}}},
		Description: &api.NodeDescription{
			Hostname: "db", Platform: &api.Platform{Os: "linux", Architecture: "x86_64"},
			Engine: &api.EngineDescription{Labels: map[string]string{"disk": "ssd"}},
		},
	}}
	for text, want := range map[string]bool{
		"node.id==n1":                true,
		" Node.Hostname == DB ":      true,
		"node.role!=manager":         false,
		"node.ip==10.0.0.5":          true,
		"node.ip==10.0.0.1/24":       true,
		"node.ip!=10.0.1.0/24":       true,
		"node.ip!=10.0.0":            false,
		"node.platform.os==linux":    true,
		"node.platform.arch==amd64":  true,
		"node.platform.arch==x86_64": true,
		"node.labels.zone==A":        true,
		"node.labels.Zone==a":        false,
		"node.labels.rack!=1":        true,
		"engine.labels.disk==ssd":    true,
		"unknown!=a":                 false,
		"no operator":                false,
	} {
		if got := constraint.ParseSet([]string{text}).Matches(n); got != want {
			t.Errorf("%s: %v", text, got)
		}
	}
}
