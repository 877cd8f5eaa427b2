package week

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/api"
	"holdfast/internal/testsupport/prereq"
)

func migrating(job, web string) string {
	return fmt.Sprintf(`services:
  migrate: {image: %s, deploy: {mode: replicated-job, restart_policy: {condition: none}}}
  web: {image: %s, depends_on: {migrate: {condition: service_completed_successfully}}}
`, job, web)
}

// wantRunning checks that a service has containers, and that all have an image.
func (w *world) wantRunning(service, want string) {
	w.t.Helper()
	images := map[string]bool{}
	w.Locked(func() {
		for _, c := range w.running(service) {
			images[c.Image] = true
		}
	})
	if len(images) != 1 || !images[want] {
		w.t.Errorf("%s runs %v, want %s", service, images, want)
	}
}

// afterFailedMigration runs a test once the second release, which has the given file, has failed.
func afterFailedMigration(t *testing.T, file string, test func(w *world)) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, setting{})
		w.wantOutput("stack deploy -c - shop", migrating("one:work", "one:good"), "release 1")
		if o := w.ctl("stack deploy -c - shop", file); o.code == 0 {
			t.Fatal(o.output)
		}
		test(w)
	})
}

func TestRollbackOfAJobReleasesNoUpdate(t *testing.T) {
	prereq.Long(t)
	failing := migrating("two:crash", "two:good")
	for name, c := range map[string]struct {
		line, file, want string
		fails            bool
	}{
		"the stack is rolled back": {line: "stack rollback shop", want: "one:good"},
		"web is rolled back":       {line: "service rollback shop_web", want: "one:good"},
		"web is scaled":            {line: "service scale -d shop_web=3", want: "one:good"},
		"web is resumed":           {line: "service resume shop_web", want: "two:good"},
		"the same is deployed":     {line: "stack deploy -c - shop", file: failing, want: "one:good", fails: true},
		"a fix is deployed":        {line: "stack deploy -c - shop", file: migrating("three:work", "two:good"), want: "two:good"},
	} {
		for _, rollback := range []string{"service rollback shop_migrate", "service rollback --to 1 shop_migrate"} {
			t.Run(name+" after "+rollback, func(t *testing.T) {
				afterFailedMigration(t, failing, func(w *world) {
					w.must(rollback)
					time.Sleep(5 * time.Minute)
					w.wantRunning("shop_web", "one:good")
					w.wantOutput("service why shop_web", "", "the job shop_migrate was rolled back")
					if o := w.ctl(c.line, c.file); (o.code != 0) != c.fails {
						t.Errorf("exit code %d: %s", o.code, o.output)
					}
					time.Sleep(5 * time.Minute)
					w.wantRunning("shop_web", c.want)
				})
			})
		}
	}
}

func TestRollbackOfAJobStartsNoNewService(t *testing.T) {
	file := migrating("two:crash", "one:good") +
		"  api: {image: two:good, depends_on: {migrate: {condition: service_completed_successfully}}}\n"
	afterFailedMigration(t, file, func(w *world) {
		if o := w.ctl("service rollback shop_migrate", ""); o.code == 0 || !strings.Contains(o.output, "shop_api waits for this version") {
			t.Errorf("exit code %d: %s", o.code, o.output)
		}
		time.Sleep(5 * time.Minute)
		w.wantNodes("shop_api", "")
		w.must("stack rollback shop")
	})
}

func TestRollbackOfARunningJobFailsTheRelease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, setting{})
		w.wantOutput("stack deploy -c - shop", migrating("one:work", "one:good"), "release 1")
		w.wantOutput("stack deploy -d -c - shop", migrating("two:work", "two:good"), "release 2")
		time.Sleep(10 * time.Second)
		w.must("service rollback shop_migrate")
		time.Sleep(5 * time.Minute)
		w.wantRunning("shop_web", "one:good")
		w.wantOutput("stack history shop", "", "failed")
	})
}

// migratingWith returns a file whose migration is in a config.
func migratingWith(sql string) string {
	file := strings.Replace(migrating("one:work", sql+":good"), "migrate: {image", "migrate: {configs: [sql], image", 1)
	return file + "configs: {sql: {content: " + sql + "}}\n"
}

// duringMigration runs a test while the migration of the second release runs.
func duringMigration(t *testing.T, test func(w *world)) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, setting{})
		w.wantOutput("stack deploy -c - shop", migratingWith("one"), "release 1")
		w.wantOutput("stack deploy -d -c - shop", migratingWith("two"), "release 2")
		time.Sleep(10 * time.Second)
		test(w)
	})
}

// completedRuns returns how many containers of the migration have completed.
func (w *world) completedRuns() (n int) {
	w.Locked(func() {
		for _, c := range w.containers {
			if c.Service == migration && c.State == api.TaskState_COMPLETE {
				n++
			}
		}
	})
	return n
}

func TestRollbackRunsAMigrationWhoseConfigHasNeverCompleted(t *testing.T) {
	duringMigration(t, func(w *world) {
		w.wantOutput("stack deploy --yes=stop-job -c - shop", migratingWith("three"), "warning: the job shop_migrate is running")
		for _, c := range []struct{ release, runs int }{{1, 2}, {2, 3}, {3, 3}, {2, 3}} {
			w.must(fmt.Sprint("stack rollback shop --to ", c.release))
			if got := w.completedRuns(); got != c.runs {
				t.Errorf("after the rollback to release %d, %d runs have completed, want %d", c.release, got, c.runs)
			}
		}
	})
}

func TestDeploymentStopsNoMigration(t *testing.T) {
	const refusal = "this needs confirmation: the job shop_migrate is running"
	for name, c := range map[string]struct{ file, want string }{
		"its config changes":    {migratingWith("three"), refusal},
		"its image changes":     {strings.Replace(migratingWith("two"), "one:work", "two:work", 1), refusal},
		"it is removed":         {"services: {web: {image: two:good}}", refusal},
		"only web changes":      {strings.Replace(migratingWith("two"), "two:good", "three:good", 1), "release 3"},
		"the same is requested": {migratingWith("two"), "nothing to change"},
	} {
		t.Run(name, func(t *testing.T) {
			duringMigration(t, func(w *world) {
				w.wantOutput("stack deploy -c - shop", c.file, c.want)
				time.Sleep(time.Minute)
				if got := w.completedRuns(); got != 2 {
					t.Errorf("%d runs have completed", got)
				}
			})
		})
	}
}

func TestScalingThroughZeroKeepsTheSpecBeforeAFailedMigration(t *testing.T) {
	afterFailedMigration(t, migrating("two:crash", "two:good"), func(w *world) {
		w.must("service scale shop_web=0")
		time.Sleep(time.Minute)
		w.must("service scale -d shop_web=2")
		time.Sleep(time.Minute)
		w.wantRunning("shop_web", "one:good")
		w.wantOutput("stack deploy -c - shop", migrating("three:work", "two:good"), "release 3")
		w.wantRunning("shop_web", "two:good")
	})
}
