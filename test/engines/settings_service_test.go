package engines

import (
	"fmt"
	"slices"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/model/servicespec"
)

func serviceSettings() []settingGroup {
	return []settingGroup{
		one("defaults", setting{
			fields: "task.restart: condition delay; task.container.stop_grace_period", check: keepsTasks,
			set: func(x *trial) {
				options := &api.Mount_VolumeOptions{DriverConfig: pick(x, nil, &api.Driver{Name: "local"})}
				x.mount(&api.Mount{Type: api.Mount_VOLUME, Source: x.name, Target: "/data", VolumeOptions: options})
				if x.changed {
					x.c.Privileges = &api.Privileges{Seccomp: &api.Privileges_SeccompOpts{}, Apparmor: &api.Privileges_AppArmorOpts{}}
					x.spec = &servicespec.WithDefaults(&api.Service{Spec: *x.spec}).Spec
				}
			},
		}).inCI(),
		one("labels", setting{
			fields: "annotations.labels",
			set: func(x *trial) {
				x.spec.Annotations.Labels, x.c.Env = map[string]string{"word": x.word()}, []string{`WORD={{index .Service.Labels "word"}}`}
			},
			check: func(x *trial) {
				x.want("found by the label", x.ctl("service", "ls", "-q", "--filter", "label=word="+x.word()), x.id)
				each(func(x *trial, b *box) { x.has(b.proc("environ"), "WORD="+x.word()) })(x)
			},
		}).inCI(),
		one("name", setting{
			fields: "annotations.name", refused: onChange("renaming services is not supported"),
			set:   func(x *trial) { x.spec.Annotations.Name = x.word() },
			check: each(func(x *trial, b *box) { x.want("name", b.Config.Labels["com.docker.swarm.service.name"], x.word()) }),
		}),
		one("indices", setting{
			fields: "annotations.indices: key val", unseen: "indices only select objects in SwarmKit's watch API; clients read them back",
			set: func(x *trial) { x.spec.Annotations.Indices = []*api.IndexEntry{{Key: x.word(), Val: x.word()}} },
			check: func(x *trial) {
				keepsTasks(x)
				x.want("indices", x.service().Spec.Annotations.Indices, x.spec.Annotations.Indices)
			},
		}).byGRPC(),
		one("replicas", setting{
			fields: "replicated.replicas",
			set:    func(x *trial) { x.spec.GetReplicated().Replicas = pick[uint64](x, 2, 3) },
			check:  func(x *trial) { x.want("containers", len(x.settled()), pick(x, 2, 3)) },
		}),
		one("global", setting{
			fields: "global", refused: onChange("mode change is not allowed"),
			set: func(x *trial) {
				x.spec.Mode = pick(x, &api.ServiceSpec{Mode: &api.ServiceSpec_Global{Global: &api.GlobalService{}}}, x.spec).Mode
			},
			check: func(x *trial) { x.want("tasks", x.placement(), "[1 1 1]") },
		}),
		one("dependencies", setting{
			fields: "depends_on: service condition optional",
			set: func(x *trial) {
				x.ctl("service", "create", "--detach", "--name", "needed-"+x.word(), "app:1", "idle")
				x.spec.DependsOn = pick(x, []*api.Dependency{{Service: "needed-one", Condition: api.Dependency_COMPLETE}},
					[]*api.Dependency{{Service: "needed-two"}, {Service: "missing", Optional: true}})
			},
			check: func(x *trial) {
				if x.changed {
					x.settle()
					return
				}
				x.eventually(func() {
					x.has(x.ctl("service", "why", x.name), ".2 are ready, waiting until the service needed-one")
				})
				x.want("containers", len(x.running()), 0)
			},
		}).byGRPC(),
	}
}

// asJob makes the service a job whose tasks run for a time.
func (x *trial) asJob(concurrent, total uint64, runs string) {
	x.spec.Mode = &api.ServiceSpec_ReplicatedJob{ReplicatedJob: &api.ReplicatedJob{MaxConcurrent: concurrent, TotalCompletions: total}}
	x.spec.Update, x.spec.Rollback, x.c.Args, x.c.Env = nil, nil, []string{"after", runs, "true"}, []string{"WORD=" + x.word()}
}

// completed waits until so many tasks with the present spec have completed, and returns their containers.
func (x *trial) completed(want int) []*box {
	x.eventually(func() {
		x.want("completed tasks", len(x.upToDate(task.Complete)), want)
		x.want("other tasks", len(x.tasks(task.Live)), 0)
	})
	return x.boxesOf(x.upToDate(task.Complete))
}

func jobSettings() []settingGroup {
	return []settingGroup{
		one("overlap", setting{
			fields: "schedule: cron overlap",
			set: func(x *trial) {
				x.asJob(2, 2, "1h")
				x.c.Env, x.spec.Schedule = nil, &api.Schedule{Cron: "* * * * *", Overlap: pick(x, api.Schedule_SKIP, api.Schedule_REPLACE)}
			},
			check: func(x *trial) {
				if !x.changed {
					x.update(force) // a run by hand saves waiting for the first one
				}
				outcome := pick(x, api.JobRun_SKIPPED, api.JobRun_REPLACED)
				x.eventually(func() {
					found := slices.ContainsFunc(x.service().JobRuns, func(r *api.JobRun) bool { return r.Outcome == outcome })
					x.want(fmt.Sprint("a run is ", outcome), found, true)
					x.want("running tasks", len(x.running()), 2)
					x.want("the same containers", slices.Equal(containerIDs(x.running()), x.earlier), false)
				})
			},
		}).byGRPC(),
		one("schedule", setting{
			fields: "schedule: cron time_zone",
			set: func(x *trial) {
				x.asJob(2, 2, "0s")
				x.spec.Schedule = &api.Schedule{Cron: pick(x, "0 12 * * *", "0 15 * * *"), TimeZone: pick(x, "Asia/Tokyo", "Asia/Dubai")}
			},
			check: func(x *trial) {
				next, err := types.TimestampFromProto(x.service().NextRun)
				x.must(err)
				x.want("the next run in UTC", next.UTC().Format("15:04"), pick(x, "03:00", "11:00"))
			},
		}).byGRPC(),
		one("suspended", setting{
			fields: "schedule.suspended",
			set: func(x *trial) {
				x.asJob(2, 2, "0s")
				x.spec.Schedule = &api.Schedule{Cron: "* * * * *", Suspended: !x.changed}
			},
			check: func(x *trial) {
				if !x.changed {
					time.Sleep(time.Until(time.Now().Truncate(time.Minute).Add(time.Minute + 5*time.Second)))
				}
				x.completed(pick(x, 0, 2))
			},
		}).byGRPC(),
		one("job", setting{
			fields: "replicated_job: max_concurrent total_completions",
			set:    func(x *trial) { x.asJob(pick[uint64](x, 1, 2), pick[uint64](x, 2, 3), "4s") },
			check:  func(x *trial) { x.want("tasks at once", mostAtOnce(runsOf(x.completed(pick(x, 2, 3)))), pick(x, 1, 2)) },
		}),
		one("global-job", setting{
			fields: "global_job",
			set: func(x *trial) {
				x.asJob(0, 0, "0s")
				x.spec.Mode = &api.ServiceSpec_GlobalJob{GlobalJob: &api.GlobalJob{}}
			},
			check: func(x *trial) {
				engines := map[*engine]bool{}
				for _, b := range x.completed(3) {
					engines[b.engine] = true
				}
				x.want("engines", len(engines), 3)
			},
		}),
	}
}
