package orchestrator_test

import (
	"testing"
	"time"

	"holdfast/api"
	"holdfast/internal/manager/rules"
	"holdfast/manager/state/store"
)

func TestRenamedServiceWaitsForTheOldTask(t *testing.T) {
	never := func(s *api.ServiceSpec) { s.NodeLoss = &api.NodeLoss{Wait: true} }
	for name, c := range map[string]struct {
		spec    func(*api.ServiceSpec)
		lingers time.Duration
	}{"a volume": {plain, time.Hour}, "sticky": {sticky, time.Hour}, "never": {never, time.Hour}} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, plain, func(w *world) {
				database := func(s *api.ServiceSpec) {
					s.Task.GetContainer().Mounts = []*api.Mount{{Type: api.Mount_VOLUME, Source: "data", Target: "/data"}}
					c.spec(s)
				}
				w.service("shop_db", database)
				w.settle()
				w.lingers = true
				w.update(func(tx *store.Tx) error {
					_, err := rules.RemoveService(tx, "shop_db")
					return err
				})
				w.service("shop_pg", database)
				w.pass(c.lingers)
				w.want("while the old task stops", "shop_pg", "")
				w.lingers = false
				w.pass(2 * time.Second)
				w.want("after it has stopped", "shop_pg", "1@a:app:1")
			})
		})
	}
}

// The engine may still be stopping the container that replaced the task after the backup.
func TestWriterWaitsForAnUnheardNode(t *testing.T) {
	inWorld(t, plain, func(w *world) {
		setUnheard := func(isUnheard bool) {
			w.update(func(tx *store.Tx) error {
				n := store.Nodes.Get(tx, "a").Copy()
				n.Status.Unheard = isUnheard
				_, err := store.Nodes.Update(tx, n)
				return err
			})
		}
		setUnheard(true)
		w.service("db", func(s *api.ServiceSpec) {
			s.Task.GetContainer().Mounts = []*api.Mount{{Type: api.Mount_VOLUME, Source: "data", Target: "/data"}}
			s.Task.Placement = &api.Placement{Constraints: []string{"node.id==a"}}
		})
		w.pass(time.Minute)
		w.want("while the node is unheard", "db", "")

		setUnheard(false)
		w.pass(2 * time.Second)
		w.want("afterwards", "db", "1@a:app:1")
	})
}

// A deployment that renames a service often changes a variable too.
func TestRenamedServiceWithAnotherVariableWaits(t *testing.T) {
	inWorld(t, plain, func(w *world) {
		database := func(env ...string) func(*api.ServiceSpec) {
			return func(s *api.ServiceSpec) {
				s.Task.GetContainer().Mounts = []*api.Mount{{Type: api.Mount_VOLUME, Source: "data", Target: "/data"}}
				s.Task.GetContainer().Env = env
			}
		}
		w.service("shop_db", database())
		w.settle()
		w.service("shop_pg", database("TZ=UTC"))
		w.pass(time.Minute)
		w.want("beside the old service", "shop_pg", "")
	})
}
