package stackapi

import (
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/manager/rules/allocator"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/model/servicespec"
	"holdfast/manager/state/store"
)

// retry restarts the tasks of services that the deployment does not change, but that did not come up after the last one: who deploys the
// same again wants another try.
func (d *deployment) retry(want wanted[api.ServiceSpec]) error {
	if d.dryRun || !allocator.Enabled(d.tx) {
		return nil
	}
	for _, s := range services().ofStack(d.tx, d.stack) {
		i := slices.IndexFunc(d.changes, func(c *holdfast.StackChange) bool { return c.ID == s.ID })
		_, deployed := want.paths[strings.ToLower(s.Spec.Annotations.Name)] // otherwise it is only kept
		if !deployed || i < 0 || d.changes[i].Action != holdfast.StackChange_UNCHANGED {
			continue
		}
		if down, err := d.isDown(s); err != nil || !down {
			if err != nil {
				return err
			}
			continue
		}
		d.changes = slices.Delete(d.changes, i, i+1)
		spec := s.Spec.Copy()
		// The same spec resumes a failed update.
		if !progress.HasFailed(s.UpdateStatus) {
			spec.Task.ForceUpdate++
		}
		next, err := services().updateObject(d, "", s, spec, s)
		if err != nil {
			return err
		}
		next = next.Copy()
		next.PreviousSpec, next.PreviousSpecVersion = s.PreviousSpec, s.PreviousSpecVersion // that is still the one to go back to
		if _, err := store.Services.Update(d.tx, next); err != nil {
			return err
		}
	}
	return nil
}

// isDown reports whether the update of a service or its run has failed, or if its tasks are not restarted any more. After a release that
// has failed, it is enough that none of its tasks have come up.
func (d *deployment) isDown(s *api.Service) (bool, error) {
	switch {
	case progress.IsPaused(s.UpdateStatus):
		return progress.HasFailed(s.UpdateStatus), nil
	case s.RolledOut != nil && progress.IsUnfinished(s.UpdateStatus): // the update decides about its tasks
		return false, nil
	case servicespec.JobWaits(s):
		return servicespec.JobAwaitsRetry(s), nil
	case servicespec.JobRuns(s) && hasBegun(d.tx, s): // it may take any time, and must not start over
		return false, nil
	case s.Spec.Schedule != nil:
		return false, nil
	}
	tasks, err := store.Tasks.FindAll(d.tx, store.ByServiceID(s.ID))
	nodes := map[string]*api.Node{}
	for _, t := range tasks {
		if _, isKnown := nodes[t.NodeID]; !isKnown {
			nodes[t.NodeID] = store.Nodes.Get(d.tx, t.NodeID)
		}
	}
	hasGivenUp := func(t *api.Task) bool { return task.Final(t) && progress.IsStuck(s, t, nodes) }
	if !servicespec.IsJob(&s.Spec) && slices.ContainsFunc(tasks, hasGivenUp) {
		return true, err
	}
	count, hasFailed := progress.Of(s, tasks, nodes), d.releases.deployed().GetFailure() != ""
	return hasFailed && !progress.IsRollback(s.UpdateStatus) && count.Good == 0 && !count.Reached(), err
}
