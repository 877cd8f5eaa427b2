package engines

import (
	"fmt"
	"slices"
	"time"

	"holdfast/api"
	"holdfast/internal/model/orchestration/task"
)

// replaceAll forces an update, and returns the containers that it has stopped, and when it began.
func (x *trial) replaceAll() (old []*box, began time.Time) {
	x.settle()
	tasks, began := x.tasks(task.Running), time.Now()
	x.update(force)
	x.settle()
	old = x.boxesOf(tasks)
	x.want("old containers", len(old), 2)
	return old, began
}

func stopSettings() []settingGroup {
	return []settingGroup{
		one("stop-signal", setting{
			fields: "task.container.stop_signal; task.force_update",
			set: func(x *trial) {
				x.c.StopSignal, x.spec.Task.ForceUpdate = pick(x, "SIGQUIT", "SIGKILL"), x.spec.Task.ForceUpdate+1
			},
			check: func(x *trial) {
				old, _ := x.replaceAll()
				for _, b := range old {
					x.want("exit code", b.State.ExitCode, pick(x, 2, 137))
				}
			},
		}),
		one("grace-period", setting{
			fields: "task.container.stop_grace_period",
			set: func(x *trial) {
				x.c.StopSignal, x.c.StopGracePeriod = "SIGUSR1", lasting(pick(x, 2*time.Second, 12*time.Second)) // the program ignores it
			},
			check: func(x *trial) {
				old, began := x.replaceAll()
				for _, b := range old {
					x.atLeast("time to stop", b.State.FinishedAt.Sub(began), pick(x, 2*time.Second, 12*time.Second))
					x.want("longer than the default", b.State.FinishedAt.Sub(began) >= 10*time.Second, x.changed)
				}
			},
		}),
		{name: "health", rows: healthRows()},
	}
}

// healthRows has a check that hangs. The container's record of its last five probes shows all times.
func healthRows() []setting {
	unhealthy := func(look func(*trial, *box)) func(*trial) {
		return func(x *trial) {
			x.eventually(func() { x.want("stopped tasks", len(x.boxesOf(x.upToDate(task.Exited))), 2) })
			for _, b := range x.boxesOf(x.upToDate(task.Exited)) {
				look(x, b)
			}
		}
	}
	return []setting{{
		fields: "task.container.healthcheck: test interval timeout retries start_period",
		set: func(x *trial) {
			x.spec.Task.Restart = &api.RestartPolicy{Condition: api.RestartPolicy_NONE}
			x.c.Healthcheck = &api.HealthConfig{
				Test: []string{"CMD", "/app", "hangs", x.word()}, Retries: pick[int32](x, 1, 2),
				StartPeriod: lasting(pick[time.Duration](x, 8, 12) * time.Second),
				Interval:    lasting(pick[time.Duration](x, 5, 6) * time.Second), Timeout: lasting(pick(x, time.Second, 1500*time.Millisecond)),
			}
		},
		check: unhealthy(func(x *trial, b *box) {
			log := b.State.Health.Log
			last := log[len(log)-1]
			x.has(last.Output, pick(x, "exceeded timeout (1s)", "exceeded timeout (1.5s)"))
			x.want("test", b.Config.Healthcheck.Test, x.c.Healthcheck.Test)
			x.want("failures", b.State.Health.FailingStreak, x.c.Healthcheck.Retries)
			x.atLeast("start period", last.Start.Sub(b.State.StartedAt), pick[time.Duration](x, 8, 12)*time.Second)
			x.atLeast("interval", last.Start.Sub(log[len(log)-2].End), pick(x, 0, 6*time.Second)) // one retry follows the start period at once
			x.want("sooner than by default", last.Start.Sub(b.State.StartedAt) < 50*time.Second, true)
		}),
	}, {
		fields: "task.container.healthcheck.start_interval", since: 25,
		set: func(x *trial) { x.c.Healthcheck.StartInterval = lasting(pick(x, time.Second, 2*time.Second)) },
		check: unhealthy(func(x *trial, b *box) {
			pause := b.State.Health.Log[1].Start.Sub(b.State.Health.Log[0].End)
			x.atLeast("pause", pause, pick(x, time.Second, 2*time.Second))
			x.want("shorter than the default and the interval", pause < 5*time.Second, true)
		}),
	}}
}

func restartSettings() []settingGroup {
	restart := func(x *trial, command string, r api.RestartPolicy) {
		x.c.Args, x.spec.Task.Restart = []string{command}, &r
	}
	// runs waits until the first slot has started so many containers. With giveUp, it also waits until the service has no task left.
	runs := func(x *trial, want int, giveUp bool) (all []time.Duration) {
		x.eventually(func() {
			all = pauses(x.boxesOf(x.upToDate(task.Ended)))
			if giveUp {
				x.want("slots that have given up", len(x.upToDate(task.Final)), 2)
				x.want("runs", len(all)+1, want)
			}
			x.want(fmt.Sprint("at least ", want, " runs"), len(all)+1 >= want, true)
		})
		return all
	}
	const onFailure = api.RestartPolicy_ON_FAILURE
	return []settingGroup{
		one("restart-condition", setting{
			fields: "task.restart.condition",
			set: func(x *trial) {
				restart(x, "true", api.RestartPolicy{Condition: pick(x, onFailure, api.RestartPolicy_ANY), Delay: lasting(2 * time.Second)})
			},
			check: func(x *trial) { runs(x, pick(x, 1, 2), !x.changed) },
		}),
		one("restart-attempts", setting{
			fields: "task.restart: max_attempts delay",
			set: func(x *trial) {
				delay := lasting(pick[time.Duration](x, 6, 8) * time.Second)
				restart(x, "exit", api.RestartPolicy{Condition: onFailure, MaxAttempts: pick[uint64](x, 1, 2), Delay: delay})
			},
			check: func(x *trial) {
				x.atLeast("pause", slices.Min(runs(x, pick(x, 2, 3), true)), pick[time.Duration](x, 6, 8)*time.Second)
			},
		}),
		one("restart-window", setting{
			fields: "task.restart.window",
			set: func(x *trial) {
				window := lasting(pick(x, time.Hour, time.Second))
				restart(x, "exit", api.RestartPolicy{Condition: onFailure, MaxAttempts: 1, Delay: lasting(3 * time.Second), Window: window})
			},
			check: func(x *trial) { runs(x, pick(x, 2, 3), !x.changed) },
		}),
		one("restart-max-delay", setting{
			fields: "restart_max_delay",
			set: func(x *trial) {
				restart(x, "exit", api.RestartPolicy{Condition: onFailure, Delay: lasting(2 * time.Second)})
				x.spec.RestartMaxDelay = lasting(pick[time.Duration](x, 5, 12) * time.Second)
			},
			check: func(x *trial) {
				x.eventually(func() {
					x.atLeast("longest pause", slices.Max(runs(x, 2, false)), pick[time.Duration](x, 5, 12)*time.Second)
				})
			},
		}).byGRPC(),
	}
}
