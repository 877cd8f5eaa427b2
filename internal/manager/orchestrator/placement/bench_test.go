package placement

import (
	"fmt"
	"testing"
	"time"

	"holdfast/api"
	"holdfast/manager/state/store"
)

// BenchmarkPlace places 100,000 tasks on 2,000 nodes, or finds that none fits. Then a task of another service comes, and ends.
func BenchmarkPlace(b *testing.B) {
	const tasks, nodes = 100_000, 2000
	spread := func(s *api.ServiceSpec) { s.Task.Placement = &api.Placement{Preferences: spreadOver("zone", "rack")} }
	for _, c := range []struct {
		name     string
		services int
		spec     func(*api.ServiceSpec)
	}{
		{"one", 1, cpus(0)},
		{"spread", 1, spread},
		{"global", tasks / nodes, cpus(0)},
		{"many", tasks / 2, cpus(0)},
		{"one-pending", 1, cpus(5)},
		{"many-pending", tasks / 2, cpus(5)},
	} {
		b.Run(c.name, func(b *testing.B) {
			for b.Loop() {
				w := newWorld(b)
				for i := range nodes {
					n := newNode(fmt.Sprint(i))
					n.Spec.Annotations.Labels = map[string]string{"zone": fmt.Sprint(i % 3), "rack": fmt.Sprint(i % 100)}
					create(w, store.Nodes, n)
				}
				for i := range c.services {
					w.service(fmt.Sprint(i), c.spec)
				}
				for i := range tasks {
					w.task(fmt.Sprint(i%c.services, ".", i), func(t *api.Task) {
						if c.name == "global" {
							t.NodeID = fmt.Sprint(i / c.services)
						}
					})
				}
				measure := func(unit string) {
					began := time.Now()
					w.run(&w.scheduler)
					b.ReportMetric(time.Since(began).Seconds()*1000, unit)
				}
				measure("all-ms")
				w.service("other", cpus(1))
				w.task("other.1")
				measure("another-ms")
				change(w, store.Tasks, "other.1", stopped)
				measure("freed-ms")
			}
		})
	}
}
