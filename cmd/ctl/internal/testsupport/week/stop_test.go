package week

import (
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/api"
	"holdfast/internal/model/kinds"
)

// halt stops a service or a stack, lets something happen, and starts it again.
func (w *world) halt(s *step) {
	noun, name := w.noun(), w.name()
	switch {
	case w.kind == scheduled:
		noun, name = "stack", reports
	case w.kind == stack && choose(s, "all", "all", "one") == "one":
		noun, name = "service", w.main()
	}

	w.act(&action{line: "ctl " + noun + " stop " + name + " and back"}, func() outcome {
		w.Locked(func() {
			w.stoppedAt, w.rolledBackAt = time.Now(), time.Now() // a migration may be interrupted
			w.silentAt, w.claims = time.Now(), nil
		})
		stop := w.ctl(noun+" stop --yes "+name, "")
		w.Locked(func() { w.checkHalted(stop) })

		w.wait(choose(s, time.Second, 30*time.Second, 15*time.Minute))
		if choose(s, "", "elect") != "" {
			w.Manager.Elect()
			time.Sleep(time.Second)
		}
		if w.kind != scheduled {
			w.wantState(w.main(), "stopped")
		}

		w.Locked(func() { w.halted, w.silentAt, w.stoppedAt = nil, time.Now(), time.Now() })
		defer time.Sleep(3 * time.Second) // an update that finds no running task has no canaries
		if noun == "service" && choose(s, "ctl", "docker") == "docker" {
			return w.updateWithDocker(name, "", withoutStoppedLabel)
		}
		return w.ctl(noun+" start -d "+name, "")
	})
}

func (w *world) checkHalted(stop outcome) {
	w.note("    %s", strings.TrimSpace(stop.output))
	if stop.code != 0 {
		if w.calm(5 * time.Minute) {
			w.fail("the stop fails")
		}
		return
	}

	for _, line := range regexp.MustCompile(`(?m)^(\S+): stopped$`).FindAllStringSubmatch(stop.output, -1) {
		name := line[1]
		w.halted = append(w.halted, name)
		if n := len(w.running(name)); n > 0 {
			w.fail("%s is stopped, but %d containers run", name, n)
		}
	}
}

func (w *world) wantState(service, want string) {
	if state := find(w.ctl("service why "+service, "").output, `^\S+: (.*)`); state != want {
		w.Locked(func() { w.fail("%s is %q, want %q", service, state, want) })
	}
}

func withoutStoppedLabel(spec map[string]any) { delete(object(spec, "Labels"), kinds.StoppedLabel) }

// inWorld runs a test on an empty cluster, which must also keep the model's rules.
func inWorld(t *testing.T, s setting, test func(w *world)) {
	t.Parallel()
	after(t, s, "", func(w *world) {
		test(w)
		if w.failure != "" {
			t.Error(w.failure)
		}
	})
}

// wantExit runs a command, and checks its exit code and some of its words.
func (w *world) wantExit(line string, code int, words string) {
	w.t.Helper()
	if o := w.ctl(line, ""); o.code != code || !strings.Contains(o.output, words) {
		w.t.Errorf("ctl %s: want exit code %d and %q, got %d and:\n%s", line, code, words, o.code, o.output)
	}
}

// wantContainers checks the images of a service's running containers, in any order.
func (w *world) wantContainers(service string, want ...string) {
	w.t.Helper()
	var got []string
	w.Locked(func() {
		for _, c := range w.running(service) {
			got = append(got, c.Image)
		}
	})
	if slices.Sort(got); !slices.Equal(got, slices.Sorted(slices.Values(want))) {
		w.t.Errorf("%s runs %v, want %v", service, got, want)
	}
}

func TestStopLeavesNoTrace(t *testing.T) {
	inWorld(t, setting{kind: stack, failureAction: "pause", hasVolume: true}, func(w *world) {
		records := func() string {
			return w.must("stack history -q shop") + find(w.must("service inspect shop_web"), `("generation": .*)`)
		}
		before := records()

		w.wantExit("stack stop shop", 0, "shop_web is stopping")
		w.wantExit("stack stop shop", 0, "shop_web was already stopped")
		w.wantContainers("shop_web")
		w.wantExit("stack wait shop", 1, "ctl stack start shop")
		w.wantExit("service wait shop_web", 1, "ctl service start shop_web")
		w.checkViews("shop_db")

		time.Sleep(time.Hour)
		w.wantExit("stack start shop", 0, "shop_web is starting") // the model checks the migration and the database's node
		w.wantContainers("shop_web", w.file.web, w.file.web, w.file.web)
		w.wantExit("stack start shop", 0, "shop_web was not stopped")
		if after := records(); after != before || !strings.Contains(after, "generation") {
			t.Errorf("the records were:\n%s\nand are:\n%s", before, after)
		}
	})
}

func TestWhatStartsAStoppedService(t *testing.T) {
	viaCtl := func(line string) func(w *world) outcome {
		return func(w *world) outcome { return w.ctl(line, w.compose()) }
	}
	viaDocker := func(edit func(map[string]any)) func(w *world) outcome {
		return func(w *world) outcome { return w.updateWithDocker("shop_web", "", edit) }
	}
	for name, c := range map[string]struct {
		stop    string
		act     func(w *world) outcome
		running int
		says    string
	}{
		"a deployment of the stopped stack":     {"stack stop shop", viaCtl("stack deploy -c - shop"), 3, "is started now"},
		"its dry run":                           {"stack stop shop", viaCtl("stack deploy --dry-run -c - shop"), 0, "would be started"},
		"a deployment beside a stopped service": {"service stop shop_web", viaCtl("stack deploy -c - shop"), 0, "shop_web stays stopped"},
		"an update":                             {"service stop shop_web", viaCtl("service update --env-add A=b shop_web"), 0, "stays stopped"},
		"a restart":                             {"service stop shop_web", viaCtl("service restart shop_web"), 0, "stays stopped"},
		"scaling to 0":                          {"service stop shop_web", viaCtl("service scale shop_web=0"), 0, "stays stopped"},
		"scaling to another number":             {"service stop shop_web", viaCtl("service scale shop_web=2"), 2, ""},
		"scaling to the same number":            {"service stop shop_web", viaCtl("service scale shop_web=3"), 3, ""},
		"an update of the replicas":             {"service stop shop_web", viaCtl("service update --replicas 3 shop_web"), 3, ""},
		"docker's update with the label":        {"service stop shop_web", viaDocker(func(map[string]any) {}), 0, ""},
		"docker's update without the label":     {"service stop shop_web", viaDocker(withoutStoppedLabel), 3, ""},
		"docker's scaling":                      {"service stop shop_web", viaDocker(withReplicas(4)), 4, ""},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, setting{kind: stack, failureAction: "pause"}, func(w *world) {
				w.must(c.stop)
				if o := c.act(w); o.code != 0 || !strings.Contains(o.output, c.says) {
					t.Errorf("exit code %d:\n%s", o.code, o.output)
				}
				if strings.HasPrefix(name, "docker") || c.running == 0 { // otherwise the command has waited
					time.Sleep(time.Minute)
				}
				w.wantContainers("shop_web", slices.Repeat([]string{w.file.web}, c.running)...)
			})
		})
	}
}

func TestDockerSeesAStop(t *testing.T) {
	inWorld(t, setting{kind: replicated, failureAction: "pause"}, func(w *world) {
		addLabel := func(spec map[string]any) { spec["Labels"] = map[string]string{kinds.StoppedLabel: "true"} }
		if o := w.updateWithDocker("web", "", addLabel); !strings.Contains(o.output, "ctl service stop web") {
			t.Errorf("the label is not refused on a service that runs: %+v", o)
		}
		w.must("service stop web")

		var s struct {
			Spec struct{ Labels map[string]string }
		}
		var tasks []struct{ Status struct{ State, Err string } }
		if err := errors.Join(w.Docker(http.MethodGet, "/services/web", nil, &s), w.Docker(http.MethodGet, "/tasks", nil, &tasks)); err != nil {
			t.Fatal(err)
		}
		shown := fmt.Sprint(s, tasks)
		isLabelled := s.Spec.Labels[kinds.StoppedLabel] == "true"
		if !isLabelled || strings.Count(shown, "the service is stopped") != 3 || strings.Contains(shown, "running") {
			t.Errorf("docker sees %s", shown)
		}
	})
}

func TestStopAndStartFollowTheDependencies(t *testing.T) {
	inWorld(t, setting{kind: replicated, failureAction: "pause"}, func(w *world) {
		// The job between them has no task to wait for, and the database takes longer than a restart would wait.
		w.wantSuccess(w.deployFile("", "data: {image: data:1-"+sluggish+"}",
			"prepare: {image: prepare:1-"+works+", depends_on: {data: {condition: service_healthy}}, deploy: {mode: replicated-job}}",
			"cache: {image: cache:1-"+sluggish+", depends_on: {data: {condition: service_healthy}}}",
			"app: {image: app:1-"+sluggish+", depends_on: {cache: {condition: service_healthy}}}",
			"report: {image: report:1-"+sluggish+", depends_on: {prepare: {condition: service_completed_successfully}}}"), true)
		last := func(service string) (found container) {
			w.Locked(func() {
				for _, c := range w.containers {
					if c.Service == "shop_"+service {
						found = *c
					}
				}
			})
			return found
		}
		job := last("prepare")

		w.must("stack stop shop")
		for _, pair := range [][2]string{{"app", "cache"}, {"cache", "data"}, {"report", "data"}} {
			first, second := last(pair[0]), last(pair[1])
			if second.State != api.TaskState_SHUTDOWN || second.Ended.Sub(first.Ended) < sluggishStop {
				t.Errorf("%s was told to stop before %s had ended", pair[1], pair[0])
			}
		}

		w.must("stack start shop")
		for _, pair := range [][2]string{{"data", "cache"}, {"cache", "app"}} {
			if first, second := last(pair[0]), last(pair[1]); !second.Runs() || second.Started.Sub(first.Started) < sluggishBoot {
				t.Errorf("%s began to start before %s was healthy", pair[1], pair[0])
			}
		}
		if !last("prepare").Started.Equal(job.Started) {
			t.Error("the completed job has run again")
		}
	})
}

func TestStopKeepsAnUpdateWhereItIs(t *testing.T) {
	const first = "web:1-" + good
	t.Run("a bad version reaches no further slot", func(t *testing.T) {
		inWorld(t, setting{kind: replicated, failureAction: "pause"}, func(w *world) {
			w.must("service update -d --image web:2-" + crashes + " web")
			time.Sleep(200 * time.Millisecond)
			w.must("service stop web")
			time.Sleep(time.Hour)
			w.wantExit("service start web", 1, "paused")
			w.Locked(func() {
				if n := w.count(isGood); n != 2 {
					t.Errorf("%d containers have the earlier version", n)
				}
			})
		})
	})
	t.Run("canaries stay canaries", func(t *testing.T) {
		inWorld(t, setting{kind: replicated, failureAction: "pause", canary: 1}, func(w *world) {
			w.must("service update --image web:2-good web")
			w.must("service stop web")
			w.wantExit("service start web", 0, "ctl service promote web")
			w.wantContainers("web", first, first, "web:2-good")
		})
	})
	t.Run("a change during the stop is all that starts", func(t *testing.T) {
		inWorld(t, setting{kind: global, failureAction: "pause"}, func(w *world) {
			w.must("service stop web")
			w.superseded[first] = true
			w.must("service update --image web:2-good web")
			w.must("service start web")
			w.wantContainers("web", "web:2-good", "web:2-good", "web:2-good")
		})
	})
}

func TestStopFailsNoRelease(t *testing.T) {
	inWorld(t, setting{kind: replicated, failureAction: "pause"}, func(w *world) {
		app := func(version string) string {
			return "app: {image: app:" + version + "-" + sluggish + ", depends_on: {data: {condition: service_healthy}}}"
		}
		const data = "data: {image: data:1-good}"
		w.wantSuccess(w.deployFile("", data, app("1")), true)
		w.wantSuccess(w.deployFile("-d --atomic", data, app("2")), true)
		time.Sleep(time.Second)

		w.must("stack stop shop")
		time.Sleep(time.Hour)
		w.wantExit("stack wait shop 2", 1, "release 2 stays pending")
		w.must("stack start shop")
		w.must("stack wait shop 2")

		w.must("service stop shop_data")
		if o := w.deployFile("", data, app("3")); o.code != 1 || !strings.Contains(o.output, "ctl service start shop_data") {
			t.Errorf("exit code %d:\n%s", o.code, o.output)
		}
		time.Sleep(time.Hour)
		w.must("service start shop_data")
		w.must("stack wait shop 3")
	})
}

func TestStopDoesNotWaitForAFailedMigration(t *testing.T) {
	inWorld(t, setting{kind: stack, failureAction: "pause"}, func(w *world) {
		w.file.web, w.file.migrate = w.build("web", good), w.build("migrate", breaks)
		w.wantSuccess(w.ctl("stack deploy -c - shop", w.compose()), false)
		w.must("stack stop shop")

		w.wantExit("stack start -d shop", 0, "the last run of shop_migrate has failed")
		time.Sleep(5 * time.Minute)
		w.wantContainers("shop_web", slices.Repeat([]string{w.firstImage()}, 3)...)
	})
}

func TestStopInterruptsAJob(t *testing.T) {
	for flags, c := range map[string]struct {
		outcome  string
		restarts int
	}{
		"--restart-condition on-failure": {"running", 1},
		"--restart-condition none":       {"failed", 0},
		"--schedule @hourly":             {"stopped", 0},
	} {
		t.Run(flags, func(t *testing.T) {
			inWorld(t, setting{kind: replicated, failureAction: "pause"}, func(w *world) {
				w.must("service create -d --name job --mode replicated-job " + flags + " job:1-good")
				time.Sleep(time.Hour)
				w.wantExit("service stop job", 2, "--yes=stop-job")
				w.wantExit("service stop --yes=stop-job job", 0, "job is stopping")
				time.Sleep(3 * time.Hour)
				w.wantContainers("job")

				w.must("service start -d job")
				time.Sleep(time.Minute)
				w.wantContainers("job", slices.Repeat([]string{"job:1-good"}, c.restarts)...)
				w.wantExit("service runs job", 0, c.outcome)
			})
		})
	}
}

func TestStopAsksAboutAnonymousVolumes(t *testing.T) {
	inWorld(t, setting{kind: replicated, failureAction: "pause"}, func(w *world) {
		w.must("service update --mount-add dst=/scratch web")
		w.wantExit("service stop web", 2, "web has an anonymous volume at /scratch")
		w.wantState("web", "running")
	})
}

func TestStopNamesWhatMayStillRun(t *testing.T) {
	inWorld(t, setting{kind: global, failureAction: "pause"}, func(w *world) {
		w.Locked(func() { w.Engine("n2").CutOff = true })
		w.wantExit("service stop web", 1, "node n2 is down")

		w.Locked(func() { w.Engine("n2").CutOff = false })
		time.Sleep(time.Minute)
		w.wantContainers("web")
		w.wantExit("service start web", 0, "3 out of 3")
	})
}
