package stackapi

import (
	"cmp"
	"fmt"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/rules"
	"holdfast/internal/manager/rules/allocator"
	"holdfast/internal/model/errcode"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/task"
	"holdfast/manager/state/store"
)

// networks describes how a deployment changes networks: it can update what engines do not care about, and it can remove a
// network that only tasks of the stack's own services use.
func (d *deployment) networks() kind[*api.Network, api.NetworkSpec] {
	k := networks()
	k.update, k.remove = d.updateNetwork, d.removeNetwork
	return k
}

// revive takes back the removal of a network that tasks still use, if the stack wants it again. It returns nil if there is no such network.
func (d *deployment) revive(path string, want *api.NetworkSpec) (*api.Network, error) {
	k := d.networks()
	n := k.named(d.tx, want.Annotations.Name).Copy()
	if !n.GetPendingDelete() || !k.belongsTo(d.stack, n) {
		return nil, nil
	}
	if err := d.checkRoom(); err != nil {
		return nil, err
	}
	n.PendingDelete = false
	n, err := store.Networks.Update(d.tx, n)
	if err == nil {
		n, err = d.updateNetwork(d.tx, n.ID, &n.Meta.Version, want)
	}
	if err != nil {
		return nil, within(err, path, store.Networks.Noun(), want.Annotations.Name)
	}
	d.wrote(k.change(holdfast.StackChange_CREATED, n), n)
	return n, nil
}

func (d *deployment) updateNetwork(tx *store.Tx, id string, _ *api.Version, want *api.NetworkSpec) (*api.Network, error) {
	n := *store.Networks.Get(tx, id)
	if allocator.Respecify(&n, want) == nil {
		return nil, d.refuseUpdate(&n, want)
	}
	n.Spec = *want
	if _, err := rules.Update(tx, &n, false); err != nil {
		return nil, err
	}
	return store.Networks.Get(tx, id), nil
}

// maxDifferences is the maximum number of fields in an error.
const maxDifferences = 8

// refuseUpdate returns an error with the fields in which a network differs from the wanted spec.
func (d *deployment) refuseUpdate(n *api.Network, want *api.NetworkSpec) error {
	have, wanted := &api.Network{Spec: n.Spec}, &api.Network{Spec: *want}
	have.Spec.Annotations = want.Annotations // labels are not the obstacle
	fields, err := d.differ.Diff(have, wanted, have, wanted)
	if err != nil {
		return err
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
	return errkind.Field(path, "these settings of an existing network cannot be changed: %s", strings.Join(says, "; ")).
		WithHint("to move the services by rolling updates, give the network another name (name: %s_2) "+
			"and, if it has a subnet, another subnet; "+
			"or, with downtime: ctl stack rm --keep-history %s, and deploy again", n.Spec.Annotations.Name, d.stack)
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
// only end after the transaction that changes or removes their services. Where the managers run the services, the network
// stays with PendingDelete until the updates are over, so that they can be rolled back.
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
	case allocator.Enabled(tx):
		pending := store.Networks.Get(tx, id).Copy()
		pending.PendingDelete = true
		return store.Networks.Update(tx, pending)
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
	return errcode.UsedByTasks.New(strings.Join(tasks, ", ") + more).
		WithHint("wait until these tasks have ended, or remove them")
}
