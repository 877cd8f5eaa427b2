package placement

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/manager/state/store"
)

// unmet returns a dependency of a service that is not met, or nil.
func unmet(tx store.ReadTx, s *api.Service) *api.Dependency {
	for _, d := range s.Spec.DependsOn {
		found, err := store.Services.FindAll(tx, store.ByName(d.Service))
		if err != nil {
			panic(err) // the index exists
		}
		if len(found) == 0 || !isMet(tx, found[0], d.Condition) {
			return d
		}
	}
	return nil
}

func isMet(tx store.ReadTx, s *api.Service, condition api.Dependency_Condition) bool {
	running, complete := 0, map[string]bool{} // a task may be complete twice, if its node was away
	for _, t := range find(tx, store.ByServiceID(s.ID)) {
		n := store.Nodes.Get(tx, t.NodeID)
		switch {
		case t.Status.State == api.TaskState_COMPLETE && t.JobIteration.Equal(s.JobStatus.GetJobIteration()):
			complete[place(t)] = true
		case t.Status.State == api.TaskState_RUNNING && wanted(t) && t.Spec.Equal(&s.Spec.Task) && n != nil && n.Status.State != api.NodeStatus_DOWN:
			running++
		}
	}
	if condition == api.Dependency_COMPLETE {
		return len(complete) == completions
	}
	return running > 0 || s.Spec.GetReplicated().Replicas == 0
}

// dependenciesFirst looks at tasks that may run from now on, unless one like them has run before, or they go back to an earlier spec.
func (w *world) dependenciesFirst(before, after store.ReadTx) string {
	for _, t := range find(after, store.All()) {
		s, old := store.Services.Get(before, t.ServiceID), store.Tasks.Get(before, t.ID)
		if s == nil || t.DesiredState != api.TaskState_RUNNING || old != nil && old.DesiredState == api.TaskState_RUNNING ||
			s.UpdateStatus.GetState() >= api.UpdateStatus_ROLLBACK_STARTED {
			continue
		}
		// A slot keeps its earlier spec while the update waits. So does one that is added, also after a scaling to zero.
		if !t.Spec.Equal(&s.Spec.Task) {
			continue
		}
		hasRun := func(o *api.Task) bool { return o.RunningAt != nil && o.Spec.Equal(&t.Spec) }
		d := unmet(before, s)
		if d != nil && !slices.ContainsFunc(find(before, store.ByServiceID(s.ID)), hasRun) && !w.outlivesDependencies(before, s) {
			return fmt.Sprintf("%s\nmay start, although it needs %v", describe(t), d)
		}
	}
	return ""
}

// outlivesDependencies reports whether a service has worked, and now lacks only services that do not exist. Outside of an update, it starts
// without them, or it could not return from zero replicas.
func (w *world) outlivesDependencies(tx store.ReadTx, s *api.Service) bool {
	rest := s.Copy()
	rest.Spec.DependsOn = slices.DeleteFunc(rest.Spec.DependsOn, func(d *api.Dependency) bool {
		found, err := store.Services.FindAll(tx, store.ByName(d.Service))
		return err == nil && len(found) == 0
	})

	isOwn := func(version string) bool { return strings.HasPrefix(version, s.ID) }
	hasWorked := slices.ContainsFunc(slices.Collect(maps.Keys(w.past.worked)), isOwn)
	return hasWorked && !progress.IsUnfinished(s.UpdateStatus) && unmet(tx, rest) == nil
}
