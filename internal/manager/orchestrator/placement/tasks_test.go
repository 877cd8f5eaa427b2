package placement

import (
	"fmt"
	"testing"

	"holdfast/api"
	"holdfast/manager/state/store"
)

func TestServiceTasks(t *testing.T) {
	w := newWorld(t, "a", "b", "c")
	w.service("s", port80, func(s *api.ServiceSpec) {
		s.Task.GetContainer().Labels = map[string]string{}
		for i := range 30 { // their order must not matter
			s.Task.GetContainer().Labels[fmt.Sprint(i)] = ""
		}
	})
	w.task("s.1")
	w.task("s.2", home("a"))
	w.task("s.3", func(t *api.Task) { t.Spec.ForceUpdate, t.ServiceAnnotations.Name = 1, "s" })
	w.settle()
	got := ServiceTasks(w.Root(), "s")
	if len(got) != 3 || got[0].Spec.Runtime != got[1].Spec.Runtime {
		t.Fatalf("want 3 tasks, of which the first two share their spec: %v", got)
	}
	for _, one := range got {
		if want := store.Tasks.Get(w.Root(), one.ID); !one.Equal(want) {
			t.Errorf("got %v, want %v", one, want)
		}
	}
}
