package week

import (
	"fmt"
	"testing"
	"time"
)

// The grid updates one service. These tests have several, which compete for room. Each node has 64 GiB.

// placed returns a service that needs some of a node.
func placed(name string, version int, node string, gigabytes, replicas int) string {
	return fmt.Sprintf("%s: {image: app:%d-good, deploy: {replicas: %d, placement: {constraints: [node.hostname==%s]}, "+
		"resources: {reservations: {memory: %dG}}}}", name, version, replicas, node, gigabytes)
}

func (w *world) wantCount(service, image string, want int) {
	w.t.Helper()
	got := 0
	w.Locked(func() {
		for _, c := range w.running(service) {
			if c.Image == image {
				got++
			}
		}
	})
	if got != want {
		w.t.Errorf("%d containers of %s run %s, want %d:\n%s", got, service, image, want, w.ctl("service why "+service, "").output)
	}
}

func TestUpdatesThatNeedEachOthersRoom(t *testing.T) {
	onPort := func(name string, version, port int) string {
		return fmt.Sprintf("%s: {image: app:%d-good, ports: [{target: 80, published: %d, mode: host}], deploy: {replicas: 3}}",
			name, version, port)
	}

	for name, files := range map[string][2][]string{
		"two services swap their nodes": {
			{placed("a", 1, "n1", 40, 1), placed("b", 1, "n2", 40, 1)}, {placed("a", 2, "n2", 40, 1), placed("b", 2, "n1", 40, 1)},
		},
		"one task swaps with two": {
			{placed("a", 1, "n1", 60, 1), placed("b", 1, "n2", 30, 2)}, {placed("a", 2, "n2", 60, 1), placed("b", 2, "n1", 30, 2)},
		},
		"three services move in a circle": {
			{placed("a", 1, "n1", 40, 1), placed("b", 1, "n2", 40, 1), placed("c", 1, "n3", 40, 1)},
			{placed("a", 2, "n2", 40, 1), placed("b", 2, "n3", 40, 1), placed("c", 2, "n1", 40, 1)},
		},
		"one service grows while another shrinks": {
			{placed("a", 1, "n1", 20, 1), placed("b", 1, "n1", 40, 1)}, {placed("a", 2, "n1", 40, 1), placed("b", 2, "n1", 20, 1)},
		},
		"two services swap their host ports": {{onPort("a", 1, 80), onPort("b", 1, 81)}, {onPort("a", 2, 81), onPort("b", 2, 80)}},
	} {
		sweep(t, name, []string{"stack rollback shop", "service rollback"}, func(w *world, back string) {
			w.wantSuccess(w.deployFile("", files[0]...), true)
			w.wantSuccess(w.deployFile("", files[1]...), true)

			if back == "service rollback" {
				for _, service := range files[0][1:] {
					w.must("service rollback -d shop_" + service[:1])
				}
				back += " shop_a"
			}
			w.must(back)
		})
	}
}

func TestUpdateDoesNotCountOnRoomThatStaysTaken(t *testing.T) {
	for name, next := range map[string][]string{
		"the other update fits nowhere": {placed("a", 2, "n1", 40, 1), placed("b", 2, "typo", 30, 1)},
		"both services grow":            {placed("a", 2, "n1", 40, 1), placed("b", 2, "n1", 40, 1)},
	} {
		sweep(t, name, []string{"-d"}, func(w *world, flags string) {
			w.wantSuccess(w.deployFile("", placed("a", 1, "n1", 30, 1), placed("b", 1, "n1", 30, 1)), true)
			w.wantSuccess(w.deployFile(flags, next...), true)

			time.Sleep(2 * time.Minute)
			w.wantCount("shop_a", "app:1-good", 1)
			w.wantCount("shop_b", "app:1-good", 1)
		})
	}
}

// The update of a global service stops its first task without waiting, and only then needs the room of the other update.
func TestGlobalServiceSwapsItsHostPort(t *testing.T) {
	file := func(version, webPort, proxyPort int, webDeploy, proxyDeploy string) []string {
		const line = "%s: {image: app:%d-good, ports: [{target: 80, published: %d, mode: host}], deploy: {%s}}"
		return []string{
			fmt.Sprintf(line, "web", version, webPort, webDeploy), fmt.Sprintf(line, "proxy", version, proxyPort, "mode: global"+proxyDeploy),
		}
	}
	begin := func(w *world, first string) {
		w.wantSuccess(w.deployFile("", file(1, 80, 81, "placement: {constraints: [node.hostname=="+first+"]}", "")...), true)
		w.wantSuccess(w.deployFile("", file(1, 80, 81, "replicas: 3", "")...), true)
	}

	sweep(t, "the first replica is on", []string{"n1", "n2", "n3"}, func(w *world, first string) {
		begin(w, first)
		w.wantSuccess(w.deployFile("", file(2, 81, 80, "replicas: 3", "")...), true)
		w.must("stack rollback shop")
	})

	sweep(t, "the global service fits nowhere, and the first replica is on", []string{"n1", "n2", "n3"}, func(w *world, first string) {
		begin(w, first)
		w.wantSuccess(w.deployFile("-d", file(2, 81, 80, "replicas: 3", ", resources: {reservations: {memory: 100G}}")...), true)
		time.Sleep(2 * time.Minute)
		w.wantRunningCount("shop_web", 3)
	})
}

func (w *world) wantRunningCount(service string, want int) {
	w.t.Helper()
	w.Locked(func() {
		if got := len(w.running(service)); got != want {
			w.t.Errorf("%d containers of %s run, want %d", got, service, want)
		}
	})
}

func TestListSaysThatAnUpdateFitsNowhere(t *testing.T) {
	sweep(t, "", []string{"stop-first", "start-first"}, func(w *world, order string) {
		w.must("service create --name web --update-order " + order + " app:1-good")
		w.must("service update -d --image app:2-good --constraint-add node.labels.typo==1 web")
		time.Sleep(10 * time.Second)
		w.wantWords(w.must("service ls"), "1/1", "the update is waiting, and the previous version still runs: no suitable node")

		w.must("service rollback web")
		w.wantWords(w.must("service ls"), "!NOTE")
	})
}

// Some of these changes would otherwise stop the old task before it has a successor.
func TestWaitingUpdateHasWaysOut(t *testing.T) {
	for _, change := range []string{"--env-add A=1", "--network-add other", "--endpoint-mode dnsrr"} {
		sweep(t, change, []string{"room", "force", "deadline"}, func(w *world, way string) {
			w.must("network create --driver overlay own")
			w.must("network create --driver overlay other")
			w.must("service create --name db --replicas 2 --network own --update-failure-action rollback --update-progress-deadline 2m app:1-good")
			w.must("service update -d --image app:2-good --constraint-add node.labels.ssd==true " + change + " db")

			time.Sleep(time.Minute)
			w.wantCount("db", "app:1-good", 2)
			w.wantOutput("service why db", "", "node.labels.ssd==true; the old task keeps running; to stop it and force the update, scale")

			switch way {
			case "room":
				w.must("node update --label-add ssd=true n3")
				time.Sleep(time.Minute)
				w.wantCount("db", "app:2-good", 2)
			case "force":
				w.must("service scale db=0")
				w.must("service scale -d db=2")
				time.Sleep(10 * time.Second)
				w.wantOutput("service why db", "", "db.1 and db.2 are pending")
			default:
				time.Sleep(2 * time.Minute)
				w.wantImage("db", "app:1-good")
				w.Locked(func() {
					if len(w.containers) != 2 {
						w.t.Errorf("%d containers have started, want only the first 2", len(w.containers))
					}
				})
			}
		})
	}
}

// A global task stops even if its successor does not fit. Edits must not take the other nodes down as well.
func TestEditsStayWithinTheParallelism(t *testing.T) {
	sweep(t, "parallelism", []int{1, 2}, func(w *world, parallelism int) {
		w.must(fmt.Sprintf("service create --name agent --mode global --update-parallelism %d app:1-good", parallelism))
		for i := range 8 {
			w.must(fmt.Sprintf("service update -d --reserve-memory 100G --env-add A=%d agent", i))
			time.Sleep(20 * time.Second)
		}
		w.wantCount("agent", "app:1-good", 3-parallelism)

		w.must("service update --reserve-memory 1G --image app:2-good agent")
	})
}

func TestServiceThatIsTooLargeCanBeEdited(t *testing.T) {
	sweep(t, "between edits", seconds(2, 8, 60), func(w *world, pause time.Duration) {
		w.must("service create -d --name web --replicas 5 --reserve-memory 40G app:0-good")
		time.Sleep(time.Minute)

		for i := range 4 {
			w.must(fmt.Sprint("network create --driver overlay net", i))
			w.must(fmt.Sprintf("service update -d --image app:%d-good --network-add net%d web", i+1, i))
			time.Sleep(pause)
		}
		time.Sleep(time.Minute)
		w.wantCount("web", "app:4-good", 3)
	})
}

// A slot for which there never was room must hold up no rollout, even if its task happens to have the spec that is rolled out.
func TestSlotWithoutRoomHoldsNothingUp(t *testing.T) {
	type story struct {
		update, then, want string
	}
	stories := []story{
		{"--update-canary 1 --image app:1-good", "rollback", "app:0-good"},
		{"--update-canary 2 --image app:1-good", "rollback", "app:0-good"},
		{"--update-canary 1 --image app:1-good", "update --image app:0-good", "app:0-good"},
		{"--update-canary 1 --update-failure-action rollback --image app:1-stumble", "update --image app:2-good", "app:2-good"},
		{"--image app:1-stumble", "update --label-add resumed=true", "app:1-stumble"},
		{"--image app:1-crash", "update --image app:2-good", "app:2-good"},
		{"--image app:1-crash --restart-condition none", "update --image app:2-good", "app:2-good"},
		{"--update-canary 1 --image app:1-stumble", "update --update-canary 0 --image app:2-good", "app:2-good"},
		{"--update-canary 1 --image app:1-stumble --restart-condition none", "update --update-canary 0 --image app:2-good", "app:2-good"},
		{"--image app:1-crash", "rollback", "app:0-good"},
	}
	sweep(t, "story", stories, func(w *world, s story) {
		w.must("service create -d --name web --replicas 4 --replicas-max-per-node 1 app:0-good")
		time.Sleep(time.Minute)
		w.must("service update -d " + s.update + " web")
		time.Sleep(time.Minute)

		w.must("service " + s.then + " -d web")
		time.Sleep(time.Minute)
		w.wantCount("web", s.want, 3)
	})
}
