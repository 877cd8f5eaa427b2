package rules

import (
	"slices"
	"strconv"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/model/servicespec"
	"holdfast/internal/orchestration/constraint"
	"holdfast/internal/orchestration/localdata"
	"holdfast/internal/orchestration/progress"
	"holdfast/internal/orchestration/servicelabel"
	"holdfast/internal/orchestration/task"
	"holdfast/manager/internal/rules/validate"
	"holdfast/manager/state/store"
)

// removeEndedOneOffs removes the one-off commands that have ended, among the users of an object that is being removed. Such a job remains
// if ctl was killed. It never runs again, so it must not block the removal of a stack.
func removeEndedOneOffs(tx *store.Tx, users store.By) error {
	found, err := store.Services.Find(tx, users)
	if err != nil {
		return err
	}

	for _, s := range slices.Collect(found) {
		if !servicelabel.IsOneOff(&s.Spec) || !hasRunToItsEnd(s) {
			continue
		}
		if _, err := RemoveService(tx, s.ID); err != nil {
			return err
		}
	}
	return nil
}

func hasRunToItsEnd(job *api.Service) bool {
	return servicespec.LastJobRun(job) != nil && !servicespec.JobRuns(job)
}

// checkNotOneOff refuses to restore a one-off command. It would run again, without the checks of ctl and without anybody watching.
func checkNotOneOff(version *api.Service) error {
	if !servicelabel.IsOneOff(&version.Spec) {
		return nil
	}
	a := version.Spec.Annotations
	return errkind.New(errkind.Refused, "is a one-off command, and restoring it would run it again").On(store.Services.Noun(), a.Name).
		WithHint("to repeat it: ctl service run %s -- COMMAND", a.Labels[servicelabel.OneOff])
}

// checkNoOneOffWrites refuses a change that starts a service on a volume to which one of its one-off commands may write. The service was
// stopped or had crashed when that command began, and any deployment of its file would start it again. old is nil for a new service.
func checkNoOneOffWrites(tx *store.Tx, old, s *api.Service) error {
	hasMounts := len(s.Spec.Task.GetContainer().GetMounts()) > 0
	if !hasMounts || store.Verbatim(tx) || !startsTasks(old, s) {
		return nil
	}

	name := s.Spec.Annotations.Name
	jobs, err := activeOneOffs(tx, name)
	if err != nil {
		return err
	}

	for _, job := range jobs {
		labels := job.Spec.Annotations.Labels
		if isExclusive := labels[servicelabel.OneOff] == name && labels[servicelabel.OneOffShares] == ""; !isExclusive {
			continue
		}

		shares, err := mayShareVolume(tx, s, job)
		if err != nil {
			return err
		}
		if shares {
			return refuseStart(tx, name, job)
		}
	}
	return nil
}

func refuseStart(tx store.ReadTx, name string, job *api.Service) error {
	jobName := job.Spec.Annotations.Name
	if isRemoved := store.Services.Get(tx, job.ID) == nil; isRemoved {
		return errkind.New(errkind.Refused, "cannot start, because the one-off command %s is still stopping, and uses its volumes", jobName).
			On(store.Services.Noun(), name).WithHint("try again when its container has stopped")
	}
	return errkind.New(errkind.Refused, "cannot start while the one-off command %s uses its volumes", jobName).
		On(store.Services.Noun(), name).WithHint("wait until the command has ended, or stop it: ctl service rm %s", jobName)
}

// activeOneOffs returns the jobs that are named like the one-off commands of a service, and may have a container. A removed job has one
// until its stop grace period ends, so it is rebuilt from its task.
func activeOneOffs(tx store.ReadTx, service string) ([]*api.Service, error) {
	// The name of such a job begins with that of its service, unless the result would be too long.
	const keptLength = 40
	prefix := service + "-run"
	byName := store.ByNamePrefix(prefix[:min(len(prefix), keptLength)])

	jobs, err := store.Services.FindAll(tx, byName)
	if err != nil {
		return nil, err
	}
	jobs = slices.DeleteFunc(jobs, func(job *api.Service) bool { return !servicespec.IsJob(&job.Spec) || hasRunToItsEnd(job) })

	tasks, err := store.Tasks.FindAll(tx, byName)
	for _, t := range tasks {
		isStopping := store.Services.Get(tx, t.ServiceID) == nil && task.OnNode(t) && !task.Lost(t, store.Nodes.Get(tx, t.NodeID))
		if isStopping {
			jobs = append(jobs, &api.Service{ID: t.ServiceID, Spec: api.ServiceSpec{Annotations: t.ServiceAnnotations, Task: t.Spec}})
		}
	}
	return jobs, err
}

// startsTasks reports whether a service gets new tasks when s replaces old, which may be nil.
func startsTasks(old, s *api.Service) bool {
	if servicespec.IsJob(&s.Spec) {
		goesOn := old != nil && servicespec.JobRuns(old) && old.JobStatus.GetJobIteration().Equal(s.JobStatus.GetJobIteration())
		return servicespec.JobRuns(s) && !goesOn
	}
	if old == nil || progress.IsStopped(s) {
		return !progress.IsStopped(s)
	}

	grows := s.Spec.GetReplicated().GetReplicas() > old.Spec.GetReplicated().GetReplicas()
	resumes := progress.IsPaused(old.UpdateStatus) && !progress.IsPaused(s.UpdateStatus)
	return grows || resumes || !servicespec.SameTasksAndPorts(&old.Spec, &s.Spec)
}

// mayShareVolume reports whether a task of a service can write to a volume or a bind mount to which a one-off command writes.
func mayShareVolume(tx *store.Tx, s, job *api.Service) (bool, error) {
	tasks, err := store.Tasks.FindAll(tx, store.ByServiceID(s.ID))
	if err != nil {
		return false, err
	}
	node, err := nodeOfOneOff(tx, job)
	if err != nil {
		return false, err
	}
	elsewhere, err := slotsElsewhere(tx, s, tasks, node)
	if err != nil {
		return false, err
	}

	slots := slotsOf(s, tasks, node)
	for _, m := range job.Spec.Task.GetContainer().GetMounts() {
		if isWritable := task.WriteToSameVolume(withMounts(m), withMounts(m)); !isWritable {
			continue
		}
		isLocal := m.Type == api.Mount_BIND || task.HasLocalVolume(withMounts(m))
		ofJob := withMounts(validate.MountsInSlot(job, "", []*api.Mount{m})...)

		for _, slot := range slots {
			ofSlot := withMounts(validate.MountsInSlot(s, slot, s.Spec.Task.GetContainer().Mounts)...)
			if isInReach := !isLocal || !elsewhere(slot); isInReach && task.WriteToSameVolume(ofJob, ofSlot) {
				return true, nil
			}
		}
	}
	return false, nil
}

func withMounts(mounts ...*api.Mount) *api.TaskSpec {
	return &api.TaskSpec{Runtime: &api.TaskSpec_Container{Container: &api.ContainerSpec{Mounts: mounts}}}
}

// nodeOfOneOff returns the node on which a one-off command runs, or nil if it has none yet.
func nodeOfOneOff(tx *store.Tx, job *api.Service) (*api.Node, error) {
	tasks, err := store.Tasks.FindAll(tx, store.ByServiceID(job.ID))
	if i := slices.IndexFunc(tasks, task.OnNode); i >= 0 {
		return store.Nodes.Get(tx, tasks[i].NodeID), nil
	}
	return nil, err
}

// slotsOf returns the slots that a service may fill, as templates see them. That of a global service is the node's ID.
func slotsOf(s *api.Service, tasks []*api.Task, node *api.Node) (slots []string) {
	if s.Spec.GetGlobal() != nil || s.Spec.GetGlobalJob() != nil {
		return []string{node.GetID()}
	}

	for slot := range min(max(s.Spec.GetReplicated().GetReplicas(), completions(&s.Spec)), localdata.MaxSlot) {
		slots = append(slots, strconv.FormatUint(slot+1, 10))
	}
	for _, t := range tasks {
		if task.Current(t) {
			slots = append(slots, strconv.FormatUint(t.Slot, 10))
		}
	}
	slices.Sort(slots)
	return slices.Compact(slots)
}

// slotsElsewhere returns a function that reports whether a slot of a service is certain to stay away from a node, which may be nil.
func slotsElsewhere(tx *store.Tx, s *api.Service, tasks []*api.Task, node *api.Node) (func(slot string) bool, error) {
	managers, err := ManagerHosts(tx)
	constraints := constraint.ParseSet(s.Spec.Task.Placement.GetConstraints())
	isAllowed := func(n *api.Node) bool { return constraints.Matches(constraint.WithRole(n, managers)) }
	if node == nil || !isAllowed(node) || !localdata.HasHomes(&s.Spec) {
		isExcluded := node != nil && !isAllowed(node)
		return func(string) bool { return isExcluded }, err
	}

	// A slot only returns to its home while that node can take it.
	staysHome := map[string]bool{}
	for _, home := range localdata.Homes(s, tasks) {
		if n := store.Nodes.Get(tx, home.NodeID); n != nil && n.ID != node.ID && isAllowed(n) {
			isActive := n.Status.State == api.NodeStatus_READY && n.Spec.Availability == api.NodeSpec_ACTIVE
			staysHome[strconv.FormatUint(home.Slot, 10)] = isActive
		}
	}
	return func(slot string) bool { return staysHome[slot] }, err
}
