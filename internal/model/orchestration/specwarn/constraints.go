package specwarn

import (
	"iter"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/internal/model/orchestration/constraint"
)

// Constraints warns about a service whose constraints no engine meets, which is mostly a typing error. It reads the nodes only for a
// service with constraints, and says nothing if that fails, or if no engine has joined yet.
func Constraints(spec *api.ServiceSpec, nodes iter.Seq2[*api.Node, error]) []string {
	texts := spec.Task.Placement.GetConstraints()
	if len(texts) == 0 {
		return nil
	}
	engines, managers, err := readEngines(nodes)
	constraints := constraint.ParseSet(texts)
	matches := func(n *api.Node) bool { return constraints.Matches(constraint.WithRole(n, managers)) }
	if err != nil || len(engines) == 0 || slices.ContainsFunc(engines, matches) {
		return nil
	}
	return []string{"no node meets the constraints " + strings.Join(texts, ", ")}
}
