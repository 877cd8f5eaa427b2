package rules

import (
	"fmt"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/manager/rules/validate"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/servicespec"
	"holdfast/manager/state/store"
)

// checkDependencies checks the services that a service depends on. They may be created later, and removed at any time: a spec that has not
// run waits for them, and says so. But no service may wait for itself, since it would do that forever.
func checkDependencies(tx store.ReadTx, at string, spec *api.ServiceSpec) error {
	self, listed := spec.Annotations.Name, map[string]bool{}
	for i, d := range spec.DependsOn {
		at := fmt.Sprintf("%s[%d]", at, i)
		if err := validate.First(
			func() error { return validate.DNSName().Check(at+".service", d.GetService()) },
			func() error { return validate.Enum(at+".condition", d.Condition, api.Dependency_Condition_name) },
		); err != nil {
			return err
		}
		name := strings.ToLower(d.Service)
		switch {
		case name == strings.ToLower(self):
			return errkind.Field(at+".service", "a service cannot depend on itself")
		case listed[name]:
			return errkind.Field(at+".service", "service %s is listed twice", d.Service)
		}
		listed[name] = true
		if way := wayTo(tx, self, d.Service, map[string]bool{}); way != nil {
			e := errkind.New(errkind.Refused, "the services would wait for each other: %s", strings.Join(append([]string{self}, way...), " → "))
			e.Field = at + ".service"
			return e.WithHint("remove one of these dependencies")
		}
	}
	return nil
}

// wayTo returns the services by which one depends on another, from the first to the last, or nil if it does not. seen has those that were
// looked at before.
func wayTo(tx store.ReadTx, to, from string, seen map[string]bool) []string {
	name := strings.ToLower(from)
	if name == strings.ToLower(to) {
		return []string{to}
	}
	if seen[name] {
		return nil
	}
	seen[name] = true
	found, err := store.Services.FindAll(tx, store.ByName(name))
	if err != nil { // impossible: services can be found by name
		return nil
	}
	for _, s := range found {
		for _, d := range s.Spec.DependsOn {
			if way := wayTo(tx, to, d.Service, seen); way != nil {
				return slices.Insert(way, 0, from)
			}
		}
	}
	return nil
}

// excuseRemovedDependencies returns a spec of Docker's clients in which the dependencies on services that no longer exist are optional, if
// it replaces tasks. These clients can neither see nor remove a dependency, so their update would wait forever. An update that is paused
// is left alone, because it may wait for a migration. old and spec may be nil.
func excuseRemovedDependencies(tx store.ReadTx, old *api.Service, spec *api.ServiceSpec) *api.ServiceSpec {
	if old == nil || spec == nil || servicespec.SameTasksAndPorts(&old.Spec, spec) || progress.IsPaused(old.UpdateStatus) {
		return spec
	}
	spec = spec.Copy()
	for _, need := range spec.DependsOn {
		found, _ := store.Services.FindAll(tx, store.ByName(need.Service)) // the table has this index
		need.Optional = need.Optional || len(found) == 0
	}
	return spec
}
