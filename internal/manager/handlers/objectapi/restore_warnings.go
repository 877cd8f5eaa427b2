package objectapi

import (
	"fmt"
	"slices"

	"holdfast/api/holdfast"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/manager/state/store"
)

// committedRestoreWarnings returns the restoreWarnings of the transaction with a revision. It reads the change log, so that a repeated
// request gets the same warnings. There are none if that revision has been compacted.
func (s *Server) committedRestoreWarnings(operations []*holdfast.Operation, revision uint64) []string {
	if !slices.ContainsFunc(operations, restoresService) {
		return nil
	}
	before, err := s.store.At(revision - 1)
	if err != nil {
		return nil
	}
	after, err := s.store.At(revision)
	if err != nil {
		return nil
	}
	return restoreWarnings(operations, before, after)
}

func restoresService(o *holdfast.Operation) bool {
	return o.GetRestore().GetKind() == holdfast.Kind_KIND_SERVICE
}

// restoreWarnings returns what the restores of services have done that the user may not expect, from the states around their transaction.
func restoreWarnings(operations []*holdfast.Operation, before, after store.ReadTx) (all []string) {
	for _, o := range operations {
		if !restoresService(o) {
			continue
		}
		r := o.GetRestore()
		if r.Rollback && r.Number == 0 {
			if warning, isSkipped := skippedScaling(before, after, r.ID); isSkipped {
				all = append(all, warning)
			}
			all = append(all, choiceWarnings(before, after, r)...)
		}
		all = append(all, pausedDependents(before, after, r.ID)...)
	}
	return all
}

// pausedDependents returns a warning for each update that was paused because it waited for a job. It leaves out other stacks, which the
// caller may not be allowed to see.
func pausedDependents(before, after store.ReadTx, id string) (all []string) {
	job := store.Services.Get(after, id)
	if job == nil {
		return nil
	}
	dependents, _ := store.Services.FindAll(after, store.ByDependency(job.Spec.Annotations.Name)) // the table has this index
	for _, s := range dependents {
		inSameStack := s.Spec.Annotations.Labels[store.StackLabel] == job.Spec.Annotations.Labels[store.StackLabel]
		if inSameStack && progress.IsPaused(s.UpdateStatus) && !progress.IsPaused(store.Services.Get(before, s.ID).GetUpdateStatus()) {
			all = append(all, fmt.Sprintf("service %s: %s", s.Spec.Annotations.Name, s.UpdateStatus.Message))
		}
	}
	return all
}
