package week

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func databaseNamed(name string) string {
	return "services:\n  " + name + ": {image: db:good, volumes: ['data:/data']}\nvolumes: {data: {}}\n"
}

// withStackOnN3 runs a test once shop_db has its data on n3, and the scheduler prefers the other nodes.
func withStackOnN3(t *testing.T, test func(w *world)) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, setting{})
		w.must("node drain n1 n2")
		w.must("service create --name ballast --replicas 4 app:good")
		w.wantOutput("stack deploy -c - shop", databaseNamed("db"), "release 1")
		w.must("node activate n1 n2")
		test(w)
	})
}

func TestRenamedServiceKeepsItsData(t *testing.T) {
	for name, before := range map[string]func(*world){
		"in one deployment": func(*world) {},
		"in two": func(w *world) {
			w.wantOutput("stack deploy -c - shop", "services:\n  web: {image: web:good}\n", "release 2")
		},
		"after service rm": func(w *world) { w.must("service rm shop_db") },
		"after stack rm":   func(w *world) { w.must("stack rm --keep-history shop") },
	} {
		t.Run(name, func(t *testing.T) {
			withStackOnN3(t, func(w *world) {
				before(w)
				w.wantOutput("stack deploy -c - shop", databaseNamed("pg"), "shop_pg")
				w.wantNodes("shop_pg", "n3")
				w.must("stack rollback shop --to 1")
				w.wantNodes("shop_db", "n3")
			})
		})
	}
}

func TestOldNameFindsTheDataThatWasWrittenLast(t *testing.T) {
	withStackOnN3(t, func(w *world) {
		w.wantOutput("stack deploy -c - shop", databaseNamed("pg"), "shop_pg")
		w.must("service home --accept --node n2 --yes shop_pg")
		time.Sleep(2 * time.Minute)
		w.must("stack rollback shop --to 1")
		w.wantNodes("shop_db", "n2")
	})
}

func TestOtherVolumeInheritsNoHome(t *testing.T) {
	withStackOnN3(t, func(w *world) {
		w.must("node drain n2")
		w.wantOutput("stack deploy -c - shop", strings.ReplaceAll(databaseNamed("pg"), "data:", "other:"), "shop_pg")
		w.wantNodes("shop_pg", "n1")
	})
}

// The automatic rollback spares the database while the migration runs, so it must not bring the old name back yet.
func TestAtomicRollbackOfARenameRunsOneDatabase(t *testing.T) {
	const others = `services:
  migrate: {image: one:good, depends_on: [pg], deploy: {mode: replicated-job}}
  worker: {image: one:crash, deploy: {restart_policy: {condition: none}}}
`
	withStackOnN3(t, func(w *world) {
		w.wantOutput("stack deploy -d --atomic -c - shop", strings.Replace(databaseNamed("pg"), "services:\n", others, 1), "release 2")
		time.Sleep(5 * time.Minute)
		w.wantOutput("stack history shop", "", "the rest of the rollback waits")
		w.wantNodes("shop_pg", "n3")
		w.wantNodes("shop_db", "")
		time.Sleep(10 * time.Minute)
		w.wantNodes("shop_pg", "")
		w.wantNodes("shop_db", "n3")
	})
}

func TestRollbackRecreatesAServiceOnItsLastVolume(t *testing.T) {
	deploy := func(file string) func(*world) {
		return func(w *world) { w.wantOutput("stack deploy -c - shop", file, "release 2") }
	}
	move := func(service string) func(*world) {
		return func(w *world) {
			w.must("service update --mount-add type=volume,source=shop_moved,target=/data " + service)
		}
	}
	renamedOnto := func(volume string) string { return strings.ReplaceAll(databaseNamed("pg"), "data:", volume+":") }
	for name, c := range map[string]struct {
		steps []func(*world)
		want  string
	}{
		"moved, and then removed":     {[]func(*world){move("shop_db"), deploy("services:\n  web: {image: web:good}\n")}, "shop_moved"},
		"moved, and then renamed":     {[]func(*world){move("shop_db"), deploy(renamedOnto("moved"))}, "shop_moved"},
		"renamed, and then moved":     {[]func(*world){deploy(databaseNamed("pg")), move("shop_pg")}, "shop_moved"},
		"replaced by another service": {[]func(*world){deploy(renamedOnto("other")), move("shop_pg")}, "shop_data"},
	} {
		t.Run(name, func(t *testing.T) {
			withStackOnN3(t, func(w *world) {
				for _, take := range c.steps {
					take(w)
				}
				w.must("stack rollback shop")
				w.wantOutput("service inspect shop_db", "", `"`+c.want+`"`)
				w.wantNodes("shop_db", "n3")
			})
		})
	}
}
