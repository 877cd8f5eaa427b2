package stackapi

import (
	"errors"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/internal/manager/handlers/stackapi/internal/undo"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/model/servicespec"
	"holdfast/manager/state/store"
)

// An automatic rollback does not stop the run of a job, such as a migration, halfway. It first rolls back the services that the job does
// not depend on, and the rest when the run has ended or after progress.RollbackPatience.

// errRunHasBegun ends the transaction of an automatic rollback that would stop a run.
var errRunHasBegun = errors.New("the run of a job has begun")

// begunJobs returns the names of the jobs of a stack whose runs go on, and may have started a container.
func begunJobs(tx store.ReadTx, stack string) (names []string) {
	for _, s := range services().ofStack(tx, stack) {
		if servicespec.JobRuns(s) && hasBegun(tx, s) {
			names = append(names, s.Spec.Annotations.Name)
		}
	}
	slices.Sort(names)
	return names
}

// hasBegun reports whether the last run of a job may have started a container.
func hasBegun(tx store.ReadTx, s *api.Service) bool {
	for t := range find(tx, store.Tasks, store.ByServiceID(s.ID)) {
		if task.HasBegunRun(s, t) {
			return true
		}
	}
	return false
}

// withDependencies returns the names of some services and of all that they depend on, in lower case.
func withDependencies(tx store.ReadTx, names []string) map[string]bool {
	all := map[string]bool{}
	for open := slices.Clone(names); len(open) > 0; open = open[1:] {
		name := strings.ToLower(open[0])
		if all[name] {
			continue
		}
		all[name] = true
		for _, need := range services().named(tx, name).GetSpec().DependsOn {
			open = append(open, need.Service)
		}
	}
	return all
}

// followUnlessJobsRun is follow for an automatic rollback that has seen no run.
func (d *deployment) followUnlessJobsRun(w *way, p *plan) error {
	if len(begunJobs(d.tx, d.stack)) > 0 {
		return errRunHasBegun
	}
	return d.follow(w, p)
}

// followAroundJobs rolls back the services that no job with a begun run depends on. It writes no release, and removes no network, secret
// or config.
func (d *deployment) followAroundJobs(w *way, p *plan) error {
	if w.changes == nil { // all services wait
		return nil
	}
	return d.takeBack(d.wantedWithout(w.changes), p, &api.Release{}, withDependencies(d.tx, begunJobs(d.tx, d.stack)))
}

// succeedsOneOf reports whether a new service has the volumes of a spared one that is not wanted, as when a rollback takes back a rename.
// The two must not run on the same data at once.
func (d *deployment) succeedsOneOf(spared map[string]bool, wanted *api.StackState, spec *api.ServiceSpec) bool {
	for name := range spared {
		if other := d.was.services[name]; other != nil && wanted.Services[name] == nil && undo.ShareVolume(spec, &other.Spec) {
			return true
		}
	}
	return false
}
