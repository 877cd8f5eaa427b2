package engines

import (
	"runtime"
	"slices"
	"time"

	"holdfast/api"
	"holdfast/internal/model/orchestration/task"
)

// runsUntilChanged returns the check of a row whose second value no task can run with.
func runsUntilChanged(why string) func(*trial) {
	return func(x *trial) {
		if x.changed {
			x.fails(why)
		} else {
			x.settle()
		}
	}
}

// afterRemedy verifies that a change has left the tasks alone, and then replaces them, as its warning says.
func (x *trial) afterRemedy() {
	if x.changed {
		x.want("containers before the remedy", containerIDs(x.settled()), x.earlier)
		x.ctl("service", "update", "--detach", "--force", x.name)
	}
}

func placementSettings() []settingGroup {
	reserve := func(x *trial, r api.Resources) { x.spec.Task.Resources = &api.ResourceRequirements{Reservations: &r} }
	return []settingGroup{
		one("constraints", setting{
			fields: "task.placement.constraints",
			set: func(x *trial) {
				x.spec.Task.Placement = &api.Placement{Constraints: []string{"node.hostname==" + pick(x, "worker1", "worker3")}}
			},
			check: func(x *trial) { x.eventually(func() { x.want("tasks", x.placement(), pick(x, "[2 0 0]", "[0 0 2]")) }) },
		}),
		one("platforms", setting{
			fields: "task.placement.platforms: architecture os", check: runsUntilChanged("unsupported platform"),
			set: func(x *trial) {
				x.spec.Task.Placement = &api.Placement{Platforms: []*api.Platform{{Os: "linux", Architecture: pick(x, runtime.GOARCH, "s390x")}}}
			},
		}),
		one("max-replicas", setting{
			fields: "task.placement.max_replicas", warns: onChange("applies only to new tasks, and a node has 2; to replace the tasks, run"),
			set: func(x *trial) {
				x.spec.Task.Placement = pick(x, &api.Placement{MaxReplicas: 2, Constraints: []string{"node.hostname==worker3"}},
					&api.Placement{MaxReplicas: 1, Constraints: []string{"node.hostname==worker3"}})
			},
			check: func(x *trial) {
				x.afterRemedy()
				runsUntilChanged("max replicas per node")(x)
				if x.changed { // the update would cost a task, so it waits until it is forced
					x.ctl("service", "scale", x.name+"=0")
					x.ctl("service", "scale", "--detach", x.name+"=2")
				}
				x.eventually(func() { x.want("running tasks", len(x.upToDate(task.Running)), pick(x, 2, 1)) })
			},
		}).inCI(),
		one("preferences", setting{
			fields: "task.placement.preferences.spread.spread_descriptor", warns: onChange("preferences apply only to new tasks"),
			set: func(x *trial) {
				// The engine with the label is one of two groups, and so gets half of the tasks.
				x.ctl("node", "update", "--label-add", x.word()+"=yes", pick(x, "worker1", "worker2"))
				spread := &api.PlacementPreference_Spread{Spread: &api.SpreadOver{SpreadDescriptor: "node.labels." + x.word()}}
				x.spec.Task.Placement = &api.Placement{Preferences: []*api.PlacementPreference{{Preference: spread}}}
				x.spec.GetReplicated().Replicas = 4
			},
			check: func(x *trial) { x.afterRemedy(); x.want("tasks", x.placement(), pick(x, "[2 1 1]", "[1 2 1]")) },
		}).inCI(),
		one("reserved-cpus", setting{
			fields: "task.resources.reservations.nano_cpus", check: runsUntilChanged("insufficient resources"),
			set: func(x *trial) { reserve(x, api.Resources{NanoCPUs: pick[int64](x, 1e8, 1e13)}) },
		}),
		one("reserved-memory", setting{
			fields: "task.resources.reservations.memory_bytes", check: runsUntilChanged("insufficient resources"),
			set: func(x *trial) { reserve(x, api.Resources{MemoryBytes: pick[int64](x, 1<<23, 1<<50)}) },
		}),
		one("devices", setting{
			fields: "task.resources.reservations.generic.discrete_resource_spec: kind value",
			set: func(x *trial) {
				reserve(x, api.Resources{Generic: []*api.GenericResource{pick(x, discrete("gpu", 1), discrete("fpga", 2))}})
			},
			check: each(func(x *trial, b *box) {
				x.want("node", b.engine.hostname(), pick(x, "worker1", "worker2"))
				x.has(b.proc("environ"), pick(x, "DOCKER_RESOURCE_GPU=1", "DOCKER_RESOURCE_FPGA=2"))
			}),
		}),
		one("named-devices", setting{
			fields: "task.resources.reservations.generic.named_resource_spec: kind value", warns: always("must be reserved by count"),
			set:   func(x *trial) { reserve(x, api.Resources{Generic: []*api.GenericResource{named("gpu", x.word())}}) },
			check: func(x *trial) { x.fails("insufficient resources") },
		}),
	}
}

// nodeSettings has the settings whose effect shows when something happens to a node.
func nodeSettings() []settingGroup {
	return []settingGroup{
		one("rebalance", setting{
			fields: "rebalance", set: func(x *trial) { x.spec.Rebalance = x.changed }, check: checkRebalance,
		}).byGRPC().alone(),
		one("node-loss", setting{
			fields: "node_loss: wait delay", check: checkNodeLoss,
			set: func(x *trial) {
				x.spec.NodeLoss = pick(x, &api.NodeLoss{Wait: true}, &api.NodeLoss{Delay: lasting(lossDelay)})
			},
		}).byGRPC().alone(),
		one("start-deadline", setting{
			fields: "start_deadline", check: checkStartDeadline,
			set: func(x *trial) {
				x.spec.StartDeadline = lasting(pick(x, time.Hour, 4*time.Second))
				x.spec.Task.Placement = &api.Placement{Constraints: []string{"node.hostname==worker1"}}
			},
		}).byGRPC().alone(),
		one("sticky", setting{
			fields: "sticky", set: func(x *trial) { x.spec.Sticky = x.changed },
			check: func(x *trial) {
				node := x.settled()[0].engine.hostname()
				x.ctl("node", "update", "--availability", "drain", node)
				if x.changed {
					x.fails("its data is on node " + node)
				} else {
					x.eventually(func() { x.want("tasks", len(x.tasks(anyTask)) > 2, true) })
					x.settle()
				}
				x.ctl("node", "activate", node)
			},
		}).byGRPC().alone(),
	}
}

// checkRebalance moves both tasks to one node, and waits for longer than the minute after which they may be rebalanced.
func checkRebalance(x *trial) {
	if !x.changed {
		others := func(availability string) {
			x.ctl("node", "update", "--availability", availability, "worker2")
			x.ctl("node", "update", "--availability", availability, "worker3")
		}
		others("pause")
		x.update(force)
		x.settle()
		others("active")
		time.Sleep(70 * time.Second)
	}
	x.eventually(func() { x.want("most tasks on a node", slices.Max(x.placement()), pick(x, 2, 1)) })
}

// checkStartDeadline gives a third task to a node that cannot answer, for less time than it takes to count as down.
func checkStartDeadline(x *trial) {
	x.settle()
	silent, inThirdSlot := x.site.engines[0].machine, func(t *api.Task) bool { return t.Slot == 3 }
	x.eventually(func() { x.want("tasks of an earlier round", len(x.tasks(inThirdSlot)), 0) })
	silent.Connect(false)
	x.update(func(s *api.ServiceSpec) { s.GetReplicated().Replicas++ })
	time.Sleep(7 * time.Second)
	x.want("replaced", len(x.tasks(inThirdSlot)) > 1, x.changed)
	silent.Connect(true)
	x.settle()
}

const lossDelay = 15 * time.Second // the default is 5 seconds

func checkNodeLoss(x *trial) {
	lost := x.settled()[0].engine
	node := lost.node()
	runsElsewhere := func() int { return len(x.tasks(func(t *api.Task) bool { return task.Running(t) && t.NodeID != node })) }
	lost.machine.Connect(false)
	x.eventually(func() { x.has(x.ctl("node", "inspect", "--format", "{{.Status.State}}", node), "down") })
	time.Sleep(lossDelay - 5*time.Second)
	x.want("tasks on other nodes during the delay", runsElsewhere(), 1)
	if x.changed {
		x.eventually(func() { x.want("tasks on other nodes", runsElsewhere(), 2) })
	}
	lost.machine.Connect(true)
	x.eventually(func() { x.has(x.ctl("node", "inspect", "--format", "{{.Status.State}}", node), "ready") })
}
