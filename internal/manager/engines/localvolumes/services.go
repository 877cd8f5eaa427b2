package localvolumes

import (
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/internal/manager/rules/copies"
	"holdfast/internal/manager/rules/validate"
	"holdfast/internal/model/orchestration/localdata"
	"holdfast/internal/model/orchestration/task"
	"holdfast/manager/state/store"
)

// imageFor returns a spec with the image that a relay on a node should borrow. That is empty if there is none. An image that the node has
// had comes first, since any other must be pulled.
func (o *operation) imageFor(tx store.ReadTx, nodeID string, volumes []string) *api.ContainerSpec {
	tasks, _ := store.Tasks.FindAll(tx, store.ByNodeID(nodeID)) // the table has this index
	tasks = slices.DeleteFunc(tasks, func(t *api.Task) bool { return t.Spec.GetContainer() == nil })
	if i := slices.IndexFunc(tasks, task.Running); i >= 0 {
		return tasks[i].Spec.GetContainer()
	}
	if o.request.Image != "" {
		return &api.ContainerSpec{Image: o.request.Image, PullOptions: o.request.PullOptions}
	}

	for _, name := range volumes {
		if t, _ := mountOf(tx, name, ""); t != nil {
			return t.Spec.GetContainer()
		}
	}
	if i := slices.IndexFunc(tasks, func(t *api.Task) bool { return t.RunningAt != nil || task.Complete(t) }); i >= 0 {
		return tasks[i].Spec.GetContainer()
	}

	records := copies.On(tx, nodeID)
	for _, name := range volumes {
		records = append(records, copies.Named(tx, name)...)
	}
	isUsable := func(v *api.LocalVolume) bool { // no other node can pull an image by its ID
		return v.Image != "" && (v.NodeID == nodeID || !strings.HasPrefix(v.Image, "sha256:"))
	}
	if i := slices.IndexFunc(records, isUsable); i >= 0 {
		return &api.ContainerSpec{Image: records[i].Image}
	}
	return &api.ContainerSpec{}
}

// mountOf returns the task that a slot with a volume would get, and its mount. Both are nil if no service has the volume. The service with
// the preferred ID is tried first.
func mountOf(tx store.ReadTx, volume, preferredID string) (*api.Task, *api.Mount) {
	services, _ := store.Services.FindAll(tx, store.All()) // that needs no index
	if preferred := store.Services.Get(tx, preferredID); preferred != nil {
		services = slices.Insert(services, 0, preferred)
	}

	for _, s := range services {
		for _, m := range s.Spec.Task.GetContainer().GetMounts() {
			for _, slot := range slotsFor(tx, s, m) {
				if t := copies.TaskIn(s, slot); validate.SourceIn(m, t, nil) == volume {
					return t, m
				}
			}
		}
	}
	return nil, nil
}

// slotsFor returns the slots of a service that may each give a mount another volume.
func slotsFor(tx store.ReadTx, s *api.Service, m *api.Mount) (slots []uint64) {
	if m.GetType() != api.Mount_VOLUME {
		return nil
	}
	if task.IsPerSlot(m) {
		tasks, _ := store.Tasks.FindAll(tx, store.ByServiceID(s.ID)) // the table has this index
		for _, home := range localdata.Homes(s, tasks) {
			slots = append(slots, home.Slot)
		}
	}
	return append(slots, 1)
}

// targetMount returns the mount with which an engine creates a volume as it would for the service.
func targetMount(tx store.ReadTx, n *api.Node, volume, preferredID string) *api.Mount {
	target := &api.Mount{Type: api.Mount_VOLUME, Source: volume}
	t, m := mountOf(tx, volume, preferredID)
	if m.GetVolumeOptions() == nil {
		return target
	}

	// The engine would expand the templates with the values of the relay.
	target.VolumeOptions = m.Copy().VolumeOptions
	for _, values := range []map[string]string{target.VolumeOptions.Labels, target.VolumeOptions.DriverConfig.GetOptions()} {
		for key, value := range values {
			values[key] = validate.SourceIn(&api.Mount{Source: value}, t, n)
		}
	}
	return target
}
