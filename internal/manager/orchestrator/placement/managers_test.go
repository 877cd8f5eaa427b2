package placement

import (
	"testing"

	"holdfast/api"
)

func TestMatchesAndEvicts(t *testing.T) {
	for _, c := range []struct {
		addr, label, constraint string
		matches, evicts         bool
	}{
		{"10.0.0.1", "db", "node.role==manager", true, false},
		{"10.0.0.2", "db", "node.role==worker", true, false},
		{"10.0.0.2", "Manager", "node.role==manager", true, false},
		{"10.0.0.1", "worker", "node.role==manager", false, true},
		{"10.0.0.2", "db", "node.role==manager", false, true},
		// Earlier releases placed tasks here.
		{"10.0.0.2", "db", "node.role==db", false, false},
		{"10.0.0.1", "db", "node.role!=manager", false, false},
		{"10.0.0.2", "", "node.ip!=10.0.0", false, false},
	} {
		m, n, p := Managers{"10.0.0.1": true}, newNode("a"), &api.Placement{Constraints: []string{c.constraint}}
		n.Status.Addr, n.Spec.Annotations.Labels = c.addr, map[string]string{"role": c.label}
		if m.Matches(n, p) != c.matches || m.Evicts(n, p) != c.evicts {
			t.Errorf("%+v: matches %v, evicts %v", c, m.Matches(n, p), m.Evicts(n, p))
		}
	}
}
