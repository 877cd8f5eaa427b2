package rules_test

import (
	"strings"
	"testing"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/manager/rules"
	"holdfast/manager/state/store"
)

// dependingOn returns a spec of a service that depends on others.
func dependingOn(name string, others ...string) *api.ServiceSpec {
	s := serviceSpec(name)
	for _, o := range others {
		s.DependsOn = append(s.DependsOn, &api.Dependency{Service: o})
	}
	return s
}

func TestDependencyRules(t *testing.T) {
	unknown := dependingOn("web", "db")
	unknown.DependsOn[0].Condition = 7
	for name, c := range map[string]struct {
		spec  *api.ServiceSpec
		field string
	}{
		"services that may come later": {dependingOn("web", "db", "cache"), ""},
		"no name":                      {dependingOn("web", ""), "spec.depends_on[0].service"},
		"a bad name":                   {dependingOn("web", "db", "a b"), "spec.depends_on[1].service"},
		"a name twice":                 {dependingOn("web", "db", "DB"), "spec.depends_on[1].service"},
		"itself":                       {dependingOn("web", "Web"), "spec.depends_on[0].service"},
		"an unknown condition":         {unknown, "spec.depends_on[0].condition"},
	} {
		t.Run(name, func(t *testing.T) {
			err := newWorld(t).try(func(tx *store.Tx) error { _, err := rules.CreateService(tx, c.spec); return err })
			if c.field != "" {
				want(t, err, errkind.Invalid, c.field)
			} else if err != nil {
				t.Error(err)
			}
		})
	}
}

// Services cannot wait for each other, also not if they are created in one transaction.
func TestDependencyCycles(t *testing.T) {
	w := newWorld(t)
	w.service(dependingOn("a", "b"))
	w.service(dependingOn("b", "C", "x"))
	for name, err := range map[string]error{
		"stored": w.try(func(tx *store.Tx) error { _, err := rules.CreateService(tx, dependingOn("c", "x", "A")); return err }),
		"in one transaction": w.try(func(tx *store.Tx) error {
			if _, err := rules.CreateService(tx, dependingOn("c", "d")); err != nil {
				return err
			}
			_, err := rules.CreateService(tx, dependingOn("d", "a"))
			return err
		}),
	} {
		way := map[string]string{"stored": "c → A → b → c", "in one transaction": "d → a → b → C → d"}[name]
		if want(t, err, errkind.Refused, ""); err != nil && !strings.Contains(err.Error(), "would wait for each other: "+way) {
			t.Errorf("%s: %v, want the way %s", name, err, way)
		}
	}
}

// What others depend on can be removed.
func TestRemoveDependency(t *testing.T) {
	w := newWorld(t)
	w.service(dependingOn("web", "db"))
	db := w.service(serviceSpec("db"))
	w.must(func(tx *store.Tx) error { _, err := rules.RemoveService(tx, db.ID); return err })
}

// Docker's clients cannot see a dependency, so their update must not wait for a removed one. A manager engine is a client of SwarmKit's,
// which gets the stored dependencies back if it is left with none.
func TestDockersUpdateAwaitsNoRemovedDependency(t *testing.T) {
	for door, fromSwarmKit := range map[string]bool{"the socket of a managerd": false, "a manager engine": true} {
		for _, dependencies := range [][]string{{"gone"}, {"db", "gone"}} {
			w := newWorld(t)
			w.service(serviceSpec("db"))
			web := w.service(dependingOn("web", dependencies...))
			spec := web.Spec.Copy()
			spec.Task.GetContainer().Image += "-next"
			w.request.FromSwarmKit = fromSwarmKit
			w.must(func(tx *store.Tx) (err error) {
				web, err = rules.UpdateAsDocker(tx, web.ID, &web.Meta.Version, spec)
				return err
			})
			if len(web.Spec.DependsOn) != len(dependencies) {
				t.Errorf("through %s, %v became %v", door, dependencies, web.Spec.DependsOn)
			}
			for _, need := range web.Spec.DependsOn {
				if need.Optional != (need.Service == "gone") {
					t.Errorf("through %s, the dependency on %s is optional: %v", door, need.Service, need.Optional)
				}
			}
		}
	}
}
