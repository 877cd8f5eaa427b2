package week

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

func (w *world) deploySchedule(replicas int) outcome {
	return w.ctl("stack deploy -d -c - "+reports, scheduleFile(replicas))
}

// scheduleFile returns a Compose file with a job that runs every minute.
func scheduleFile(replicas int) string {
	return fmt.Sprintf(`
services:
  job:
    image: report:1-%s
    network_mode: bridge
    deploy:
      mode: replicated-job
      replicas: %d
      restart_policy: {condition: none}
      labels: {holdfast.schedule: "* * * * *"}
`, works, replicas)
}

func (w *world) changeSchedule(s *step) {
	silence := func(silent bool) {
		w.Locked(func() {
			if w.silent != silent {
				w.silent, w.silentAt = silent, time.Now()
			}
		})
	}
	switch choose(s, "suspend", "resume", "deploy", "deploy", "empty", "remove") {
	case "suspend":
		w.run("service update -d --schedule-suspend " + report)
		silence(true)
	case "resume":
		silence(false)
		w.run("service update -d --schedule-suspend=false " + report)
	case "deploy":
		w.act(&action{line: "ctl stack deploy, with the same file"}, func() outcome { return w.deploySchedule(1) })
	case "empty":
		w.runWithoutTasks()
	default:
		w.removeSchedule()
	}
}

// runWithoutTasks lets a due time pass while the job has no replicas.
func (w *world) runWithoutTasks() {
	outcomes := func() int { return strings.Count(w.ctl("service runs "+report, "").output, "complete") }
	w.act(&action{line: "ctl stack deploy, with 0 replicas"}, func() outcome { return w.deploySchedule(0) })
	time.Sleep(time.Second)
	before := outcomes()
	w.wait(time.Minute)
	if after := outcomes(); after > before {
		w.Locked(func() { w.fail("a run without tasks has succeeded") })
	}
	w.act(&action{line: "ctl stack deploy, with the same file"}, func() outcome { return w.deploySchedule(1) })
	w.Locked(func() { w.upsetAt = time.Now() }) // scaling has stopped a run, or has continued one
}

// removeSchedule takes the schedule of another job away with Docker. That job is never due.
func (w *world) removeSchedule() {
	name := strings.ReplaceAll(w.build("purge", "job"), ":", "-")
	w.run("service create -d --mode replicated-job --label holdfast.schedule=@yearly --name " + name + " purge:" + works)
	w.act(&action{line: "docker service update --label-rm holdfast.schedule " + name}, func() outcome {
		return w.updateWithDocker(name, "", func(spec map[string]any) { spec["Labels"] = map[string]string{} })
	})
	w.wait(3 * time.Second)
	w.Locked(func() {
		if len(w.running(name)) > 0 {
			w.fail("removing the schedule has run the job")
		}
	})
}

// stepClock sets the leader's clock ahead across a due time, and then corrects it.
func (w *world) stepClock() {
	time.Sleep(time.Until(time.Now().Truncate(time.Minute).Add(97 * time.Second)))
	for _, ahead := range []time.Duration{24 * time.Second, 0} {
		w.Locked(func() { w.note("the leader's clock is %v ahead", ahead) })
		w.Manager.Ahead.Store(int64(ahead))
		w.Manager.Elect() // as a manager does that notices the step
		time.Sleep(5 * time.Second)
	}
	time.Sleep(30 * time.Second)
}

// whileLost lets time pass while a node is cut off. A scheduled job must go on running on the other nodes.
func (w *world) whileLost(d time.Duration, e *engine) {
	lost := time.Now()
	w.wait(d)
	w.Locked(func() {
		ranLately := func(c *container) bool { return c.Service == report && c.Node != e.Name && c.Started.After(lost) }
		if w.kind == scheduled && !w.silent && d > 3*time.Minute && !slices.ContainsFunc(w.containers, ranLately) {
			w.fail("the job has not run since its node was lost")
		}
	})
}
