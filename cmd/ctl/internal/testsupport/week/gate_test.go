package week

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/internal/testsupport/prereq"
)

const afterMigration = "depends_on: {migrate: {condition: service_completed_successfully}}"

// wantNeverStarted checks after some minutes that no container of a service has had an image.
func (w *world) wantNeverStarted(service, image string) {
	w.t.Helper()
	time.Sleep(3 * time.Minute)
	w.Locked(func() {
		if slices.ContainsFunc(w.containers, func(c *container) bool { return c.Service == service && c.Image == image }) {
			w.t.Errorf("%s has started with %s", service, image)
		}
	})
}

// inTurn returns a function that runs commands, and returns the outcome of the last one.
func inTurn(lines ...string) func(*world) outcome {
	return func(w *world) (o outcome) {
		for _, line := range lines {
			o = w.ctl(line, "")
		}
		return o
	}
}

// overwriteMigration returns a function that writes the whole object of the job, as a program can.
func overwriteMigration(edit func(*api.Service)) func(*world) outcome {
	return func(w *world) outcome {
		c, err := client.New(client.Options{Endpoints: []string{"unix:///nonexistent/control.sock"}, Dial: w.Manager.Dial})
		if err != nil {
			w.t.Fatal(err)
		}
		defer c.Close()
		found, err := client.Collect(c.Services(w.t.Context(), &api.ListServicesRequest_Filters{Names: []string{migration}}))
		if err != nil || len(found) != 1 {
			w.t.Fatal(found, err)
		}
		edit(found[0])
		update := &holdfast.Update{Object: &holdfast.Object{Target: &holdfast.Object_Service{Service: found[0]}}}
		request := &holdfast.TxnRequest{Operations: []*holdfast.Operation{{Op: &holdfast.Operation_Update{Update: update}}}}
		if _, err := c.Objects().Txn(w.t.Context(), request); err != nil {
			return outcome{code: 1, output: err.Error()}
		}
		return outcome{}
	}
}

// skipsOfMigration returns the changes that leave the job without its work.
func skipsOfMigration() map[string]func(*world) outcome {
	return map[string]func(*world) outcome{
		"scale":                 inTurn("service scale -d shop_migrate=0"),
		"old image":             inTurn("service update -d --image one:work shop_migrate"),
		"old image and a new X": inTurn("service update -d --image one:work --env-add X=1 shop_migrate"),
		"restore":               inTurn("service restore shop_migrate"),
		"docker's rollback": func(w *world) outcome {
			return w.updateWithDocker(migration, "&rollback=previous", func(map[string]any) {})
		},
		"docker's update": func(w *world) outcome {
			return w.updateWithDocker(migration, "", func(s map[string]any) { object(s, "TaskTemplate", "ContainerSpec")["Image"] = "one:work" })
		},
		"written with no tasks": overwriteMigration(func(s *api.Service) { s.Spec.GetReplicatedJob().TotalCompletions = 0 }),
		"written as complete":   overwriteMigration(func(s *api.Service) { s.JobRuns[0].Outcome = api.JobRun_COMPLETE }),
		"created with no tasks": inTurn("service rm shop_migrate",
			"service create -d --name shop_migrate --label com.docker.stack.namespace=shop --mode replicated-job --replicas 0 two:work"),
	}
}

func TestSkippedMigrationPausesTheUpdate(t *testing.T) {
	prereq.Long(t)
	skips := skipsOfMigration()
	skips["removed and restored"] = inTurn("service rm shop_migrate", "service restore --version 1 shop_migrate")
	for name, skip := range skips {
		t.Run(name, func(t *testing.T) {
			afterFailedMigration(t, migrating("two:crash", "two:good"), func(w *world) {
				if o := skip(w); o.code != 0 {
					t.Fatal(o.output)
				}
				w.wantNeverStarted("shop_web", "two:good")
				w.wantOutput("service why shop_web", "", "update paused because the job shop_migrate")
				w.wantOutput("stack deploy -c - shop", migrating("three:work", "two:good"), "release")
				w.wantRunning("shop_web", "two:good")
			})
		})
	}
}

func TestSkippedMigrationIsRefusedIfANewServiceWaits(t *testing.T) {
	for name, skip := range skipsOfMigration() {
		t.Run(name, func(t *testing.T) {
			afterFailedMigration(t, migrating("two:crash", "one:good")+"  api: {image: two:good, "+afterMigration+"}\n", func(w *world) {
				if o := skip(w); o.code == 0 || !strings.Contains(o.output, "shop_api waits for this version") {
					t.Errorf("exit code %d: %s", o.code, o.output)
				}
				w.wantNeverStarted("shop_api", "two:good")
			})
		})
	}
}

func TestRemovalOfAnOptionalMigrationPausesTheUpdate(t *testing.T) {
	file := strings.Replace(migrating("two:crash", "two:good"), "successfully", "successfully, required: false", 1)
	afterFailedMigration(t, file, func(w *world) {
		if err := w.Docker(http.MethodDelete, "/services/"+migration, nil, nil); err != nil {
			t.Fatal(err)
		}
		w.wantNeverStarted("shop_web", "two:good")
	})
}

// The migration is an ordinary service here, as in a file that was written for Docker Compose.
func TestSkippedOneShotServiceStartsNothing(t *testing.T) {
	file := func(job, web string) string {
		return strings.Replace(migrating(job, web), "mode: replicated-job, ", "", 1)
	}
	for _, line := range []string{"scale -d shop_migrate=0", "update -d --image one:work shop_migrate", "rollback -d shop_migrate"} {
		t.Run(line, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, setting{})
				w.wantOutput("stack deploy -c - shop", file("one:work", "one:good"), "release 1")
				w.wantOutput("stack deploy -c - shop", file("two:crash", "two:good"), "failed")
				w.must("service " + line)
				w.wantNeverStarted("shop_web", "two:good")
			})
		})
	}
}

// A dependency at 0 replicas keeps an update paused only if it has work to complete. A server has none.
func TestEditOfAPausedUpdateWaitsOnlyForSkippedWork(t *testing.T) {
	for name, c := range map[string]struct{ mode, condition, first, want string }{
		"a job":                   {"replicated-job", "completed_successfully", "one:work", "one:good"},
		"a job that has to start": {"replicated-job", "started", "one:work", "one:good"},
		"a one-shot service":      {"replicated", "completed_successfully", "one:work", "one:good"},
		"a server":                {"replicated", "started", "one:good", "three:good"},
	} {
		edits := strings.NewReplacer("replicated-job", c.mode, "completed_successfully", c.condition)
		unplaced := strings.Replace(migrating("two:work", "two:good"), "mode:", "placement: {constraints: [node.hostname==none]}, mode:", 1)

		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, setting{})
				w.wantOutput("stack deploy -c - shop", edits.Replace(migrating(c.first, "one:good")), "release 1")
				w.wantOutput("stack deploy -d -c - shop", edits.Replace(unplaced), "release 2")
				time.Sleep(10 * time.Second)
				w.must("service pause shop_web")
				w.must("service scale -d shop_migrate=0")

				w.must("service update -d --image three:good shop_web")
				w.wantNeverStarted("shop_web", "two:good")
				w.wantRunning("shop_web", c.want)
			})
		})
	}
}

func TestAutomaticRollbackOfAOneShotServiceStartsNothing(t *testing.T) {
	file := func(job, web string) string {
		return strings.Replace(migrating(job, web), "mode: replicated-job", "update_config: {failure_action: rollback}", 1)
	}
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, setting{})
		w.wantOutput("stack deploy -c - shop", file("one:work", "one:good"), "release 1")
		w.wantOutput("stack deploy -c - shop", file("two:crash", "two:good"), "rolled back")
		w.wantNeverStarted("shop_web", "two:good")
		w.wantImage(migration, "one:work")
		w.wantRunning("shop_web", "one:good")
	})
}

func TestFixedOrDeclaredMigrationOpensTheGate(t *testing.T) {
	for name, c := range map[string]struct{ line, file string }{
		"a new image": {line: "service update --image three:work shop_migrate"},
		"a file with no tasks": {
			line: "stack deploy -c - shop",
			file: strings.Replace(migrating("two:crash", "two:good"), "mode:", "replicas: 0, mode:", 1),
		},
		"a file with the old image": {line: "stack deploy -c - shop", file: migrating("one:work", "two:good")},
	} {
		t.Run(name, func(t *testing.T) {
			afterFailedMigration(t, migrating("two:crash", "two:good"), func(w *world) {
				if o := w.ctl(c.line, c.file); o.code != 0 {
					t.Fatal(o.output)
				}
				time.Sleep(time.Minute)
				w.wantRunning("shop_web", "two:good")
			})
		})
	}
}

func TestFixIsNotBlamedForADeadTaskOfTheOldVersion(t *testing.T) {
	file := func(job, web string) string {
		return strings.Replace(migrating(job, web), "depends_on:", "deploy: {restart_policy: {max_attempts: 1}}, depends_on:", 1)
	}
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, setting{})
		w.wantOutput("stack deploy -c - shop", file("one:work", "one:late"), "release 1")
		time.Sleep(3 * time.Minute)
		w.wantOutput("service why shop_web", "", "gave up")
		if o := w.ctl("stack deploy --atomic -c - shop", file("two:work", "two:good")); o.code != 0 {
			t.Error(o.output)
		}
		w.wantRunning("shop_web", "two:good")
	})
}

func TestRotationStopsWaitingWhenAJobHasFailed(t *testing.T) {
	const once, forEver = "restart_policy: {condition: none}", "restart_policy: {condition: on-failure}"
	for name, job := range map[string]string{
		"the job has no secret": "deploy: {mode: replicated-job, " + once + "}",
		"the job fails again":   "secrets: [key], deploy: {mode: replicated-job, " + once + "}",
		"the job keeps failing": "secrets: [key], deploy: {mode: replicated-job, " + forEver + "}",
	} {
		file := func(image string) string {
			return "secrets: {key: {environment: NEW_KEY}}\nservices:\n  migrate: {image: " + image + ", " + job + "}\n" +
				"  web: {image: one:good, secrets: [key], " + afterMigration + "}\n"
		}
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, setting{})
				w.wantOutput("stack deploy -c - shop", file("one:work"), "release 1")
				w.wantOutput("stack deploy -c - shop", file("two:crash"), "failed")
				began := time.Now()
				o := w.ctl("secret rotate --timeout 5m shop_key -", "third")
				if o.code == 0 || time.Since(began) > time.Minute || !strings.Contains(o.output, "it waits for shop_migrate, which has failed") {
					t.Errorf("exit code %d after %v: %s", o.code, time.Since(began), o.output)
				}
			})
		})
	}
}
