package week

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// These tests follow a database through the commands that part it from its local volume, and those that bring it back.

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

// wantReport checks that all views agree on whether db has left its data.
func (w *world) wantReport(want bool) {
	w.t.Helper()
	var metrics strings.Builder
	if err := w.Manager.WriteMetrics(&metrics); err != nil {
		w.t.Fatal(err)
	}
	isCounted := slices.ContainsFunc(strings.Split(metrics.String(), "\n"), func(line string) bool {
		return strings.HasPrefix(line, "holdfast_service_slots_without_data{") && !strings.HasSuffix(line, " 0")
	})
	for view, reports := range map[string]bool{
		"ls":      strings.Contains(w.must("service ls"), "left"),
		"why":     strings.Contains(w.must("service why db"), "has left"),
		"state":   strings.Contains(w.must("service why db"), "db: data left behind"),
		"metrics": isCounted,
	} {
		if reports != want {
			w.t.Errorf("%s reports left data: %v, want %v\n%s", view, reports, want, w.must("service why db"))
		}
	}
}

func TestEachMoveIsAnnouncedAndReported(t *testing.T) {
	for name, c := range map[string]struct{ flags, before, command, why string }{
		"drain":        {"", "", "node drain n1", "drained"},
		"availability": {"", "", "node update --availability drain n1", "drained"},
		"node label":   {"--constraint node.labels.bad!=yes", "", "node update --label-add bad=yes n1", "excluded by the constraint"},
		"constraint":   {"", "", "service update --constraint-add node.id!=n1 db", "excluded by the constraint node.id!=n1"},
		"paused home":  {"", "node update --availability pause n1", "service update --image db:2-good db", "paused"},
	} {
		t.Run(name, func(t *testing.T) {
			withDatabase(t, c.flags, func(w *world) {
				if c.before != "" && strings.Contains(w.must(c.before), "warning") {
					t.Errorf("%s warns", c.before)
				}
				said := w.must(c.command)
				if !strings.Contains(said, "service db: task 1 leaves the volume data on node n1, which is "+c.why) ||
					!strings.Contains(said, "--sticky") {
					t.Errorf("the command says: %s", said)
				}
				time.Sleep(5 * time.Minute)
				w.Manager.Elect()
				w.must("service update --image db:3-good db")
				w.wantNodes("db", "n2")
				w.wantReport(true)
				w.must("service home --accept db")
				time.Sleep(time.Second)
				w.wantReport(false)
			})
		})
	}
}

// A task that has no other node waits for its home, so --strict has nothing to refuse.
func TestStrictAcceptsATaskThatCannotMove(t *testing.T) {
	const file = `{services: {db: {image: "db:%s", volumes: ["data:/data"], deploy: {placement: {constraints: [%s]}}}}, volumes: {data: {}}}`
	for name, c := range map[string]struct {
		before, constraint string
		canMove            bool
	}{
		"a constraint excludes the rest": {before: "node activate n2 n3", constraint: "node.id==n1"},
		"another node is active":         {before: "node activate n2", constraint: "node.id!=none", canMove: true},
		"another node may return first":  {before: "node drain n2", constraint: "node.id!=none", canMove: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, setting{})
				w.must("node drain n2 n3")
				w.wantOutput("stack deploy -c - shop", fmt.Sprintf(file, "good", c.constraint), "release 1")
				w.must(c.before)
				w.must("node update --availability pause n1")

				o := w.ctl("stack deploy --strict --detach -c - shop", fmt.Sprintf(file, "2-good", c.constraint))
				if (o.code != 0) != c.canMove || strings.Contains(o.output, "leaves") != c.canMove {
					t.Fatalf("exit code %d: %s", o.code, o.output)
				}

				time.Sleep(5 * time.Minute)
				w.must("node activate n1")
				time.Sleep(time.Minute)
				w.wantNodes("shop_db", "n1")
			})
		})
	}
}

func TestHarmlessChangesAreQuiet(t *testing.T) {
	for flags, command := range map[string]string{
		"":                                    "service update --image db:2-good --constraint-add node.id!=n2 db",
		"--sticky":                            "node drain -d n1",
		"--label holdfast.cache-volumes=true": "node drain n1",
	} {
		withDatabase(t, flags, func(w *world) {
			if said := w.must(command); strings.Contains(said, "warning") {
				t.Errorf("with %q, %s says: %s", flags, command, said)
			}
			time.Sleep(time.Minute)
			w.wantReport(false)
		})
	}
}

func TestSlotGoesBackOnRequest(t *testing.T) {
	for name, away := range map[string]time.Duration{"at once": 0, "from a new home": time.Hour} {
		t.Run(name, func(t *testing.T) {
			withDatabase(t, "", func(w *world) {
				w.wantOutput("service home --back db", "", "nothing to go back to")
				w.must("node drain n1")
				time.Sleep(away + time.Second)
				w.wantOutput("service home --back db", "", "task 1 cannot go back to node n1, which is drained")
				w.wantNodes("db", "n2")
				w.must("node activate n1")
				w.must("service home --back db")
				w.wantNodes("db", "n1")
				w.wantReport(false)
			})
		})
	}
}

func TestSeveralCopiesNeedAChoice(t *testing.T) {
	withDatabase(t, "", func(w *world) {
		w.must("node drain n1")
		time.Sleep(time.Hour)
		w.must("node activate n3")
		w.must("node drain n2")
		w.must("node activate n1 n2")
		time.Sleep(time.Second)
		w.wantOutput("service home --back db", "", "from the oldest to the newest: n1, n2")
		w.must("service home --back --node n2 db")
		w.wantNodes("db", "n2")
		w.wantReport(false)
	})
}

func TestNodeThatReturnsLateKeepsItsCopy(t *testing.T) {
	for away, want := range map[time.Duration]string{50 * time.Second: "n1", 10 * time.Minute: "n2"} {
		withDatabase(t, "", func(w *world) {
			w.Locked(func() { w.Engine("n1").CutOff = true })
			time.Sleep(away)
			w.wantNodes("db", "n2")
			w.Locked(func() { w.Engine("n1").CutOff = false })
			time.Sleep(time.Minute)
			w.wantNodes("db", want)
			w.wantReport(want != "n1")
		})
	}
}

func TestSpreadSlotsAreAnnouncedAndReported(t *testing.T) {
	for _, command := range []string{"service rebalance db", "service update --force db"} {
		withDatabase(t, "--replicas 2", func(w *world) {
			w.wantOutput(command, "", "task 2 leaves the volume data on node n1")
			w.wantNodes("db", "n1 n2")
			w.wantReport(true)
		})
	}
}

func TestJobGoesBackWithItsNextRun(t *testing.T) {
	withDatabase(t, "--detach --mode replicated-job", func(w *world) {
		w.must("node update --availability pause n1")
		w.must("service update --image db:work db")
		w.must("service create --name ballast --replicas 4 --constraint node.id==n1 -d app:good") // so that n1 is the fuller node
		w.must("node activate n1")
		w.wantReport(true)
		w.wantOutput("service home --back db", "", "the next run")
		w.must("service update -d --force db")
		time.Sleep(10 * time.Second)
		w.wantNodes("db", "n1")
		w.wantReport(false)
	})
}

func TestJobReturnsToItsHome(t *testing.T) {
	withDatabase(t, "--detach --mode replicated-job", func(w *world) {
		w.must("service create --name ballast --replicas 4 --constraint node.id==n1 app:good")
		w.must("service update -d --force db")
		time.Sleep(10 * time.Second)
		w.wantNodes("db", "n1")
	})
}

func TestPromptRollbackReturnsToTheData(t *testing.T) {
	withDatabase(t, "", func(w *world) {
		w.must("service update --constraint-add node.id==n2 db")
		w.wantNodes("db", "n2")
		w.must("service rollback db")
		time.Sleep(5 * time.Second)
		w.wantNodes("db", "n1")
		w.wantReport(false)
	})
}

func TestStackHistoryKeepsHomes(t *testing.T) {
	const web = "services:\n  web: {image: web:good}\n"
	const both = web + "  db: {image: db:good, volumes: ['data:/data']}\nvolumes: {data: {}}\n"
	for name, remove := range map[string][2]string{
		"stack rm": {"stack rm --keep-history shop", ""}, "a deployment": {"stack deploy -c - shop", web},
		"service rm": {"service rm shop_db", ""},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, setting{})
				w.must("node drain n1 n2")
				w.must("service create --name ballast --replicas 4 app:good") // so that the scheduler prefers the other nodes
				w.wantOutput("stack deploy -c - shop", both, "release 1")
				w.must("node activate n1 n2")
				if o := w.ctl(remove[0], remove[1]); o.code != 0 {
					t.Fatal(o.output)
				}
				time.Sleep(time.Minute)
				w.wantNodes("shop_db", "")
				w.must(map[bool]string{false: "stack rollback shop --to 1", true: "service restore --wait shop_db"}[name == "service rm"])
				w.wantNodes("shop_db", "n3")
				elsewhere := strings.Replace(both, "db:good,", "db:good, deploy: {placement: {constraints: [node.id==n1]}},", 1)
				for _, command := range []string{"stack deploy --dry-run -c - shop", "stack deploy -c - shop"} {
					w.wantOutput(command, elsewhere, "task 1 leaves the volume shop_data on node n3")
				}
				w.must("service update --sticky shop_db")
				w.wantOutput("stack deploy -c - shop", elsewhere, "shop_db will no longer be sticky")
			})
		})
	}
}

func TestOtherWaysToAnEmptyVolumeAreAnnounced(t *testing.T) {
	withDatabase(t, "", func(w *world) {
		w.wantOutput("service update --mount-add type=volume,src=other,dst=/data db", "", "changes from data to other")
		w.must("service rm db")
		w.wantOutput("service restore db", "", "no longer know which nodes have the volume other")
	})
}

func TestRemovalSaysWhereTheDataIs(t *testing.T) {
	withDatabase(t, "", func(w *world) {
		w.wantOutput("service rm db", "", "warning: service db: its data stays in the volume ")
	})
}
