package week

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"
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
	w.locked(func() {
		for _, c := range w.running(service) {
			images[c.image] = true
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
