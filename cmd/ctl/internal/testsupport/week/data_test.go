package week

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// These tests follow a database through the commands that must not part it from its local volume, and those that may.

const volume = " --mount type=volume,src=data,dst=/data "

// withDatabase runs a test once the service db has run on n1 for some minutes. n2 is the only other node that takes tasks.
func withDatabase(t *testing.T, flags string, test func(w *world)) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, setting{})
		w.must("node drain n2 n3")
		w.must("service create --name db" + volume + flags + " db:good")
		w.must("node activate n2")
		time.Sleep(2 * time.Minute)
		test(w)
	})
}

func (w *world) must(line string) string {
	w.t.Helper()
	o := w.ctl(line, "")
	if o.code != 0 {
		w.t.Fatalf("ctl %s: exit code %d: %s", line, o.code, o.output)
	}
	return o.output
}

func (w *world) wantNodes(service, want string) {
	w.t.Helper()
	var nodes []string
	w.Locked(func() {
		for _, c := range w.running(service) {
			nodes = append(nodes, c.Node)
		}
	})
	if slices.Sort(nodes); strings.Join(nodes, " ") != want {
		w.t.Errorf("%s runs on %v, want %s", service, nodes, want)
	}
}

func (w *world) wantCode(line, stdin string, code int, words string) {
	w.t.Helper()
	if o := w.ctl(line, stdin); o.code != code || !strings.Contains(o.output, words) {
		w.t.Errorf("ctl %s: want exit code %d and %q, got %d:\n%s", line, code, words, o.code, o.output)
	}
}

// wantWait checks that all views agree on whether db waits for its data on n1.
func (w *world) wantWait(want bool) {
	w.t.Helper()
	var metrics strings.Builder
	if err := w.Manager.WriteMetrics(&metrics); err != nil {
		w.t.Fatal(err)
	}
	isCounted := slices.ContainsFunc(strings.Split(metrics.String(), "\n"), func(line string) bool {
		return strings.HasPrefix(line, "holdfast_service_slots_waiting_for_data{") && strings.Contains(line, `node="n1"`)
	})
	if isCounted != want {
		w.t.Errorf("the metrics report a wait: %v, want %v", isCounted, want)
	}

	for _, view := range []string{"service ls", "service why db", "service home db", "service ps --no-trunc db"} {
		said := strings.Join(strings.Fields(w.ctl(view, "").output), " ")
		if reports := strings.Contains(said, "its data is on node n1") && strings.Contains(said, "service home --accept db"); reports != want {
			w.t.Errorf("%s reports a wait: %v, want %v\n%s", view, reports, want, said)
		}
	}
}

func TestDatabaseWaitsAndSaysSo(t *testing.T) {
	const bound = "task db.1 cannot leave node n1, which has the volume data"
	for name, trouble := range map[string]func(*world){
		"drain":        func(w *world) { w.wantCode("node drain --yes n1", "", 0, bound) },
		"forced drain": func(w *world) { w.wantCode("node drain --force n1", "", 0, bound) },
		"availability": func(w *world) { w.wantCode("node update --availability drain n1", "", 0, bound) },
		"node label":   func(w *world) { w.must("node update --label-add bad=yes n1") },
		"removal":      func(w *world) { w.wantCode("node rm --force n1", "", 0, "task db.1 waits for the volume data") },
		"outage":       func(w *world) { w.Locked(func() { w.Engine("n1").CutOff = true }) },
	} {
		t.Run(name, func(t *testing.T) {
			withDatabase(t, "--constraint node.labels.bad!=yes", func(w *world) {
				w.wantWait(false)
				trouble(w)
				time.Sleep(5 * time.Minute)
				w.Manager.Elect()
				time.Sleep(time.Minute)
				w.wantWait(true)

				w.wantCode("service home --accept db", "", 2, "task db.1 leaves the volume data on node n1")
				w.wantWait(true)
				w.must("service home --accept --yes db")
				w.wantOutput("service ps db", "", "n2")
				w.wantWait(false)
			})
		})
	}
}

func TestDrainAsksAndEnds(t *testing.T) {
	withDatabase(t, "", func(w *world) {
		w.wantCode("node drain n1", "", 2, "add --yes")
		w.wantNodes("db", "n1")
		w.must("node drain --yes n1")
		w.wantNodes("db", "")
		w.must("node activate n1")
		time.Sleep(10 * time.Second)
		w.wantNodes("db", "n1")
	})
}

func TestCacheLeavesWithoutAQuestion(t *testing.T) {
	for _, flags := range []string{"--sticky=false", "--label holdfast.cache-volumes=true", "--container-label holdfast.sticky=false"} {
		withDatabase(t, flags, func(w *world) {
			if said := w.must("service update --image db:2-good db") + w.must("node drain n1"); strings.Contains(said, "warning") {
				t.Errorf("with %q: %s", flags, said)
			}
			time.Sleep(10 * time.Second) // the drain ends when the node is empty
			w.wantNodes("db", "n2")
		})
	}
}

func TestForgottenNodeEndsTheWait(t *testing.T) {
	withDatabase(t, "", func(w *world) {
		w.must("node drain --yes n1")
		w.wantCode("node rm --force --forget-data n1", "", 0, "task db.1 leaves the volume data on node n1")
		time.Sleep(10 * time.Second)
		w.wantNodes("db", "n2")
	})
}

func TestOnlyAnEarlierCopyIsLeft(t *testing.T) {
	for advice, wayOut := range map[string]string{
		"ctl service home --back --slot 1 --node NODE db": "service home --back --slot 1 --node n1 db",
		"ctl volume rm --node NODE data":                  "local-volume rm $FIRST", // these engines have no relay, and no files
	} {
		withDatabase(t, "", func(w *world) {
			first := strings.TrimSpace(w.must("local-volume ls -q"))
			w.must("service home --accept --yes --node n2 db")
			w.must("node drain --yes n2")
			w.must("node rm --force --forget-data n2")
			time.Sleep(10 * time.Second)
			w.wantNodes("db", "")
			w.wantOutput("service why db", "", advice)

			w.must(strings.ReplaceAll(wayOut, "$FIRST", first))
			time.Sleep(10 * time.Second)
			w.wantNodes("db", "n1")
			if said := w.must("service why db"); strings.Contains(said, "earlier copy") {
				t.Errorf("the advice has stayed:\n%s", said)
			}
		})
	}
}

func TestPinnedDatabaseMovesAndGoesBack(t *testing.T) {
	withDatabase(t, "--constraint node.id==n1", func(w *world) {
		w.wantOutput("service describe db", "", "none: each task waits for the node that has the volume data")
		w.wantOutput("service home --back db", "", "nothing to go back to")
		const repin = " --constraint-rm node.id==n1 --constraint-add node.id!=none db"
		w.wantCode("service update --constraint-rm node.id==n1 --constraint-add node.id==n2 db", "", 6, "ctl service move --to NODE")
		w.must("service home --accept --yes --node n2" + repin)
		w.wantNodes("db", "n2")
		w.wantOutput("local-volume ls", "", "earlier")

		w.must("node drain n1")
		w.wantOutput("service home --back db", "", "task 1 cannot go to node n1, which is drained")
		w.must("node activate n1")
		w.must("service home --back db")
		w.wantNodes("db", "n1")
	})
}

func TestJobMovesWithItsNextRun(t *testing.T) {
	withDatabase(t, "--detach --mode replicated-job", func(w *world) {
		w.must("service create --name ballast --replicas 4 --constraint node.id==n1 app:good") // so that n1 is the fuller node
		for _, c := range []struct{ before, want string }{{"service ls", "n1"}, {"service home --accept --yes --node n2 db", "n2"}} {
			w.must(c.before)
			w.must("service update -d --force db")
			time.Sleep(20 * time.Second)
			w.wantNodes("db", c.want)
		}
	})
}

const (
	onlyWeb  = "services:\n  web: {image: web:good}\n"
	webAndDB = onlyWeb + "  db: {image: db:good, volumes: ['data:/data']}\nvolumes: {data: {}}\n"
)

func TestRemovedServiceFindsItsData(t *testing.T) {
	for name, c := range map[string]struct{ remove, removeFile, recreate string }{
		"stack rm":     {"stack rm shop", "", "stack deploy -c - shop"},
		"a deployment": {"stack deploy -c - shop", onlyWeb, "stack rollback shop --to 1"},
		"service rm":   {"service rm shop_db", "", "service restore --wait shop_db"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, setting{})
				w.must("node drain n1 n2")
				w.must("service create --name ballast --replicas 4 app:good") // so that the scheduler prefers the other nodes
				w.wantCode("stack deploy -c - shop", webAndDB, 0, "release 1")
				w.must("node activate n1 n2")
				w.wantCode(c.remove, c.removeFile, 0, "")
				time.Sleep(time.Minute)
				w.wantNodes("shop_db", "")

				w.wantCode(c.recreate, webAndDB, 0, "")
				w.wantNodes("shop_db", "n3")
				w.wantCode("local-volume rm shop_data", "", 6, "is in use by the service shop_db")
				w.must("service rm shop_db")
				w.must("local-volume rm shop_data")
			})
		})
	}
}

// No node has data yet, so there is nothing to choose, whichever service the scheduler sees first.
func TestNewStackSharesAVolumeWithReplicas(t *testing.T) {
	for _, single := range []string{"a", "z"} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, setting{})
			file := "{volumes: {data: {}}, services: {m: {image: 'web:good', volumes: ['data:/data'], deploy: {replicas: 3}}, " +
				single + ": {image: 'db:good', volumes: ['data:/data']}}}"
			w.wantCode("stack deploy -c - shop", file, 0, "has succeeded")

			w.must("stack rm --yes shop")
			w.wantCode("stack deploy -c - shop", file, 0, "has succeeded")
		})
	}
}

func TestVolumesThatOnlyLookTheSame(t *testing.T) {
	const deploy, replaced = "stack deploy -c - shop", "the volume at /data changes from"
	declaring := func(declaration string) string {
		return strings.Replace(webAndDB, "{data: {}}", "{data: "+declaration+"}", 1)
	}
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, setting{})
		w.wantCode(deploy, declaring("{external: true}"), 6, "no node is known to have the external volume data")
		w.wantCode(deploy, webAndDB, 0, "release 1")
		w.wantCode(deploy, declaring("{driver_opts: {type: none, o: bind, device: /srv}}"), 6, "would have no effect")
		w.wantCode("stack deploy -d -c - other", declaring("{external: true, name: shop_data}"), 0, "release 1")

		w.wantCode(deploy, declaring("{name: next}"), 2, replaced)
		w.wantCode(deploy+" --yes", declaring("{name: next}"), 0, replaced)
		for _, rollback := range []string{"stack rollback shop", "stack rollback shop --to 1", "service rollback shop_db"} {
			w.wantCode(rollback, "", 2, replaced)
		}
		w.wantCode("stack rollback --yes shop", "", 0, replaced)
	})
}

func TestScalingUpAndDownKeepsTheSlotWithTheData(t *testing.T) {
	withDatabase(t, "", func(w *world) {
		w.must("node drain --yes n1")
		w.must("service scale db=2")
		w.must("service scale db=1")
		w.must("node activate n1")
		time.Sleep(time.Minute)
		w.wantNodes("db", "n1")
	})
}

func TestSlotFollowsTheVolumeThatItMountsNow(t *testing.T) {
	withDatabase(t, "", func(w *world) {
		w.must("service update --mount-add src=other,dst=/data db")
		w.wantNodes("db", "n1")
		w.must("service home --accept --yes --node n2 db")
		w.must("service rollback --yes db")
		w.wantNodes("db", "n1")

		// No node has both volumes.
		w.wantCode("service update --mount-add src=other,dst=/other db", "", 1, "ctl service home --accept --node NODE db")
		w.must("service home --back --node n1 db")
		w.wantNodes("db", "n1")
	})
}

func TestVolumeOnEveryNodeRaisesNoDoubt(t *testing.T) {
	const logs = " --mount src=logs,dst=/logs "
	withDatabase(t, logs, func(w *world) {
		w.must("service create --name agent --mode global" + logs + "agent:good")
		w.must("service rm db")
		w.must("service create --name db" + volume + logs + "db:good")
		w.wantNodes("db", "n1")
	})
}
