package dispatcher

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/distribution/reference"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/model/orchestration/task"
)

// outgoing returns a task as it is sent to an engine. An engine crashes on a task that lacks some fields, and again whenever it starts,
// since it has stored the task. So everything that an engine needs is checked here, and nowhere else is a task sent.
func outgoing(t *api.Task, c *api.Cluster) (*api.Task, error) {
	switch r := t.Spec.Runtime.(type) {
	case *api.TaskSpec_Container:
		if t.ServiceAnnotations.Name == "" && t.Annotations.Name == "" {
			return nil, fmt.Errorf("the task has no name")
		}
		if err := checkContainer(r.Container); err != nil {
			return nil, err
		}
	case *api.TaskSpec_Attachment:
		if r.Attachment == nil {
			return nil, fmt.Errorf("the task's network attachment spec is empty")
		}
	default:
		return nil, fmt.Errorf("engines cannot run this kind of task")
	}
	if len(t.Volumes) != len(task.ClusterMounts(&t.Spec)) && task.Live(t) {
		return nil, fmt.Errorf("the task's cluster volumes do not match its mounts")
	}
	for _, n := range t.Networks {
		if err := checkNetwork(n.GetNetwork()); err != nil {
			return nil, err
		}
	}
	own := *t
	t = &own
	// An engine cancels what it is doing for a task when the task changes.
	t.SlotState, t.AssignedAt, t.Moves = nil, nil, false
	for _, d := range []*api.Driver{t.Spec.LogDriver, c.Spec.TaskDefaults.LogDriver} { // engines read only that of the task itself
		if t.LogDriver == nil {
			t.LogDriver = d
		}
	}

	// The engine would still start the task if the image appeared, for example because the task's successor has pulled it.
	if hasFailedPull(t) {
		t.DesiredState = max(t.DesiredState, api.TaskState_SHUTDOWN)
	}
	if c := t.Spec.GetContainer(); slices.ContainsFunc(filesOf(c), lacksOwner) {
		t.Spec.Runtime = &api.TaskSpec_Container{Container: withOwners(c)}
	}
	return t, nil
}

// withOwners returns a copy of a container's spec in which root owns the secrets and configs that have no owner. An engine cannot start
// the container otherwise. The result depends only on the spec, so an engine sees no change when any manager sends the task again.
func withOwners(c *api.ContainerSpec) *api.ContainerSpec {
	c = c.Copy()
	for _, f := range filesOf(c) {
		f.UID, f.GID = cmp.Or(f.UID, "0"), cmp.Or(f.GID, "0")
	}
	return c
}

func lacksOwner(f *api.FileTarget) bool { return f.UID == "" || f.GID == "" }

// filesOf returns the files in which a container gets its secrets and configs. c may be nil.
func filesOf(c *api.ContainerSpec) (files []*api.FileTarget) {
	for _, r := range c.GetSecrets() {
		files = append(files, r.GetFile())
	}
	for _, r := range c.GetConfigs() {
		files = append(files, r.GetFile())
	}
	return slices.DeleteFunc(files, func(f *api.FileTarget) bool { return f == nil }) // a config for the runtime has no file
}

// checkContainer looks for what an engine expects to be there.
func checkContainer(c *api.ContainerSpec) error {
	if _, err := reference.ParseNormalizedNamed(c.GetImage()); err != nil { // the engine would pull it without a name, and crash
		return fmt.Errorf("the image %q is not a valid reference: %w", c.GetImage(), err)
	}
	for i, m := range c.Mounts {
		if m.GetTarget() == "" {
			return fmt.Errorf("mount %d has no target", i)
		}
	}
	for _, r := range c.Secrets {
		if r.GetFile() == nil {
			return fmt.Errorf("a secret reference has no target file")
		}
	}
	for _, r := range c.Configs {
		if r.GetFile() == nil && r.GetRuntime() == nil {
			return fmt.Errorf("a config reference has no target file")
		}
	}
	return nil
}

// checkNetwork looks for the drivers that an engine expects. The one that publishes ports must also have addresses.
func checkNetwork(n *api.Network) error {
	switch {
	case n == nil:
		return fmt.Errorf("the task is attached to a network that does not exist")
	case n.DriverState == nil || n.IPAM != nil && n.IPAM.Driver == nil || n.IPAM == nil && n.Spec.Ingress:
		return fmt.Errorf("network %s has no driver yet", n.Spec.Annotations.Name)
	}
	return nil
}

// outgoingNode returns a node as it is sent to its engine: with the cluster's port for VXLAN, and without attachments to networks that
// would crash it.
func outgoingNode(n *api.Node, c *api.Cluster) *api.Node {
	incomplete := func(a *api.NetworkAttachment) bool { return checkNetwork(a.GetNetwork()) != nil }
	out := *n
	out.Attachment = nil // an older form of attachments
	out.Attachments = slices.DeleteFunc(slices.Clone(n.Attachments), incomplete)
	out.VXLANUDPPort = cmp.Or(n.VXLANUDPPort, c.VXLANUDPPort)
	return &out
}

// refusal is the report for a task that cannot be sent.
func refusal(t *api.Task, why error) *holdfast.TaskReport {
	return &holdfast.TaskReport{TaskID: t.ID, NodeID: t.NodeID, Status: &api.TaskStatus{
		Timestamp: t.Status.Timestamp, State: api.TaskState_REJECTED, Message: "not sent to the engine", Err: why.Error(),
	}}
}
