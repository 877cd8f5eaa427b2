package week

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/testsupport/prereq"
)

// part returns a file with one service, which has a network of its own.
func part(service, image string) string {
	return fmt.Sprintf("services: {%s: {image: %s, networks: [%[1]s]}}\nnetworks: {%[1]s: {}}\n", service, image)
}

// withParts runs a test once two pipelines have deployed their parts of a stack, the second more often than releases are kept.
func withParts(t *testing.T, test func(w *world)) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, setting{})
		w.wantOutput("stack deploy --prune=false -c - shop", part("db", "db:good"), "release 1")
		for i := range 11 {
			w.wantOutput("stack deploy --prune=false -c - shop", part("web", fmt.Sprintf("web:%d-good", i)), "out of 1 tasks")
		}
		test(w)
	})
}

func TestRollbackToAPartOfAStack(t *testing.T) {
	prereq.Long(t)
	for name, c := range map[string]struct{ flag, file string }{
		"the other part fails":     {" --prune=false", part("db", "db:crash")},
		"the other part is pruned": {"", part("web", "web:crash")},
	} {
		for _, atomic := range []string{"", " --atomic"} {
			t.Run(name+atomic, func(t *testing.T) {
				withParts(t, func(w *world) {
					if atomic != "" {
						w.wantOutput("stack deploy -c - shop"+c.flag+atomic, c.file, "the stack is back at release 12")
					} else {
						w.wantOutput("stack deploy -c - shop", c.file, "release 13 has failed")
						w.must("stack rollback shop")
					}
					w.wantRunning("shop_db", "db:good")
					w.wantRunning("shop_web", "web:10-good")
				})
			})
		}
	}
}

func TestAutomaticRollbackRemovesANewPart(t *testing.T) {
	withParts(t, func(w *world) {
		w.wantOutput("stack deploy --prune=false --atomic -c - shop", part("added", "added:crash"), "the stack is back at release 12")
		if got := strings.Fields(w.must("stack services -q shop")); len(got) != 2 {
			w.t.Errorf("the stack has the services %v", got)
		}
	})
}

func TestRollbackOfAPartKeepsAHotfixOfAnother(t *testing.T) {
	withParts(t, func(w *world) {
		w.must("service update --image db:fixed-good shop_db")
		w.must("stack rollback shop")
		w.wantRunning("shop_web", "web:9-good")
		w.wantRunning("shop_db", "db:fixed-good")
	})
}

func TestStrictDeploymentLeavesNoVolumeBehind(t *testing.T) {
	for name, c := range map[string]struct{ file, want string }{
		"a typo in the path": {strings.Replace(databaseNamed("db"), ":/data", ":/dta", 1), "shop_data is no longer mounted at /data"},
		"no volume":          {"services: {db: {image: db:good}}", "shop_data is no longer mounted at /data"},
	} {
		t.Run(name, func(t *testing.T) {
			withStackOnN3(t, func(w *world) {
				if o := w.ctl("stack deploy --strict -c - shop", c.file); o.code == 0 || !strings.Contains(o.output, c.want) {
					w.t.Errorf("exit code %d: %s", o.code, o.output)
				}
				w.wantOutput("stack deploy -c - shop", c.file, c.want)
			})
		})
	}
}

func TestRenameWithoutPruningMakesNoSecondWriter(t *testing.T) {
	for _, wayOut := range []string{
		"service rm shop_db", "service scale shop_db=0", "service update --container-label-add holdfast.share-volumes=true shop_pg",
	} {
		withStackOnN3(t, func(w *world) {
			w.wantCode("stack deploy --prune=false -c - shop", databaseNamed("pg"), 1, "the service shop_db runs the same program on the volume")
			w.wantNodes("shop_pg", "")

			w.must(wayOut)
			time.Sleep(time.Minute)
			w.wantNodes("shop_pg", "n3")
		})
	}
}
