package week

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// shop returns a file with a database and a web server. db is the rest of the database's section.
func shop(db, web string) string {
	return fmt.Sprintf("services:\n  db: {image: 'db:good', %s}\n  web: {image: '%s'}\n", db, web)
}

// withShop runs a test once two releases have succeeded.
func withShop(t *testing.T, db string, test func(w *world)) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, setting{})
		w.wantOutput("stack deploy -c - shop", shop(db, "web:1-good"), "release 1")
		w.wantOutput("stack deploy -c - shop", shop(db, "web:2-good"), "release 2")
		test(w)
	})
}

func TestRollbackSaysWhatItDoes(t *testing.T) {
	withShop(t, "", func(w *world) {
		w.must("service update --env-add TOKEN=hunter2 shop_db")
		const target, stays = "the stack returns to release 1", "in these fields:\n  service shop_db: spec.task.container.env[TOKEN]"
		for _, c := range [][2]string{{" --dry-run", `"web:2-good" → "web:1-good"`}, {"", "goes back: service shop_web: "}} {
			said := w.must("stack rollback shop" + c[0])
			saysAll := strings.Contains(said, target) && strings.Contains(said, stays) && strings.Contains(said, c[1])
			if !saysAll || strings.Contains(said, "hunter2") {
				t.Errorf("the command says:\n%s", said)
			}
		}
		w.wantOutput("stack deploy --atomic -c - shop", shop("", "web:3-crash"), stays)
		w.wantOutput("stack rollback shop", "", "was already rolled back to release 3 automatically")
		w.wantRunning("shop_web", "web:1-good")
	})
}

func TestRollbackStopsAtAnUpdateOfNoRelease(t *testing.T) {
	for name, flags := range map[string]string{"failed": "--image web:3-crash", "held": "--update-canary 1 --image web:3-good"} {
		t.Run(name, func(t *testing.T) {
			withShop(t, "", func(w *world) {
				w.ctl("service update "+flags+" shop_web", "")
				w.wantOutput("stack rollback shop", "",
					"ctl service rollback shop_web; to deploy the current release again: ctl stack rollback shop --to 2")

				// A release replaces such an update, and its rollback does not bring it back.
				w.ctl("stack deploy --atomic -c - shop", shop("", "web:4-crash"))
				w.wantRunning("shop_web", "web:2-good")
			})
		})
	}
}

func TestMountOfAnEarlierFailedRelease(t *testing.T) {
	const moved, nowhereToRun = "volumes: ['/new:/data']", ", deploy: {placement: {constraints: [" + nowhere + "]}}"
	for db, want := range map[string]string{moved: "/new", moved + nowhereToRun: "/old"} {
		t.Run(want, func(t *testing.T) {
			withShop(t, "volumes: ['/old:/data']", func(w *world) {
				for _, web := range []string{"web:3-crash", "web:4-crash"} {
					w.ctl("stack deploy -d -c - shop", shop(db, web))
					time.Sleep(time.Minute)
				}
				w.wantOutput("stack rollback shop", "", "returns to release 2")
				w.wantOutput("service inspect --format {{.Spec.TaskTemplate.ContainerSpec.Mounts}} shop_db", "", want)
			})
		})
	}
}

func TestRollbackStopsOnlyWhatAFileHasStopped(t *testing.T) {
	for db, want := range map[string]int{"deploy: {replicas: 0}": 0, "deploy: {replicas: 1}": 2} {
		withShop(t, db, func(w *world) {
			w.must("service scale shop_db=0")
			w.ctl("stack deploy --atomic -c - shop", shop("deploy: {replicas: 2}", "web:3-crash"))
			if got := w.inspect("shop_db").replicas; got != want {
				t.Errorf("with %s, the database has %d replicas", db, got)
			}
		})
	}
}

func TestPendingReleaseIsTakenBackWithTheNextOne(t *testing.T) {
	withShop(t, "", func(w *world) {
		w.ctl("stack deploy -d -c - shop", shop("", "web:3-good"))
		w.wantOutput("stack deploy --atomic -c - shop", shop("", "web:4-crash"), "back at release 2")
		w.wantRunning("shop_web", "web:2-good")
	})
}

func TestPendingRollbackIsNotTakenBackWithTheNextRelease(t *testing.T) {
	withShop(t, "", func(w *world) {
		w.must("stack rollback -d shop")
		w.ctl("stack deploy --atomic -c - shop", shop("", "web:4-crash"))
		w.wantRunning("shop_web", "web:1-good")
	})
}

func TestRollbackOfARenameKeepsAUsedMount(t *testing.T) {
	const renamed = "services:\n  pg: {image: 'db:crash', volumes: ['%s:/data']}\n  web: {image: '%s'}\nvolumes: {old: {}, new: {}}\n"
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, setting{})
		w.wantOutput("stack deploy -c - shop", shop("volumes: ['old:/data']", "web:1-good")+"volumes: {old: {}}\n", "release 1")
		w.ctl("stack deploy -c - shop", fmt.Sprintf(renamed, "old", "web:2-crash"))
		w.must("service update -d --mount-add type=volume,target=/data,source=shop_new shop_pg")
		time.Sleep(time.Minute)
		w.wantOutput("stack deploy --atomic -c - shop", fmt.Sprintf(renamed, "new", "web:3-crash"), "back at release 1")
		w.wantOutput("service inspect --format {{.Spec.TaskTemplate.ContainerSpec.Mounts}} shop_db", "", "shop_new")
	})
}
