package engines

import (
	"time"

	"holdfast/api"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/orchestration/task"
)

// rolloutKind is "update" or "rollback". Both have the same settings.
type rolloutKind string

// configure returns the config of this kind, which replaces one task at a time, and pauses if one fails.
func (k rolloutKind) configure(x *trial) *api.UpdateConfig {
	config := &api.UpdateConfig{Parallelism: 1, Monitor: lasting(100 * time.Millisecond)}
	if k == "rollback" {
		x.spec.Rollback = config
	} else {
		x.spec.Update = config
	}
	return config
}

// roll starts an update or a rollback to an edited spec. It returns the tasks that ran before, and when it began.
func (k rolloutKind) roll(x *trial, edit func(*api.ServiceSpec)) (old []*api.Task, began time.Time) {
	x.settle()
	good, edited := &x.service().Spec, &x.service().Spec
	force(edited)
	edit(edited)
	request := &api.UpdateServiceRequest{ServiceID: x.id, Spec: edited}
	if k == "rollback" {
		x.must(x.write(edited)) // this makes it the previous spec
		good.Task.ForceUpdate = edited.Task.ForceUpdate + 1
		x.must(x.write(good))
		x.settle()
		request.Rollback = api.UpdateServiceRequest_PREVIOUS
	}
	old, began, request.ServiceVersion = x.tasks(task.Running), time.Now(), x.current()
	_, err := x.managers.client.Control().UpdateService(x.t.Context(), request)
	x.must(err)
	return old, began
}

func withArgs(args ...string) func(*api.ServiceSpec) {
	return func(s *api.ServiceSpec) { s.Task.GetContainer().Args = args }
}

// startGap waits for the service, and returns the time between the starts of its two containers.
func (x *trial) startGap() time.Duration {
	boxes := x.settled()
	return boxes[1].State.StartedAt.Sub(boxes[0].State.StartedAt)
}

func (x *trial) awaitPause() {
	x.t.Helper()
	x.eventually(func() { x.want("paused", progress.IsPaused(x.service().UpdateStatus), true) })
}

func rolloutSettings(k rolloutKind) []settingGroup {
	name := string(k)
	return append(failureSettings(k),
		one(name+"-batches", setting{
			fields: name + ": parallelism order",
			set: func(x *trial) {
				c := k.configure(x)
				c.Parallelism, c.Order, c.Delay = pick[uint64](x, 1, 2), pick(x, 0, api.UpdateConfig_START_FIRST), lasting(8*time.Second)
			},
			check: func(x *trial) {
				old, _ := k.roll(x, force)
				x.want("one batch", x.startGap() < 8*time.Second, x.changed)
				x.want("more than two copies", mostAtOnce(runsOf(append(x.boxesOf(old), x.running()...))) > 2, x.changed)
			},
		}),
		one(name+"-delay", setting{
			fields: name + ".delay",
			set:    func(x *trial) { k.configure(x).Delay = lasting(pick[time.Duration](x, 5, 10) * time.Second) },
			check: func(x *trial) {
				k.roll(x, force)
				x.atLeast("time between the tasks", x.startGap(), pick[time.Duration](x, 5, 10)*time.Second)
			},
		}),
		one(name+"-deadline", setting{
			fields: name + ".progress_deadline",
			set: func(x *trial) {
				k.configure(x).ProgressDeadline = lasting(pick[time.Duration](x, 10, 15) * time.Second)
			},
			check: func(x *trial) {
				_, began := k.roll(x, func(s *api.ServiceSpec) { s.Task.Placement = &api.Placement{Constraints: []string{"node.id==none"}} })
				x.awaitPause()
				x.atLeast("time until the pause", time.Since(began), pick[time.Duration](x, 10, 15)*time.Second)
			},
		}).byGRPC(),
	)
}

func failureSettings(k rolloutKind) []settingGroup {
	name := string(k)
	// In the first round, the failure of the first task stops the rollout. In the second one, it does not.
	stopsAtFirst := func(x *trial) {
		old, _ := k.roll(x, withArgs("exit"))
		if !x.changed {
			x.awaitPause()
		}
		x.eventually(func() {
			left := x.tasks(func(t *api.Task) bool { return task.Running(t) && (t.ID == old[0].ID || t.ID == old[1].ID) })
			x.want("old tasks", len(left), pick(x, 1, 0))
		})
	}
	watchful := func(x *trial) *api.UpdateConfig {
		c := k.configure(x)
		c.Monitor, c.Delay = lasting(5*time.Second), lasting(5*time.Second)
		return c
	}
	return []settingGroup{
		one(name+"-action", setting{
			fields: name + ".failure_action", check: stopsAtFirst,
			set: func(x *trial) { watchful(x).FailureAction = pick(x, api.UpdateConfig_PAUSE, api.UpdateConfig_CONTINUE) },
		}),
		one(name+"-ratio", setting{
			fields: name + ".max_failure_ratio", check: stopsAtFirst,
			set: func(x *trial) { watchful(x).MaxFailureRatio = pick[float32](x, 0.1, 0.6) },
		}),
		one(name+"-monitor", setting{
			fields: name + ".monitor",
			set: func(x *trial) {
				c := k.configure(x)
				c.Parallelism, c.Monitor = 2, lasting(pick(x, time.Second, 15*time.Second))
			},
			check: func(x *trial) {
				k.roll(x, withArgs("after", "8s", "exit")) // later than the default of 5 seconds
				x.fails("non-zero exit")
				if x.changed {
					x.awaitPause()
				} else {
					x.has(x.service().UpdateStatus.GetState().String(), "COMPLETED")
				}
			},
		}),
	}
}

func canarySettings() []settingGroup {
	return []settingGroup{
		one("canary", setting{
			fields: "update: canary promote_after",
			set: func(x *trial) {
				x.spec.Update.Canary, x.spec.Update.PromoteAfter = pick[uint64](x, 1, 2), lasting(pick[time.Duration](x, 6, 10)*time.Second)
			},
			check: func(x *trial) {
				_, began := rolloutKind("update").roll(x, force)
				x.eventually(func() { x.want("held", progress.AwaitsPromotion(x.service().UpdateStatus), true) })
				x.want("canaries", len(x.upToDate(task.Running)), x.spec.Update.Canary)
				x.settle()
				x.atLeast("time until the end", time.Since(began), pick[time.Duration](x, 6, 10)*time.Second)
			},
		}).byGRPC(),
		one("rollback-canary", setting{
			fields: "rollback: canary promote_after", refused: always("a rollback has no canaries"),
			set: func(x *trial) {
				x.spec.Rollback = pick(x, &api.UpdateConfig{Canary: 1}, &api.UpdateConfig{PromoteAfter: lasting(time.Second)})
			},
		}).byGRPC(),
	}
}
