package rules

import (
	"math"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/manager/rules/olderclient"
	"holdfast/internal/manager/rules/validate"
	"holdfast/internal/model/errcode"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state/store"
)

// CreateNode creates the node of a worker. Managers create their own nodes.
func CreateNode(tx *store.Tx, n *api.Node) (*api.Node, error) {
	if n == nil {
		return nil, errcode.Empty.At("node")
	}
	err := validate.First(
		func() error {
			if n.Role != api.NodeRole_WORKER || n.Spec.DesiredRole != api.NodeRole_WORKER || n.ManagerStatus != nil || n.ManagerEngine != nil {
				return errkind.New(errkind.Refused, "the node of a manager cannot be created: managers create their own nodes").
					WithHint("start a manager that joins the cluster")
			}
			return nil
		},
		func() error { return checkNode(n) },
		func() error { return checkDrain(tx, &api.NodeSpec{}, &n.Spec) },
	)
	if err != nil {
		return nil, errkind.Naming(err, store.Nodes.Noun(), nodeName(n))
	}
	return store.Nodes.Create(tx, maintained(tx, &api.Node{}, n))
}

// UpdateNode replaces the spec of a node, which must not have changed since version.
func UpdateNode(tx *store.Tx, id string, version *api.Version, spec *api.NodeSpec) (*api.Node, error) {
	old, err := typed[*api.Node](forUpdate(tx, store.Nodes.AnyTable, id, version))
	if err != nil {
		return nil, err
	}
	if spec == nil {
		return nil, errcode.Empty.At("spec").On(store.Nodes.Noun(), id)
	}
	n := *old
	n.Spec = *spec
	if tx.CallerIsSwarmKit() {
		olderclient.KeepOwnNodeFields(&old.Spec, &n.Spec)
	}
	return replaceNode(tx, old, &n)
}

// updateNode replaces a node, whose version must be the current one. The fields that the managers maintain must stay
// the same.
func updateNode(tx *store.Tx, n *api.Node) (*api.Node, error) {
	old, err := get(tx, store.Nodes, n.ID)
	if err != nil {
		return nil, err
	}
	field := ""
	switch {
	case n.Role != old.Role:
		field = "role"
	case !n.ManagerStatus.Equal(old.ManagerStatus):
		field = "manager_status"
	case !n.Certificate.Equal(&old.Certificate):
		field = "certificate"
	case !n.ManagerEngine.Equal(old.ManagerEngine):
		field = "manager_engine"
	default:
		return replaceNode(tx, old, n)
	}
	return nil, errkind.Field(field, "is maintained by the managers and cannot be changed").
		On(store.Nodes.Noun(), nodeName(old))
}

func replaceNode(tx *store.Tx, old, n *api.Node) (*api.Node, error) {
	err := validate.First(
		func() error { return checkRole(tx, old, &n.Spec) },
		func() error { return checkNode(n) },
		func() error { return checkDrain(tx, &old.Spec, &n.Spec) },
	)
	if err != nil {
		return nil, errkind.Naming(err, store.Nodes.Noun(), nodeName(old))
	}
	return store.Nodes.Update(tx, withRole(old, maintained(tx, old, n)))
}

// maintained returns the next version of a node, with the fields from which the managers' timers count. Clients cannot move these.
func maintained(tx *store.Tx, old, n *api.Node) *api.Node {
	next := *n
	next.Spec.Drain = storedDrain(tx, &old.Spec, &n.Spec)
	next.Status.Since, next.Status.HeartbeatPeriod = old.Status.Since, old.Status.HeartbeatPeriod
	next.Status.Unheard = old.Status.Unheard
	isDrained := n.Spec.Availability == api.NodeSpec_DRAIN
	next.Status.Awaited = old.Status.Awaited && !isDrained // a drain is how the operator gives up on the node
	if kinds.IsHeld(old) && isDrained {
		next.Status.State, next.Status.Message = api.NodeStatus_DOWN, "has not connected since the takeover"
	}
	next.Outages = old.Outages
	NoteNodeState(tx, old.Status, &next)
	return &next
}

func checkNode(n *api.Node) error {
	return validate.First(
		func() error { return validate.Labels("spec.annotations", &n.Spec.Annotations) },
		func() error { return validate.Enum("spec.desired_role", n.Spec.DesiredRole, api.NodeRole_name) },
		func() error { return validate.Enum("spec.membership", n.Spec.Membership, api.NodeSpec_Membership_name) },
		func() error {
			return validate.Enum("spec.availability", n.Spec.Availability, api.NodeSpec_Availability_name)
		},
		func() error {
			if n.Spec.ListenPort > math.MaxUint16 {
				return errkind.Field("spec.listen_port", "%d is not a valid port number", n.Spec.ListenPort)
			}
			return nil
		},
		func() error { return validate.Enum("status.state", n.Status.State, api.NodeStatus_State_name) },
	)
}

// nodeName returns a node's name, or its ID if it has none.
func nodeName(n *api.Node) string {
	if name := store.Nodes.Name(n); name != "" {
		return name
	}
	return n.ID
}
