package stackapi

import (
	"cmp"
	"fmt"
	"strings"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/kinds"
	"holdfast/internal/task"
	"holdfast/manager/rules"
	"holdfast/manager/state/store"
)

// networks describes how a deployment changes networks: it cannot update them, and it can remove a network that only
// tasks of the stack's own services use.
func (d *deployment) networks() kind[*api.Network, api.NetworkSpec] {
	k := networks()
	k.update, k.remove = d.refuseUpdate, d.removeNetwork
	return k
}

// maxDifferences is the maximum number of fields in an error.
const maxDifferences = 8

// refuseUpdate returns an error with the fields in which a network differs from the wanted spec.
func (d *deployment) refuseUpdate(tx *store.Tx, id string, _ *api.Version, want *api.NetworkSpec) (*api.Network, error) {
	have, wanted := &api.Network{Spec: store.Networks.Get(tx, id).Spec}, &api.Network{Spec: *want}
	fields, err := d.differ.Diff(have, wanted, have, wanted)
	if err != nil {
		return nil, err
	}
	path, says := "spec", []string{}
	for i, f := range fields[:min(len(fields), maxDifferences)] {
		at := protoPath(f.Path)
		if i == 0 {
			path = at
		}
		says = append(says, fmt.Sprintf("%s is %.80s, wanted %.80s", strings.TrimPrefix(at, "spec."),
			cmp.Or(f.Old, "not set"), cmp.Or(f.New, "not set")))
	}
	if more := len(fields) - len(says); more > 0 {
		says = append(says, fmt.Sprintf("and %d more", more))
	}
	return nil, errkind.Field(path, "a network cannot be changed; differences: %s", strings.Join(says, "; ")).
		WithHint("give the network another name, or remove the stack and deploy it again")
}

// protoPath converts a path of JSON names to the names in the .proto files, which all errors use. It does not change
// the keys of maps.
func protoPath(path string) string {
	var out strings.Builder
	key := false
	for _, c := range path {
		key = c == '[' || key && c != ']'
		if !key && c >= 'A' && c <= 'Z' {
			out.WriteByte('_')
			c += 'a' - 'A'
		}
		out.WriteRune(c)
	}
	return out.String()
}

// removeNetwork removes a network of the stack, even if tasks of the stack's own services use it: these tasks can
// only end after the transaction that changes or removes their services.
func (d *deployment) removeNetwork(tx *store.Tx, id string) (*api.Network, error) {
	n, err := rules.RemoveNetwork(tx, id)
	if !errkind.Is(err, errkind.Refused) || inService(tx, store.ByNetworkID(id)) || store.Networks.Get(tx, id).Spec.Ingress {
		return n, err
	}
	own := false
	var others []string
	for t := range find(tx, store.Tasks, store.ByNetworkID(id)) {
		switch {
		case !task.Live(t):
		case d.ownServices[t.ServiceID]:
			own = true
		default:
			others = append(others, kinds.TaskName(t))
		}
	}
	switch {
	case len(others) > 0:
		return nil, usedByTasks(others)
	case !own:
		return nil, err // the removal was refused for another reason
	}
	return store.Networks.Delete(tx, id)
}

// maxUsers is the maximum number of tasks in an error.
const maxUsers = 5

func usedByTasks(tasks []string) error {
	more := ""
	if n := len(tasks) - maxUsers; n > 0 {
		tasks, more = tasks[:maxUsers], fmt.Sprintf(" and %d more", n)
	}
	return errkind.New(errkind.Refused, "is in use by the tasks %s%s", strings.Join(tasks, ", "), more).
		WithHint("wait until these tasks have ended, or remove them")
}
