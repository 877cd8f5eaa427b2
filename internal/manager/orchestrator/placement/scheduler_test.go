package placement

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/internal/model/orchestration/task"
	"holdfast/manager/state/store"
)

func gpu(name string) *api.GenericResource {
	unit := &api.NamedGenericResource{Kind: "GPU", Value: name}
	return &api.GenericResource{Resource: &api.GenericResource_NamedResourceSpec{NamedResourceSpec: unit}}
}

func discrete(kind string, n int64) *api.GenericResource {
	some := &api.DiscreteGenericResource{Kind: kind, Value: n}
	return &api.GenericResource{Resource: &api.GenericResource_DiscreteResourceSpec{DiscreteResourceSpec: some}}
}

func TestGenericResources(t *testing.T) {
	w := newWorld(t, "a")
	change(w, store.Nodes, "a", func(n *api.Node) {
		n.Description.Resources.Generic = []*api.GenericResource{gpu("x"), gpu("x"), gpu("y"), gpu("z"), discrete("SSD", 9)}
	})
	w.service("s", cpus(0), func(s *api.ServiceSpec) {
		s.Task.Resources.Reservations.Generic = []*api.GenericResource{discrete("GPU", 1), discrete("SSD", 2)}
	})
	gets := func(id, name string) {
		t.Helper()
		if got := w.want(id, "on a").AssignedGenericResources; len(got) != 2 || !got[0].Equal(gpu(name)) || !got[1].Equal(discrete("SSD", 2)) {
			t.Errorf("%s has %v, want GPU %s", id, got, name)
		}
	}
	w.task("s.nameless", runsOn("a"))
	w.task("s.1")
	w.meanwhile = sync.OnceFunc(func() { // the last write of the leader before
		w.task("s.late", runsOn("a"), func(t *api.Task) { t.AssignedGenericResources = []*api.GenericResource{gpu("x")} })
	})
	gets("s.1", "y")
	w.task("s.2")
	change(w, store.Tasks, "s.1", stopping)
	w.want("s.2", full.String())
	w.task("s.3")
	change(w, store.Tasks, "s.1", stopped)
	remove(w, store.Tasks, "s.nameless")
	gets("s.2", "y")
	gets("s.3", "z")
}

func TestPlugins(t *testing.T) {
	logs := func(name string) func(*api.ServiceSpec) {
		return func(s *api.ServiceSpec) { s.Task.LogDriver = &api.Driver{Name: name} }
	}
	for name, c := range map[string]struct {
		spec            func(*api.ServiceSpec)
		kind, has, want string
	}{
		"volume":             {volume("nas"), "Volume", "nas:latest", "on a"},
		"another tag":        {volume("nas"), "Volume", "nas:2", "without the volume plugin nas"},
		"another type":       {volume("nas"), "Network", "nas", "without the volume plugin nas"},
		"local volume":       {volume("local"), "Volume", "nas", "on a"},
		"own log driver":     {logs("gelf"), "Log", "gelf", "on a"},
		"missing log driver": {logs("gelf"), "Log", "loki", "without the log plugin gelf"},
		"default log driver": {cpus(0), "Log", "gelf", "without the log plugin loki"},
		"no logs":            {logs("none"), "Log", "gelf", "on a"},
		"logs not listed":    {logs("gelf"), "Volume", "nas", "on a"},
		"network":            {network("n"), "Network", "weave", "on a"},
		"missing network":    {network("n"), "Network", "overlay", "without the network plugin weave"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, "a")
			change(w, store.Clusters, "c", func(c *api.Cluster) { c.Spec.TaskDefaults.LogDriver = &api.Driver{Name: "loki"} })
			change(w, store.Nodes, "a", func(n *api.Node) {
				n.Description.Engine = &api.EngineDescription{Plugins: []*api.PluginDescription{{Type: c.kind, Name: c.has}}}
			})
			create(w, store.Networks, &api.Network{ID: "n", DriverState: &api.Driver{Name: "weave"}, IPAM: &api.IPAMOptions{}})
			w.service("s", c.spec)
			w.task("s.1")
			w.want("s.1", c.want)
		})
	}
}

func TestEngineVersions(t *testing.T) {
	type container = api.ContainerSpec
	subpath := container{Mounts: []*api.Mount{{Type: api.Mount_VOLUME, VolumeOptions: &api.Mount_VolumeOptions{Subpath: "a"}}}}
	recursive := container{Mounts: []*api.Mount{{BindOptions: &api.Mount_BindOptions{Readonlyforcerecursive: true}}}}
	seccomp := &api.Privileges{Seccomp: &api.Privileges_SeccompOpts{Mode: api.Privileges_SeccompOpts_CUSTOM}}
	apparmor := &api.Privileges{Apparmor: &api.Privileges_AppArmorOpts{Mode: api.Privileges_AppArmorOpts_DISABLED}}
	for name, c := range map[string]struct {
		spec         container
		engine, want string
	}{
		"a subpath":                   {subpath, "25.0.5", "without Engine 26 or later for the subpath of a volume"},
		"a subpath on a newer engine": {subpath, "26.1.5+dfsg1", "on a"},
		"an engine without a version": {subpath, "dev", "on a"},
		"a read-only tree":            {recursive, "24.0.9", "Engine 25 or later for a recursively read-only bind mount"},
		"no new privileges":           {container{Privileges: &api.Privileges{NoNewPrivileges: true}}, "20.10.24", "for no-new-privileges"},
		"a seccomp profile":           {container{Privileges: seccomp}, "20.10.24", "for the seccomp profile"},
		"an AppArmor mode":            {container{Privileges: apparmor}, "20.10.24", "for the AppArmor mode"},
		"a harmless setting":          {container{OomScoreAdj: 1}, "20.10.24", "on a"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, "a")
			install := func(version string) {
				change(w, store.Nodes, "a", func(n *api.Node) { n.Description.Engine = &api.EngineDescription{EngineVersion: version} })
			}
			install(c.engine)
			w.service("s", func(s *api.ServiceSpec) { s.Task.Runtime = &api.TaskSpec_Container{Container: &c.spec} })
			w.service("plain")
			w.task("s.1")
			w.task("plain.1")
			w.want("s.1", c.want)
			w.want("plain.1", "on a")

			install("28.5.2")
			w.want("s.1", "on a")
		})
	}
}

func TestAssignedAt(t *testing.T) {
	w := newWorld(t, "a")
	w.service("s")
	w.task("s.1")
	if w.want("s.1", "on a").AssignedAt == nil {
		t.Error("the task does not say when it was assigned")
	}
}

func TestHome(t *testing.T) {
	w := newWorld(t, "a", "b")
	w.service("db", volume("local"))
	w.service("web")
	w.service("sticky", func(s *api.ServiceSpec) { s.Sticky = true })
	rejectedOn := func(node string) func(*api.Task) {
		return func(t *api.Task) { t.NodeID, t.Status.State = node, api.TaskState_REJECTED }
	}
	w.task("db.older", runsOn("a"), stopped)
	w.task("db.old", runsOn("b"), stopped)
	w.task("db.never", rejectedOn("a"), func(t *api.Task) { t.SpecVersion = &api.Version{Index: 9} })
	w.task("db.failed", rejectedOn("b"), func(t *api.Task) { t.Slot = 2 })
	w.task("db.adopted")
	w.want("db.adopted", "on b")
	w.task("db.homed", home("b"))
	w.want("db.homed", "on b")
	w.task("web.1", home("b"))
	w.want("web.1", "on a")

	change(w, store.Nodes, "b", isDown)
	w.task("db.waits", home("b"))
	w.want("db.waits", "its data is on node b, which is down")
	w.task("sticky.1", home("b"))
	w.want("sticky.1", "its data is on node b, which is down")
	remove(w, store.Nodes, "b")
	w.want("sticky.1", "its data is on node b, which is no longer in the cluster")
}

func TestHomeKeepsRoom(t *testing.T) {
	for name, needs := range map[string]func(*api.ServiceSpec){"resources": cpus(3), "port": port80} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, "a", "b")
			w.service("db", volume(""), needs)
			w.task("db.old")
			w.want("db.old", "on a")
			change(w, store.Tasks, "db.old", stopping)
			w.task("db.new", home("a"))
			w.want("db.new", "until other tasks have stopped")

			change(w, store.Nodes, "b", isDown)
			w.service("another", volume(""), needs)
			w.task("another.homeless")
			w.task("another.displaced", home("b"))
			change(w, store.Tasks, "db.old", stopped)
			w.want("db.new", "on a")
		})
	}
}

// A slot that grows needs the free room of its home, too, which others get only if the slot no longer waits.
func TestHomeKeepsFreeRoom(t *testing.T) {
	w := newWorld(t, "a")
	w.service("db", volume(""), cpus(4))
	w.service("web", cpus(2))
	w.task("web.old", runsOn("a"), stopping)
	w.task("web.1")
	w.task("db.1", home("a"))
	w.want("web.1", full.String())
	remove(w, store.Tasks, "db.1")
	w.want("web.1", "on a")
}

func TestFailingNodes(t *testing.T) {
	ago := func(minutes time.Duration) *types.Timestamp {
		return store.Timestamp(time.Now().Add(-minutes * time.Minute))
	}
	for name, c := range map[string]struct {
		tasks           int
		state           api.TaskState
		assigned, ended *types.Timestamp
		slot            *api.SlotState
		want            string
	}{
		"rejected":            {1, api.TaskState_REJECTED, ago(1), ago(1), nil, "on b"},
		"rejected long ago":   {1, api.TaskState_REJECTED, ago(6), ago(6), nil, "on a"},
		"clock was far ahead": {1, api.TaskState_REJECTED, ago(-120), ago(-120), nil, "on a"},
		"clock is skewed":     {1, api.TaskState_REJECTED, ago(-1), ago(-1), nil, "on b"},
		"failed twice":        {2, api.TaskState_FAILED, ago(9), ago(1), nil, "on a"},
		"failed three times":  {3, api.TaskState_FAILED, ago(9), ago(1), nil, "on b"},
		"failed when stopped": {3, api.TaskState_FAILED, ago(9), ago(1), &api.SlotState{StopRequestedAt: ago(2)}, "on a"},
		"stopped early":       {1, api.TaskState_SHUTDOWN, ago(2), ago(1), nil, "on a"},
		"missed the deadline": {1, api.TaskState_PREPARING, ago(9), nil, &api.SlotState{StopRequestedAt: ago(1)}, "on b"},
		"withdrawn":           {1, api.TaskState_READY, ago(9), nil, &api.SlotState{StopRequestedAt: ago(1), Withdrawn: true}, "on a"},
		"released late":       {1, api.TaskState_STARTING, ago(9), nil, &api.SlotState{StopRequestedAt: ago(1), NextStart: ago(2)}, "on a"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, "a", "b")
			w.service("s", func(s *api.ServiceSpec) { s.StartDeadline = types.DurationProto(5 * time.Minute) })
			for range c.tasks {
				w.task("s.old"+fmt.Sprint(w.Root().Revision()), stopping, func(t *api.Task) {
					t.NodeID, t.Status.State, t.AssignedAt, t.EndedAt, t.SlotState = "a", c.state, c.assigned, c.ended, c.slot
				})
			}
			w.task("s.new")
			w.want("s.new", c.want)
		})
	}
}

// An adopted task does not say when it was stopped. It must not look like a fresh failure to each new leader.
func TestFailingNodesWithoutStopTimes(t *testing.T) {
	for name, c := range map[string]struct {
		preparedFor, stoppedFor time.Duration
		want                    string
	}{
		"stopped early":       {4 * time.Minute, 2 * time.Minute, "on a"},
		"missed the deadline": {6 * time.Minute, time.Minute, "on b"},
		"missed it long ago":  {6 * time.Minute, time.Hour, "on a"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, "a", "b")
				w.service("s", func(s *api.ServiceSpec) { s.StartDeadline = types.DurationProto(5 * time.Minute) })
				w.task("s.old", func(t *api.Task) { t.NodeID, t.Status.State = "a", api.TaskState_PREPARING })

				time.Sleep(c.preparedFor)
				change(w, store.Tasks, "s.old", stopping)
				time.Sleep(c.stoppedFor)

				w.task("s.new")
				w.want("s.new", c.want)
			})
		})
	}
}

// A task that waits for an address in its second network takes none in the first, and is not tried again until there is one.
func TestFullNetwork(t *testing.T) {
	w := newWorld(t, "a")
	w.network("large", "10.1.0.0/24")
	w.network("small", "10.2.0.0/29") // for the service, the node and three tasks
	w.service("s", network("large"), network("small"))
	for i := range 4 {
		w.task(fmt.Sprint("s.", i))
	}
	w.want("s.3", "network small has no free addresses")
	before := w.updates
	w.service("other")
	if w.run(&w.scheduler); w.updates != before {
		t.Error("an unrelated change made the scheduler try again")
	}
	change(w, store.Tasks, "s.0", stopped)
	w.want("s.3", "on a")
}

// Each task changes its node, too, so that a batch is more than one transaction may hold.
func TestLargeBatch(t *testing.T) {
	w := newWorld(t)
	w.network("n", "10.1.0.0/16")
	w.service("s", network("n"))
	for i := range batchTasks {
		create(w, store.Nodes, newNode(fmt.Sprint(i)))
		w.task(fmt.Sprint("s.", i))
	}
	w.settle()
	if n, err := store.Tasks.CountBy(w.Root(), store.ByTaskState(api.TaskState_ASSIGNED)); n != batchTasks {
		t.Errorf("%d tasks are assigned: %v", n, err)
	}
}

func TestStaleDecisions(t *testing.T) {
	w := newWorld(t, "a", "b")
	w.service("s")
	w.task("s.1")
	w.meanwhile = func() { change(w, store.Nodes, "a", isDown) }
	w.want("s.1", "on b")

	w.service("gone")
	w.task("gone.1")
	remove(w, store.Services, "gone")
	w.task("s.restless")
	w.task("s.2")
	w.meanwhile = func() { change(w, store.Tasks, "s.restless", func(t *api.Task) { t.Slot++ }) }
	more, err := w.scheduler.Run(t.Context(), w, nil, time.Now())
	if got := store.Tasks.Get(w.Root(), "s.2"); err != nil || !more || !task.Assigned(got) {
		t.Errorf("beside a task that keeps changing: %v, %v, %v", more, err, got.Status)
	}
}

func TestSmallServiceGetsItsTurn(t *testing.T) {
	w := newWorld(t, "a")
	w.service("large")
	w.service("small")
	for i := range 2 * batchTasks {
		w.task(fmt.Sprint("large.", i))
	}
	w.task("small.1")
	before := w.Root().Revision()
	if batch := w.want("small.1", "on a").Meta.Version.Index - before; batch != 1 {
		t.Errorf("it was placed in batch %d", batch)
	}
}

// Whatever happens, the scheduler misses no change: it overbooks no node, and leaves no task that a new one could place.
func TestFollow(t *testing.T) {
	specs := []func(*api.ServiceSpec){
		cpus(1), cpus(3), port80, volume(""), onePerNode,
		func(s *api.ServiceSpec) { s.Sticky = !s.Sticky }, func(s *api.ServiceSpec) { s.Endpoint = nil },
	}
	for seed := range uint64(40) {
		r, w := rand.New(rand.NewPCG(seed, 0)), newWorld(t, "0", "1", "2") //nolint:gosec // the same numbers each time
		oneOf3 := func() string { return fmt.Sprint(r.IntN(3)) }
		for i := range 3 {
			w.service(fmt.Sprint(i), specs[i])
		}
		var ids []string
		replaced := map[string]bool{}
		for step := range 80 {
			switch n := r.IntN(8); {
			case n < 3 || len(ids) == 0:
				ids = append(ids, fmt.Sprint(oneOf3(), ".", step))
				w.task(ids[len(ids)-1], home(oneOf3()), func(t *api.Task) {
					t.NodeID = []string{"", "", oneOf3()}[n%3]
					old := store.Tasks.Get(w.Root(), ids[r.IntN(len(ids))])
					if old != nil && old.ServiceID == t.ServiceID && task.OnNode(old) && old.SlotState.Replaces == "" && !replaced[old.ID] {
						t.SlotState.Replaces, replaced[old.ID] = old.ID, true
					}
				})
			case n < 6:
				change(w, store.Tasks, ids[r.IntN(len(ids))], []func(*api.Task){stopping, stopped}[n%2])
			case n == 6:
				change(w, store.Nodes, oneOf3(), func(n *api.Node) { n.Spec.Availability = api.NodeSpec_Availability(r.Int32N(2)) })
			default:
				change(w, store.Services, oneOf3(), func(s *api.Service) { specs[r.IntN(len(specs))](&s.Spec); s.Endpoint = nil })
			}
			w.run(&w.scheduler)
			if err := w.compareWithNew(); err != nil {
				t.Fatalf("seed %d, step %d: %v", seed, step, err)
			}
		}
	}
}

func (w *world) compareWithNew() error {
	fresh, err := load(newView(w.Root(), time.Now()))
	if err != nil {
		return err
	}
	for id, h := range fresh.cluster.hosts {
		if known := w.scheduler.known.cluster.hosts[id].held; !maps.Equal(h.held, known) || h.held[resource{class: cpu}] > 4 {
			return fmt.Errorf("node %s holds %v, and the scheduler thinks %v", id, h.held, known)
		}
	}
	for key, g := range w.scheduler.known.queue.groups { // who came first is not stored
		fresh.promise(fresh.queue.groups[key], claim{
			host: fresh.cluster.hosts[g.home.id], service: g.service, amounts: g.promise.amounts, stays: g.promise.stays,
		})
	}
	for _, d := range fresh.plan(newView(w.Root(), time.Now())) {
		if d.host != nil {
			return fmt.Errorf("%s could be on node %s", d.task.id, d.host.id)
		}
	}
	return nil
}
