package week

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"
)

// progress is what the model knows about how far the images of the main service have come.
type progress struct {
	superseded map[string]bool // the images that another one has replaced in all slots, and has stayed up
	stoppedAt  time.Time       // when the service was last scaled to zero
	// quickFailure is set while the last command is an update through Docker's API that fails at once, and is rolled back.
	quickFailure bool
}

// noteProgress notes what has replaced what, before a command runs. Only a user or --atomic may go back on that.
func (w *world) noteProgress(a *action) {
	hasStayedUp := func(c *container) bool { return time.Since(c.Started) > 20*time.Second }
	works := is(a.before.image, good) || is(a.before.image, stumbles)
	if a.spread && works && !a.unpromoted && w.calm(time.Minute) && w.count(hasStayedUp) == w.room(a.before) {
		for image := range w.deployedAt {
			w.superseded[image] = image != a.before.image
		}
		w.superseded[w.firstImage()] = w.firstImage() != a.before.image
	}
	resumesHidden := a.has("resume") && a.before.hidesUpdate
	if a.isRollback() || a.has("restore") || a.has("--atomic") || w.atomic || resumesHidden {
		clear(w.superseded)
	}
	delete(w.superseded, a.image)
	w.quickFailure = w.kind == stack && a.isDocker() && is(a.image, crashes) && a.healthy && w.failureAction == "rollback" && !w.atomic
}

func (w *world) firstImage() string { return "web:1-" + good }

// shownUpdate returns the state of the main service's update as Docker's clients see it, or "".
func (w *world) shownUpdate() string {
	var s struct{ UpdateStatus struct{ State string } }
	if err := w.Docker(http.MethodGet, "/services/"+w.main(), nil, &s); err != nil {
		w.Locked(func() { w.fail("inspect: %v", err) })
	}
	return s.UpdateStatus.State
}

// checkProgress checks what the managers have recorded about the last update, once the cluster has settled.
func (w *world) checkProgress() {
	s, state := w.inspect(w.main()), w.shownUpdate()
	history := ""
	if w.quickFailure {
		history = w.ctl("stack history shop", "").output
	}
	w.Locked(func() {
		// An update completes if no slot is left. And for a while, the managers take the silence of a node for good news.
		since := w.deployedAt[s.image].Add(-time.Minute)
		isExcused := w.stoppedAt.After(since) || w.room(s) == 0
		for _, e := range w.Engines {
			isExcused = isExcused || w.lostAt[e.Name].After(since)
		}
		if is(s.image, crashes) && state == "completed" && !isExcused {
			w.fail("the update has completed, though %s crashes at once", s.image)
		}
		rows := strings.Split(strings.TrimSpace(history), "\n")
		if w.quickFailure && state == "rollback_completed" && !strings.Contains(rows[len(rows)-1], "failed") {
			w.fail("the update was rolled back, but the last release has not failed:\n%s", history)
		}
	})
}

// stopAndStart scales the main service to zero and back, as platforms do for a backup.
func (w *world) stopAndStart(s *step) {
	if w.kind == global {
		return
	}
	tool := choose(s, "detached", "waiting", "docker")
	a := &action{line: "ctl service scale -d " + w.main() + " to 0 and back (" + tool + ")"}
	w.act(a, func() outcome {
		w.Locked(func() { w.stoppedAt = time.Now() })
		if o := w.stop(tool); o.code != 0 {
			return o
		}
		time.Sleep(3 * time.Second)
		defer time.Sleep(3 * time.Second) // an update that finds no running task has no canaries
		return w.ctl(fmt.Sprintf("service scale -d %s=%d", w.main(), a.before.replicas), "")
	})
}

// stop scales the main service to zero, and checks that a script could copy its data next.
func (w *world) stop(tool string) outcome {
	switch tool {
	case "waiting":
		o := w.ctl("service scale "+w.main()+"=0", "")
		w.Locked(func() {
			if n := len(w.running(w.main())); o.code == 0 && n > 0 && w.calm(time.Minute) {
				w.fail("the service is scaled to 0, but %d containers run", n)
			}
		})
		return o
	case "docker":
		o := w.updateWithDocker(w.main(), "", withReplicas(0))
		time.Sleep(time.Second)
		// The docker CLI fails at a pause. If an update has completed, it does not wait for the containers.
		state := w.shownUpdate()
		if isStopped := w.inspect(w.main()).replicas == 0; isStopped && (state == "completed" || strings.HasSuffix(state, "paused")) {
			w.Locked(func() { w.fail("docker sees the state %s at 0 replicas", state) })
		}
		return o
	}
	return w.ctl("service scale -d "+w.main()+"=0", "")
}

func withReplicas(n int) func(spec map[string]any) {
	return func(spec map[string]any) { object(spec, "Mode", "Replicated")["Replicas"] = n }
}

// A deployment resumes a failed update, whatever number of replicas it finds. Scaling does not, though it may send the same spec.
func TestDeploymentsResumeAfterScaling(t *testing.T) {
	for name, c := range map[string]struct {
		send    func(w *world, declared map[string]any) outcome
		resumes bool
	}{
		"ctl stack deploy": {func(w *world, _ map[string]any) outcome { return w.ctl("stack deploy -c - shop", w.compose()) }, true},
		"ctl service update": {func(w *world, _ map[string]any) outcome {
			return w.ctl("service update --replicas 3 --image "+w.file.web+" shop_web", "")
		}, true},
		"docker stack deploy": {func(w *world, declared map[string]any) outcome {
			return w.updateWithDocker(w.main(), "", func(spec map[string]any) {
				spec["Mode"] = declared["Mode"]
				object(spec, "TaskTemplate", "ContainerSpec")["Image"] = w.file.web
				maps.DeleteFunc(object(spec, "Labels"), func(key string, _ any) bool { return object(declared, "Labels")[key] == nil })
			})
		}, true},
		"ctl service update, only replicas": {func(w *world, _ map[string]any) outcome {
			return w.ctl("service update --replicas 3 shop_web", "")
		}, false},
		"docker service scale": {func(w *world, _ map[string]any) outcome {
			return w.updateWithDocker(w.main(), "", withReplicas(3))
		}, false},
	} {
		for _, replicas := range []int{0, 4} {
			t.Run(fmt.Sprint(name, " from ", replicas), func(t *testing.T) {
				t.Parallel()
				after(t, setting{kind: stack, failureAction: "pause"}, "", func(w *world) {
					var declared struct{ Spec map[string]any }
					if err := w.Docker(http.MethodGet, "/services/"+w.main(), nil, &declared); err != nil {
						t.Fatal(err)
					}
					w.take(script("deploy:stumble")[0])
					w.scaleWithDocker(w.main(), replicas)
					o := c.send(w, declared.Spec)
					time.Sleep(time.Minute)
					w.Locked(func() {
						updated := w.count(func(c *container) bool { return c.Image == w.file.web })
						if o.code != 0 || len(w.running(w.main())) != 3 || (updated == 3) != c.resumes {
							t.Errorf("exit code %d; %d containers have the new image:\n%s", o.code, updated, o.output)
						}
					})
				})
			})
		}
	}
}

// Whatever keeps an update from completing, the next failure returns to the version that has served.
func TestAutomaticRollbackReturnsToWhatHasServed(t *testing.T) {
	for _, flags := range []string{"", "--endpoint-mode dnsrr", "--sticky --mount-add src=data,dst=/data", "--replace-after never"} {
		for _, losesNode := range []bool{false, true} {
			t.Run(fmt.Sprint(flags, losesNode), func(t *testing.T) {
				t.Parallel()
				after(t, setting{kind: replicated, failureAction: "rollback", onePerNode: true}, "", func(w *world) {
					update := func(flags string) {
						w.ctl("service update -d "+flags+" web", "")
						time.Sleep(2 * time.Minute)
					}
					update("--force --update-parallelism 0 " + flags)
					w.Locked(func() { w.Engine("n1").CutOff = losesNode })
					time.Sleep(time.Minute)
					served := w.build("web", good)
					update("--image " + w.build("web", good))
					update("--image " + served)
					update("--image " + w.build("web", crashes))
					w.wantImage("web", served)
				})
			})
		}
	}
}

// A version whose update has failed becomes the way back once it has stayed up, and not because it runs between two crashes.
func TestAutomaticRollbackSkipsWhatKeepsCrashing(t *testing.T) {
	web := func(image, action string) string {
		return "web: {image: " + image + ", deploy: {update_config: {monitor: 20s, failure_action: " + action + "}}}"
	}
	for flags, action := range map[string]string{"-d": "rollback", "-d --atomic": "pause"} {
		for _, c := range []struct {
			second, want string
			moments      []time.Duration
		}{
			{"web:2-" + falters, "web:1-good", seconds(12, 18, 21, 33)},
			{"web:2-" + stumbles, "web:2-" + stumbles, seconds(40, 300)},
		} {
			sweep(t, flags+" "+c.second, c.moments, func(w *world, moment time.Duration) {
				w.wantSuccess(w.deployFile("", web("web:1-good", "pause")), true)
				w.must("service update -d --image " + c.second + " shop_web")
				time.Sleep(moment)
				w.wantSuccess(w.deployFile(flags, web("web:3-"+crashes, action)), true)
				time.Sleep(time.Minute)
				w.wantImage("shop_web", c.want)
			})
		}
	}
}

// Whichever slots scaling down has kept, a backup returns to their data. So does the rollback of an update that has dropped the volume.
func TestSlotsReturnToTheDataInUse(t *testing.T) {
	nodes := func(w *world) (all []string) {
		w.Locked(func() {
			for _, c := range w.running("web") {
				all = append(all, c.Node)
			}
		})
		slices.Sort(all)
		return all
	}
	for _, lost := range []string{"n1", "n2", "n3"} {
		for _, kept := range []string{"1", "2"} {
			t.Run(lost+" "+kept, func(t *testing.T) {
				t.Parallel()
				after(t, setting{kind: replicated, failureAction: "pause"}, "", func(w *world) {
					run := func(line string) {
						w.ctl(line, "")
						time.Sleep(2 * time.Minute)
					}
					run("service update --mount-add src=data,dst=/data web")
					w.Locked(func() { w.Engine(lost).CutOff = true })
					time.Sleep(time.Minute)
					run("service scale web=" + kept)
					w.Locked(func() { w.Engine(lost).CutOff = false })
					time.Sleep(2 * time.Minute)
					want := nodes(w)
					run("service scale web=0")
					run("service scale web=" + kept)
					if got := nodes(w); !slices.Equal(got, want) {
						t.Errorf("after the backup, the tasks are on %v, and the data is on %v", got, want)
					}
					run("service update --mount-rm /data --constraint-add node.hostname==" + lost + " web")
					run("service rollback web")
					if got := nodes(w); !slices.Equal(got, want) {
						t.Errorf("after the rollback, the tasks are on %v, and the data is on %v", got, want)
					}
				})
			})
		}
	}
}
