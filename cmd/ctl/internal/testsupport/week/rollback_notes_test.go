package week

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"
)

// These tests check what rollbacks say, and the targets that the grid has no story for.

func (w *world) wantWords(said string, words ...string) {
	w.t.Helper()
	for _, want := range words {
		want, isUnwanted := strings.CutPrefix(want, "!")
		if strings.Contains(said, want) == isUnwanted {
			w.t.Errorf("%q should occur (%v) in:\n%s", want, !isUnwanted, said)
		}
	}
}

// view returns a page of the web UI.
func (w *world) view(address string) (page string) {
	w.t.Helper()
	err := w.Browse(func(browser *http.Client, base string) error {
		request, err := http.NewRequestWithContext(w.t.Context(), http.MethodGet, base+address, nil)
		if err != nil {
			return err
		}
		reply, err := browser.Do(request)
		if err != nil {
			return err
		}
		defer reply.Body.Close()

		body, err := io.ReadAll(reply.Body)
		page = string(body)
		return err
	})
	if err != nil {
		w.t.Fatal(err)
	}
	return page
}

func TestEveryRollbackOfAServiceSaysWhereItGoes(t *testing.T) {
	const (
		returns = "web returns to version 1"
		changes = "goes back: service web: spec.task.container.image (app:3-crash → app:1-good), spec.task.container.env[TOKEN]"
		skips   = "the rollback skips version 2, which was replaced before its tasks had stayed up; " +
			"to deploy that version: ctl service rollback web --to 2"
	)
	words := map[string][]string{
		"service rollback web":             {returns, changes, "warning: service web: " + skips},
		"service rollback --to stable web": {returns, changes, "warning: service web: " + skips},
		"service rollback -q web":          {"!returns", "!goes back", skips},
		"service rollback --to 1 web":      {returns, changes, "!skips"},
		"service update --rollback web":    {"web returns to version 2", "(app:3-crash → app:2-boot)", "!skips"},
		"the automatic rollback":           {returns, changes, skips},
		"the web UI":                       {"The service returns to v1.", "app:1-good", skips, "!anyway"},
	}

	for way, want := range words {
		sweep(t, way, []string{""}, func(w *world, _ string) {
			w.must("service create --name web app:1-good")
			w.must("service update -d --image app:2-boot web")
			time.Sleep(5 * time.Second)

			update := "service update --image app:3-crash --env-add TOKEN=hunter2 web"
			if way == "the automatic rollback" {
				update += " --update-failure-action rollback"
			}
			said := w.ctl(update, "").output

			switch way {
			case "the automatic rollback":
			case "the web UI":
				w.wantWords(w.view("do?action=undo&id="+strings.TrimSpace(w.must("service ls -q"))), want...)
				return
			default:
				said = w.must(way)
			}
			w.wantWords(said, append(want, "!hunter2")...)

			w.must("service rollback --to 2 web")
			w.wantImage("web", "app:2-boot")
		})
	}
}

func TestEveryRollbackOfAStackSaysWhereItGoes(t *testing.T) {
	const (
		changes = "goes back: service shop_web: spec.task.container.image (app:3-crash → app:1-good)"
		skips   = "the rollback skips release 2, which has failed; to deploy that release: ctl stack rollback shop --to 2"
	)
	words := map[string][]string{
		"stack rollback shop":        {"the stack returns to release 1", changes, skips},
		"stack rollback -q shop":     {"!returns", "!goes back", skips},
		"stack rollback --to 1 shop": {"the stack returns to release 1", changes, "!skips"},
		"--atomic":                   {"rolling back to release 1", changes, skips},
		"the web UI":                 {"The stack returns to release 1.", skips},
	}

	for way, want := range words {
		sweep(t, way, []string{""}, func(w *world, _ string) {
			w.wantSuccess(w.deployFile("", "web: {image: app:1-good}"), true)
			w.wantSuccess(w.deployFile("", "web: {image: app:2-crash}"), false)
			if way == "--atomic" {
				w.wantWords(w.deployFile(way, "web: {image: app:3-crash}").output, want...)
				return
			}

			w.wantSuccess(w.deployFile("", "web: {image: app:3-crash}"), false)
			if way == "the web UI" {
				w.wantWords(w.view("do?action=undo-stack&name=shop"), want...)
				return
			}
			w.wantWords(w.must(way), want...)
		})
	}
}

func TestRollbackTakesAScheduledJobThatHasNotRun(t *testing.T) {
	sweep(t, "", []string{""}, func(w *world, _ string) {
		w.must("service create --name backup --mode replicated-job --schedule @hourly --env BUCKET=old app:1-work")
		time.Sleep(time.Hour + time.Minute)
		w.must("service update --env-add BUCKET=new backup")
		w.must("service update --image typo backup")

		w.wantWords(w.must("service rollback backup"), "backup returns to version 2", "!warning")
		w.wantWords(w.must("service inspect backup"), "BUCKET=new")
		w.wantImage("backup", "app:1-work")
	})
}

func TestScalingKeepsTheRefusalAfterAnAutomaticRollback(t *testing.T) {
	sweep(t, "", []string{"--update-failure-action rollback --image app:3-crash", "--update-canary 1 --image app:3-good"},
		func(w *world, flags string) {
			w.must("service create --name web app:1-good")
			w.must("service update --image app:2-good web")
			if w.ctl("service update web "+flags, "").code == 0 {
				w.must("service rollback web")
			}
			w.must("service scale web=2")

			refused := w.ctl("service rollback web", "")
			w.wantSuccess(refused, false)
			w.wantWords(refused.output, "already", "--to NUMBER")
			w.wantWords(w.view("service?name=web"), "!action=undo")

			// docker takes back the scaling, as in Swarm.
			w.wantSuccess(w.updateWithDocker("web", "&rollback=previous", func(map[string]any) {}), true)
			if got := w.inspect("web"); got.image != "app:2-good" || got.replicas != 1 {
				w.t.Errorf("after docker's rollback, the service has %+v", got)
			}
		})
}

// A scaling has recorded the version as stable before its first crash.
func TestCrashOutweighsAnEarlierRecord(t *testing.T) {
	sweep(t, "", []string{"service scale -d web=2", "service update -d --label-add a=b web", "service ls"}, func(w *world, between string) {
		w.must("service create --name web app:1-good")
		w.must("service update --image app:2-late web")
		w.must(between)
		time.Sleep(50 * time.Second)

		w.ctl("service update --image app:3-crash web", "")
		w.must("service rollback --to stable web")
		w.wantImage("web", "app:1-good")
	})
}

func TestCrashingNeighbor(t *testing.T) {
	const (
		neighbor = "exporter: {image: app:1-late}"
		needsDB  = "api: {image: app:1-needs-db}"
		warning  = "warning: service shop_exporter had been crashing before this release"
	)
	web := func(version int, more string) string {
		return fmt.Sprintf("web: {image: app:%d-good%s}", version, more)
	}

	sweep(t, "releases succeed with a warning", seconds(45, 60, 75, 300), func(w *world, moment time.Duration) {
		w.wantSuccess(w.deployFile("", web(1, ""), neighbor), true)
		time.Sleep(moment)
		for version := 2; version <= 5; version++ {
			o := w.deployFile("--atomic", web(version, ""), neighbor)
			w.wantSuccess(o, true)
			w.wantWords(o.output, warning)
		}
	})

	sweep(t, "a failed release in between changes nothing", []string{"", "--atomic"}, func(w *world, flags string) {
		w.wantSuccess(w.deployFile("", web(1, ""), neighbor), true)
		time.Sleep(time.Minute)
		w.wantSuccess(w.deployFile(flags, "web: {image: app:2-crash}", neighbor), false)
		w.wantSuccess(w.deployFile(flags, web(3, ""), neighbor), true)
	})

	sweep(t, "it counts if it is changed or needed", []string{"needed", "scaled"}, func(w *world, how string) {
		w.wantSuccess(w.deployFile("", web(1, ""), neighbor), true)
		time.Sleep(time.Minute)
		next := map[string][]string{
			"needed": {web(2, ", depends_on: [exporter]"), neighbor},
			"scaled": {web(2, ""), "exporter: {image: app:1-late, deploy: {replicas: 2}}"},
		}
		w.wantSuccess(w.deployFile("", next[how]...), false)
	})

	// Only the service that the release leaves unchanged shows its fault.
	sweep(t, "a release that breaks it fails each time", []string{"", "--atomic"}, func(w *world, flags string) {
		w.wantSuccess(w.deployFile("", web(1, ""), "db: {image: db:1-good}", needsDB), true)
		time.Sleep(time.Minute)
		for _, version := range []int{1, 1, 2} {
			w.wantSuccess(w.deployFile(flags, web(version, ""), "db: {image: db:2-other}", needsDB), false)
		}
	})
}

func TestRestingSlotIsDone(t *testing.T) {
	timer := func(image string) string {
		return "tidy: {image: " + image + ", deploy: {restart_policy: {delay: 24h}}}"
	}

	sweep(t, "", []string{"app:1-work"}, func(w *world, image string) {
		w.wantSuccess(w.deployFile("", "web: {image: app:1-good}", timer(image)), true)
		time.Sleep(time.Minute)
		w.wantWords(w.must("service why shop_tidy"), "shop_tidy: scheduled")

		o := w.deployFile("--atomic", "web: {image: app:2-good}", timer(image))
		w.wantSuccess(o, true)
		w.wantWords(o.output, "!warning")
		w.must("service scale shop_tidy=2")

		// A slot that waits after a crash has not done its work.
		w.wantSuccess(w.deployFile("", "web: {image: app:2-good}", timer("app:2-crash")), false)
	})
}
