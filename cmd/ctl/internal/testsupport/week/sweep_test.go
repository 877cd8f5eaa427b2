package week

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// Each test here makes one statement, and tries it at many moments, or with many commands. The seeds seldom draw these moments.

// sweep runs a test in a new world for each of some values.
func sweep[T any](t *testing.T, name string, values []T, test func(w *world, value T)) {
	for _, value := range values {
		t.Run(fmt.Sprint(name, " ", value), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) { test(newWorld(t, setting{}), value) })
		})
	}
}

func seconds(all ...int) (moments []time.Duration) {
	for _, n := range all {
		moments = append(moments, time.Duration(n)*time.Second)
	}
	return moments
}

// deployFile deploys services, each of which is a line of YAML.
func (w *world) deployFile(flags string, services ...string) outcome {
	return w.ctl("stack deploy -c - shop "+flags, "services:\n  "+strings.Join(services, "\n  "))
}

func (w *world) wantSuccess(o outcome, succeeds bool) {
	w.t.Helper()
	if (o.code == 0) != succeeds {
		w.t.Errorf("exit code %d:\n%s", o.code, o.output)
	}
}

// A slot returns to its data after a short outage, whatever state its task was in.
func TestShortOutagesLeaveNoData(t *testing.T) {
	for _, image := range []string{"db:2-" + boots, "db:2-" + crashOnce} {
		sweep(t, image, seconds(2, 5, 14, 20), func(w *world, moment time.Duration) {
			w.must("node drain n2 n3")
			w.must("service create --name db" + volume + " db:good")
			w.must("node activate n2")
			time.Sleep(2 * time.Minute)
			w.must("service update -d --image " + image + " db")
			time.Sleep(moment)
			w.Locked(func() { w.Engine("n1").CutOff = true })
			time.Sleep(45 * time.Second)
			w.Locked(func() { w.Engine("n1").CutOff = false })
			time.Sleep(2 * time.Minute)
			w.wantNodes("db", "n1")
		})
	}
}

// A service that has worked needs no dependency that is gone.
func TestRemovedDependenciesHoldNothing(t *testing.T) {
	sequels := []string{"a backup", "a drain", "an update by docker"}
	for _, dependency := range []string{
		"{image: db:good}", "{image: migrate:work, deploy: {mode: replicated-job}}",
	} {
		sweep(t, dependency, sequels, func(w *world, sequel string) {
			needs, want := "[first]", "web:1-good"
			if strings.Contains(dependency, "job") {
				needs = "{first: {condition: service_completed_successfully}}"
			}
			w.wantSuccess(w.deployFile("", "first: "+dependency, "web: {image: web:1-good, depends_on: "+needs+"}"), true)
			time.Sleep(time.Minute)
			w.must("service rm shop_first")
			switch sequel {
			case "a backup":
				w.must("service scale shop_web=0")
				time.Sleep(time.Minute)
				w.must("service scale -d shop_web=1")
			case "a drain":
				w.Locked(func() { sequel = w.running("shop_web")[0].Node })
				w.must("node drain -d --deadline 1s " + sequel)
			default:
				want = "web:2-good"
				w.updateWithDocker("shop_web", "", func(spec map[string]any) { object(spec, "TaskTemplate", "ContainerSpec")["Image"] = want })
			}
			time.Sleep(20 * time.Second)
			w.wantRunning("shop_web", want)
		})
	}
}

// A command does not succeed between two crashes of its tasks, if they last a little longer than the monitor period.
func TestNoSuccessBetweenTwoCrashes(t *testing.T) {
	for _, line := range []string{"stack deploy", "service update"} {
		for _, restartDelay := range []string{"0s", "1s", "5s"} {
			sweep(t, line+" "+restartDelay, []int{2, 3, 4}, func(w *world, replicas int) {
				web := func(image string) string {
					return fmt.Sprintf("web: {image: %s, deploy: {replicas: %d, restart_policy: {delay: %s}}}", image, replicas, restartDelay)
				}
				w.wantSuccess(w.deployFile("", web("web:1-good")), true)
				if line == "stack deploy" {
					w.wantSuccess(w.deployFile("", web("web:2-"+falters)), false)
				} else {
					w.wantSuccess(w.ctl("service update --image web:2-"+falters+" shop_web", ""), false)
				}
			})
		}
	}
}

// A deployment succeeds only if its services run, even if it changes nothing.
func TestSameFileSucceedsOnlyIfAllRuns(t *testing.T) {
	for service, recovers := range map[string]bool{
		"web: {image: web:" + crashOnce + ", deploy: {restart_policy: {condition: none}}}":              true,
		"web: {image: web:" + crashOnce + ", deploy: {replicas: 2, restart_policy: {condition: none}}}": true,
		"web: {image: web:good, deploy: {placement: {constraints: [node.hostname==n3]}}}":               false,
	} {
		sweep(t, service, []string{"", "--atomic"}, func(w *world, flags string) {
			w.wantSuccess(w.deployFile(flags, service), true)
			time.Sleep(time.Minute)
			if !recovers {
				w.must("node drain -d --deadline 1s n3")
				time.Sleep(time.Minute)
			}
			w.wantSuccess(w.deployFile(flags, service), recovers)
			if recovers {
				w.wantOutput("service why shop_web", "", "shop_web: running")
			}
		})
	}
}

// A release that stops all tasks of a global service has failed. Whoever means to stop it can deploy the file again.
func TestGlobalServiceKeepsATask(t *testing.T) {
	on := func(node string) string {
		return "web: {image: web:good, deploy: {mode: global, placement: {constraints: [node.hostname==" + node + "]}}}"
	}
	sweep(t, "", []string{"", "--atomic"}, func(w *world, flags string) {
		w.wantSuccess(w.deployFile(flags, on("none")), true)
		w.wantSuccess(w.deployFile(flags, on("n1")), true)
		w.wantSuccess(w.deployFile(flags, on("n2")), true)
		w.wantSuccess(w.deployFile(flags, on("typo")), false) // it needs an answer
		failed := w.deployFile(flags+" --yes=no-node", on("typo"))
		w.wantSuccess(failed, false)

		advice := "deploy the same file again"
		if flags == "--atomic" {
			advice = "first set these constraints with ctl service update"
			w.wantNodes("shop_web", "n2")
			w.must("service update --yes --constraint-rm node.hostname==n2 --constraint-add node.hostname==typo shop_web")
		}
		if !strings.Contains(failed.output, "to switch it off on purpose, "+advice) {
			w.t.Errorf("the advice is missing:\n%s", failed.output)
		}
		w.wantSuccess(w.deployFile(flags, on("typo")), true)
	})
}

// A stack's rollback keeps a constraint that was set by hand, so --atomic later returns to a service without tasks. --to starts it again.
func TestRollbackKeepsAGlobalServiceSwitchedOff(t *testing.T) {
	global := func(image string) string { return "web: {image: web:" + image + ", deploy: {mode: global}}" }

	sweep(t, "", seconds(3, 60), func(w *world, pause time.Duration) {
		w.wantSuccess(w.deployFile("", global("1-good")), true)
		w.wantSuccess(w.deployFile("", global("2-good")), true)
		w.must("service update --yes --constraint-add node.hostname==none shop_web")
		time.Sleep(pause)

		w.wantOutput("stack rollback shop", "", "ctl stack rollback shop --to 1")
		w.wantImage("shop_web", "web:1-good")
		w.wantNodes("shop_web", "")

		time.Sleep(time.Minute)
		w.wantSuccess(w.deployFile("--atomic", global("3-"+crashes)), false)
		time.Sleep(time.Minute)
		w.wantImage("shop_web", "web:1-good")
		w.wantNodes("shop_web", "")

		w.must("stack rollback shop --to 1")
		w.wantNodes("shop_web", "n1 n2 n3")
	})
}

// A rollback skips an update that never worked, even if the service was scaled up from 0 just before that update.
func TestRollbackSkipsWhatNeverRanAfterAStop(t *testing.T) {
	for _, image := range []string{"web:2-" + boots, "web:2-" + crashes} {
		sweep(t, image, seconds(1, 2, 8), func(w *world, moment time.Duration) {
			w.wantSuccess(w.deployFile("", "web: {image: web:1-good}"), true)
			time.Sleep(time.Minute)
			w.must("service scale shop_web=0")
			time.Sleep(time.Minute)
			w.must("service scale -d shop_web=1")
			time.Sleep(100 * time.Millisecond)
			w.must("service update -d --image " + image + " shop_web")
			time.Sleep(moment)
			w.wantSuccess(w.deployFile("", "web: {image: web:3-good}"), true)
			w.must("stack rollback shop")
			w.wantImage("shop_web", "web:1-good")
		})
	}
}
