package stackapi

import (
	"errors"
	"maps"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/internal/jobs"
	"holdfast/internal/localdata"
	"holdfast/internal/task"
	"holdfast/manager/rules"
	"holdfast/manager/state/store"
)

// An automatic rollback does not stop the run of a job, such as a migration, halfway. It first rolls back the services that the job does
// not depend on, and the rest when the run has ended or after progress.RollbackPatience.

// errRunHasBegun ends the transaction of an automatic rollback that would stop a run.
var errRunHasBegun = errors.New("the run of a job has begun")

// begunJobs returns the names of the jobs of a stack whose runs go on, and may have started a container.
func begunJobs(tx store.ReadTx, stack string) (names []string) {
	for _, s := range services().ofStack(tx, stack) {
		if jobs.Runs(s) && hasBegun(tx, s) {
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

// applyUnlessJobsRun is apply for an automatic rollback that has seen no run.
func (d *deployment) applyUnlessJobsRun(p *plan) error {
	if len(begunJobs(d.tx, d.stack)) > 0 {
		return errRunHasBegun
	}
	return d.apply(p)
}

// applyAroundJobs applies a plan to the services that no job with a begun run depends on. It writes no release, and removes no network,
// secret or config.
func (d *deployment) applyAroundJobs(p *plan) error {
	spared := withDependencies(d.tx, begunJobs(d.tx, d.stack))
	some := p.services
	some.items = slices.DeleteFunc(slices.Clone(some.items), func(it item[api.ServiceSpec]) bool {
		return spared[strings.ToLower(it.name)] || d.succeedsOneOf(spared, p, &it)
	})
	some.external = slices.Collect(maps.Keys(spared)) // these are not removed
	for _, step := range []func() error{
		func() error { return d.findExternal(p) },
		func() error { return services().removeOthers(d, some, p.keepOthers) },
		func() error { return d.applyNetworks(p.networks) },
		func() error { _, err := secrets().applyData(d, p.secrets); return err },
		func() error { _, err := configs().applyData(d, p.configs); return err },
		func() error { return d.applyServices(some, rules.Earlier) },
	} {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

// succeedsOneOf reports whether a plan creates a service with the volumes of a spared one that it removes, as when it takes back a rename.
// The two must not run on the same data at once.
func (d *deployment) succeedsOneOf(spared map[string]bool, p *plan, it *item[api.ServiceSpec]) bool {
	if services().named(d.tx, it.name) != nil {
		return false
	}
	for name := range spared {
		_, stays := p.services.paths[name]
		other := services().named(d.tx, name).GetSpec()
		if !stays && localdata.InCommon(&it.spec.Task, localdata.Heritable(&other.Task)) > 0 {
			return true
		}
	}
	return false
}
