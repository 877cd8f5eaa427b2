package week

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// wantSameAsDryRun runs a rollback as a dry run and for real. The dry run must change nothing, contain some words, and have the exit code
// and the warnings or the error of the real run.
func (w *world) wantSameAsDryRun(line string, words ...string) {
	w.t.Helper()
	state := func() string { return w.must("service ls -o json") }
	before := state()
	planned := w.ctl(line+" --dry-run", "")
	if after := state(); after != before {
		w.t.Errorf("the dry run has changed\n%s\nto\n%s", before, after)
	}
	for _, want := range words {
		if !strings.Contains(planned.output, want) {
			w.t.Errorf("the dry run does not say %q:\n%s", want, planned.output)
		}
	}
	warnings := func(o outcome) []string {
		return slices.DeleteFunc(strings.Split(o.output, "\n"), func(l string) bool { return o.code == 0 && !strings.Contains(l, "warning:") })
	}
	if done := w.ctl(line+" -d", ""); done.code != planned.code || !slices.Equal(warnings(done), warnings(planned)) {
		w.t.Errorf("the dry run exits with %d:\n%s\nthe real run with %d:\n%s", planned.code, planned.output, done.code, done.output)
	}
}

func TestDryRunOfAServiceRollback(t *testing.T) {
	const two, broken = "service update --image two:good web", "service update --image two:crash web"
	for name, c := range map[string]struct {
		before       []string
		flags, image string
		words        []string
	}{
		"an update":          {[]string{two}, "", "one:good", []string{"return to version 1", "container.image", "two:good", "one:good"}},
		"a skipped scaling":  {[]string{two, "service scale web=2"}, "", "one:good", []string{"return to version 1", "has skipped the scaling"}},
		"only a scaling":     {[]string{"service scale web=2"}, "", "one:good", []string{"return to version 1", "replicas"}},
		"a failed version":   {[]string{broken, "service rollback web"}, "--to 2", "two:crash", []string{"version 2 of web failed"}},
		"JSON":               {[]string{two}, "-o json", "one:good", []string{`"dryRun": true`, `"version": "1"`}},
		"the stable version": {[]string{two}, "--to stable", "", []string{"dry run: nothing was changed"}},
		"no earlier version": {nil, "", "one:good", []string{"has no earlier version"}},
		"a removed service":  {[]string{two, "service rm web"}, "", "", []string{"was removed"}},
		"an automatic rollback": {
			[]string{broken + " --update-failure-action rollback"}, "", "one:good", []string{"rolled back", "--to NUMBER"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, setting{})
				w.must("service create --name web one:good")
				inTurn(c.before...)(w)
				time.Sleep(5 * time.Minute)
				w.wantSameAsDryRun("service rollback web "+c.flags, c.words...)
				if c.image != "" {
					w.wantImage("web", c.image)
				}
			})
		})
	}
}

func TestDryRunOfAJobsRollbackNamesWhatWaits(t *testing.T) {
	afterFailedMigration(t, migrating("two:crash", "two:good"), func(w *world) {
		time.Sleep(time.Minute)
		w.wantSameAsDryRun("service rollback shop_migrate", "warning: service shop_web: update paused because the job shop_migrate")
	})
	afterFailedMigration(t, migrating("two:crash", "one:good")+"  api: {image: two:good, "+afterMigration+"}\n", func(w *world) {
		time.Sleep(time.Minute)
		w.wantSameAsDryRun("service rollback shop_migrate", "shop_api waits for this version")
	})
}

func TestDryRunRightAfterAChangeThroughDocker(t *testing.T) {
	for _, isMigrated := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, setting{})
			w.wantOutput("stack deploy -c - shop", shop("", "web:1-good"), "release 1")
			w.wantOutput("stack deploy -c - shop", shop("", "web:2-good"), "release 2")
			if isMigrated {
				w.Manager.DropUndoRecords()
			}
			w.updateWithDocker("shop_db", "", func(spec map[string]any) {
				if err := merge(spec, `{"TaskTemplate": {"ContainerSpec": {"Image": "db:2-good"}}}`); err != nil {
					t.Fatal(err)
				}
			})
			history := w.must("stack history shop -o json")
			w.wantOutput("stack rollback shop --dry-run", "", "returns to release 2")
			if after := w.must("stack history shop -o json"); after != history {
				t.Errorf("the dry run has changed the history:\n%s", after)
			}
			w.wantSameAsDryRun("stack rollback shop", `"db:2-good" → "db:good"`)
		})
	}
}
