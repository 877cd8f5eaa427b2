package rollout

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gogo/protobuf/types"
	"github.com/spf13/cobra"

	"holdfast/api"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/errkind"
	"holdfast/internal/cli"
)

// TestWait plays what happens in a cluster, and checks how long ctl waits and what it says then.
func TestWait(t *testing.T) {
	later := func() { time.Sleep(50 * time.Second) }
	global := web(0)
	global.Spec.Mode = &api.ServiceSpec_Global{Global: &api.GlobalService{}}
	job := web(0)
	job.Spec.Mode = &api.ServiceSpec_ReplicatedJob{ReplicatedJob: &api.ReplicatedJob{TotalCompletions: 1}}
	job.JobStatus = &api.JobStatus{JobIteration: &api.Version{}, LastExecution: &types.Timestamp{}}
	jobWith := func(schedule *api.Schedule, runs ...*api.JobRun) *api.Service {
		o := job.Copy()
		o.Spec.Schedule, o.JobRuns = schedule, runs
		if schedule != nil {
			o.NextRun = &types.Timestamp{Seconds: 60}
		}
		return o
	}
	daily, failed := &api.Schedule{Cron: "@daily"}, &api.JobRun{Outcome: api.JobRun_FAILED, Message: "exit code 1"}
	ofJob := func(state api.TaskState) *api.Task {
		o := with(newTask("a", 1, state), api.TaskState_COMPLETE, "")
		o.JobIteration = &api.Version{}
		return o
	}
	for name, c := range map[string]struct {
		play func(*cluster)
		took time.Duration // rounded to seconds
		err  string
		says string
		ends string // the sentence about its success
	}{
		"nothing to do": {
			play: func(c *cluster) { c.has(web(1), newTask("a", 1, running)) },
			took: 5 * time.Second, says: "web: 1 out of 1 tasks\n", ends: "Service web is stable: 1 of 1 tasks are running.",
		},
		"new tasks": {
			play: func(c *cluster) {
				c.has(web(2))
				c.change(newTask("a", 1, running))
				c.change(newTask("b", 2, preparing))
				later()
				c.change(newTask("b", 2, running))
			},
			took: 55 * time.Second, says: "web: 1 task is preparing.\nweb: 1 out of 2 tasks\nweb: 2 out of 2 tasks\n",
		},
		"no tasks": {play: func(c *cluster) { c.has(web(0)) }, says: "web: 0 out of 0 tasks\n", ends: "Service web has no tasks to run."},
		"scaled down": {
			play: func(c *cluster) {
				c.has(web(1), newTask("a", 1, running), newTask("b", 2, running))
				later()
				c.change(with(newTask("b", 2, running), api.TaskState_REMOVE, ""))
				c.remove(&api.Task{ID: "b"})
			},
			took: 55 * time.Second,
		},
		"updated one after the other": {
			play: func(c *cluster) {
				c.has(web(2), old(newTask("a", 1, running)), newTask("b", 2, running))
				later()
				c.change(with(old(newTask("a", 1, running)), shutdown, ""))
				c.change(with(newTask("c", 1, api.TaskState_READY), api.TaskState_READY, ""))
				later()
				c.change(newTask("c", 1, running))
			},
			took: 105 * time.Second,
		},
		"a task that ends at once": {
			play: func(c *cluster) {
				c.has(web(1))
				for i := range 3 {
					c.change(newTask(fmt.Sprint(i), 1, running))
					time.Sleep(2 * time.Second)
					c.change(with(newTask(fmt.Sprint(i), 1, failure), shutdown, "exit code 1"))
					c.change(with(newTask(fmt.Sprint(i+1), 1, api.TaskState_READY), api.TaskState_READY, ""))
				}
			},
			took: 6 * time.Second,
			err: "service web: did not converge: its tasks keep exiting; 0 of 1 tasks are running; " +
				"1 task has failed: exit code 1. It starts again after the restart delay",
		},
		"a missing dependency": {
			play: func(c *cluster) {
				c.has(web(1), with(newTask("a", 1, api.TaskState_NEW), api.TaskState_READY,
					"waiting until the service db is running: there is no service db"))
			},
			took: 5 * time.Minute, err: "0 of 1 tasks are running; 1 task is new, waiting until the service db is running: there is no service db",
		},
		"work that is done once": {
			play: func(c *cluster) {
				s, t := web(1), newTask("a", 1, api.TaskState_COMPLETE)
				s.Spec.Task.Restart = &api.RestartPolicy{Condition: api.RestartPolicy_ON_FAILURE}
				t.Spec = s.Spec.Task
				c.has(s, t)
			},
			took: 5 * time.Second, says: "web: 1 out of 1 tasks (1 exited with code 0, and will not be restarted)\n",
		},
		"a task that is not started again": {
			play: func(c *cluster) { c.has(web(1), with(newTask("a", 1, failure), running, "exit code 1")) },
			took: 5 * time.Second, err: "0 of 1 tasks are running; 1 task has failed: exit code 1",
		},
		"no room": {
			play: func(c *cluster) { c.has(web(1), with(newTask("a", 1, pending), running, "no suitable node")) },
			took: time.Minute, err: "there was no progress for 1m0s; 0 of 1 tasks are running; 1 task is pending: no suitable node",
		},
		"a slow image": {
			play: func(c *cluster) { c.has(web(1), newTask("a", 1, preparing)) },
			took: 5 * time.Minute, err: "there was no progress for 5m0s",
		},
		"a paused update": {
			play: func(c *cluster) {
				s := web(1)
				s.UpdateStatus = &api.UpdateStatus{State: api.UpdateStatus_PAUSED, Message: "task a failed"}
				c.has(s, old(newTask("a", 1, running)))
			},
			err: "its update is paused, because it has failed; 1 of 1 tasks are running; task a failed; 1 task still runs the previous version",
		},
		"an update that is rolled back": {
			play: func(c *cluster) {
				c.has(web(1), old(newTask("a", 1, running)))
				later()
				s := web(1)
				s.Spec.Task = spec("app:0")
				s.UpdateStatus = &api.UpdateStatus{State: api.UpdateStatus_ROLLBACK_STARTED, Message: "too many failures"}
				c.change(s)
			},
			took: 55*time.Second + completionGrace, err: "its update was rolled back; 1 of 1 tasks are running; too many failures",
		},
		"a rollback": {
			play: func(c *cluster) {
				s := web(1)
				s.UpdateStatus = &api.UpdateStatus{State: api.UpdateStatus_ROLLBACK_STARTED}
				c.has(s, newTask("a", 1, running))
			},
			took: 5*time.Second + completionGrace, // no manager completes it
		},
		"a service that is removed": {
			play: func(c *cluster) {
				c.has(web(1))
				c.remove(&api.Service{ID: "s"})
			},
			err: "service web: was removed",
		},
		"a global service": {
			play: func(c *cluster) {
				paused := old(newTask("b", 0, running))
				c.has(global.Copy(), node("na", api.NodeSpec_ACTIVE), node("nb", api.NodeSpec_PAUSE), paused)
				time.Sleep(time.Second)
				c.change(newTask("a", 0, running))
			},
			took: 6 * time.Second, says: "web: 1 out of 1 tasks\n",
		},
		"a job": {
			play: func(c *cluster) {
				c.has(job.Copy(), ofJob(running))
				time.Sleep(time.Hour)
				c.change(ofJob(api.TaskState_COMPLETE))
			},
			took: time.Hour,
		},
		"a job that fails": {
			play: func(c *cluster) {
				c.has(jobWith(nil, &api.JobRun{}), ofJob(running))
				later()
				c.change(jobWith(nil, failed))
			},
			took: 50 * time.Second, err: "its run has failed; the last run failed at : exit code 1",
		},
		"a job that runs later": {
			play: func(c *cluster) { c.has(jobWith(daily, failed)) },
			says: "web: the next run is due at 1970-01-01T00:01:00Z\n",
		},
		"a job that runs as it was due": {
			play: func(c *cluster) { c.has(jobWith(daily, &api.JobRun{DueAt: &types.Timestamp{}}), ofJob(running)) },
			says: "web: the next run is due at 1970-01-01T00:01:00Z\n",
		},
		"a job that runs though it is not due": {
			play: func(c *cluster) {
				c.has(jobWith(daily, &api.JobRun{}), ofJob(running))
				later()
				c.change(jobWith(daily, failed))
			},
			took: 50 * time.Second, err: "its run has failed",
		},
		"a lost manager that comes back": {
			play: func(c *cluster) {
				c.has(web(1), newTask("a", 1, running))
				synctest.Wait() // until all is sent
				c.lose <- errkind.New(errkind.NoLeader, "no leader")
				time.Sleep(50 * time.Second)
				c.change(web(1))
			},
			took: 55 * time.Second, says: "the connection was lost; retrying: no leader\nweb: 1 out of 1 tasks\n",
		},
		"lost managers": {
			play: func(c *cluster) {
				c.has(web(1), newTask("a", 1, running))
				synctest.Wait() // until all is sent
				c.lose <- errkind.New(errkind.NoLeader, "no leader")
			},
			took: time.Minute, err: "the change was made, but it is not known whether the tasks run: no leader",
		},
		"compacted changes": {
			play: func(c *cluster) {
				c.has(web(1), newTask("a", 1, preparing))
				synctest.Wait() // until all is sent
				c.lose <- errkind.New(errkind.OutOfRange, "compacted")
				time.Sleep(time.Second)
				c.has(web(1), newTask("a", 1, running))
			},
			took: 6 * time.Second,
		},
		"a watch that is refused": {
			play: func(c *cluster) { c.lose <- errkind.New(errkind.NotAllowed, "not allowed") }, err: "not allowed",
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cluster, out := newCluster(), &bytes.Buffer{}
				w := newWaiter(environment(t, out), []string{"s"}, 0)
				start := time.Now()
				go c.play(cluster)
				err := w.run(t.Context(), cluster)
				if (err != nil) != (c.err != "") || err != nil && !strings.Contains(err.Error(), c.err) {
					t.Errorf("got %v, want %q", err, c.err)
				}
				if took := time.Since(start).Round(time.Second); took != c.took {
					t.Errorf("it took %v, want %v", took, c.took)
				}
				if c.says != "" && out.String() != c.says {
					t.Errorf("it said %q, want %q", out, c.says)
				}
				if got := w.services["s"].success(w.nodes); got != c.ends && (c.ends != "" || err != nil) {
					t.Errorf("it ended with %q, want %q", got, c.ends)
				}
			})
		})
	}
}

// environment returns the environment of a command without flags.
func environment(t *testing.T, stderr *bytes.Buffer) *command.Env {
	t.Helper()
	env := &command.Env{Streams: cli.Streams{Err: stderr}}
	cmd := &cobra.Command{}
	env.AddFlags(cmd.Flags())
	return env
}

// A service is not given up while one that it depends on gets on, nor right after that.
func TestWaitForDependency(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster, out := newCluster(), &bytes.Buffer{}
		job := &api.Service{ID: "j", JobStatus: &api.JobStatus{JobIteration: &api.Version{}, LastExecution: &types.Timestamp{}}, Spec: api.ServiceSpec{
			Annotations: api.Annotations{Name: "migrate"}, Task: spec("app:1"),
			Mode: &api.ServiceSpec_ReplicatedJob{ReplicatedJob: &api.ReplicatedJob{TotalCompletions: 1}},
		}}
		of := func(state api.TaskState) *api.Task {
			return &api.Task{ID: "j1", ServiceID: "j", Slot: 1, JobIteration: &api.Version{}, Spec: spec("app:1"), DesiredState: running, Status: api.TaskStatus{State: state}}
		}
		web := web(1)
		web.Spec.DependsOn = []*api.Dependency{{Service: "Migrate", Condition: api.Dependency_COMPLETE}}
		waiting := with(newTask("a", 1, api.TaskState_READY), api.TaskState_READY, "waiting until the service migrate is complete")
		start := time.Now()
		go func() {
			cluster.has(web, job, waiting, of(running))
			time.Sleep(time.Hour)
			cluster.change(of(api.TaskState_COMPLETE))
			time.Sleep(time.Second)
			cluster.change(newTask("a", 1, running))
		}()
		err := newWaiter(environment(t, out), []string{"s", "j"}, 0).run(t.Context(), cluster)
		if took := time.Since(start).Round(time.Second); err != nil || took != time.Hour+6*time.Second {
			t.Errorf("it took %v, %v; it said %q", took, err, out)
		}
	})
}

// Who presses Ctrl-C stops only the waiting, and is told so.
func TestInterrupt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(time.Second, cancel)
		var out bytes.Buffer
		cluster := newCluster()
		cluster.has(web(1))
		err := newWaiter(environment(t, &out), []string{"s"}, 0).run(ctx, cluster)
		if err != nil || !strings.Contains(out.String(), "stopped waiting") {
			t.Errorf("got %v, %q", err, out.String())
		}
	})
}

// On a terminal, the lines are replaced. Long ones are broken, as far as there is room.
func TestTerminal(t *testing.T) {
	var out bytes.Buffer
	d := &screen{out: &out, width: 20, height: 5}
	s := &service{name: "web", now: web(2), tasks: map[string]*api.Task{
		"a": newTask("a", 1, running), "b": with(newTask("b", 2, pending), running, "no room at all"),
	}}
	s.now.Spec.Update = &api.UpdateConfig{Monitor: types.DurationProto(time.Second)}
	d.show(time.Now(), []*service{s}, nil, false)
	if want := "overall progress: 1\n  out of 2 tasks\n1 task is running.\n1 task is pending:\n"; out.String() != want {
		t.Errorf("got %q, want %q", out.String(), want)
	}
	out.Reset()
	s.tasks["b"].Status = api.TaskStatus{State: running}
	d.width = 80
	d.show(time.Now(), []*service{s}, nil, false)
	const both = "1 task is running.\n1 task is running.\n"
	if want := "\x1b[4A\x1b[Joverall progress: 2 out of 2 tasks\n" + both + "verify: the tasks must stay up for 1s\n"; out.String() != want {
		t.Errorf("got %q, want %q", out.String(), want)
	}
	out.Reset()
	other := &service{name: "api", now: web(1), tasks: map[string]*api.Task{"c": with(newTask("c", 1, pending), running, "no room")}}
	d.show(time.Now(), []*service{other, s}, nil, false)
	if want := "\x1b[4A\x1b[Japi: 0 out of 1 tasks; 1 task is pending: no room.\nweb: 2 out of 2 tasks\n"; out.String() != want {
		t.Errorf("got %q, want %q", out.String(), want)
	}
}
