package week

import (
	"strings"
	"testing"
	"time"

	"holdfast/internal/testsupport/prereq"
)

// rotateAndDeploy rotates the secret, and then deploys a file that has the new content and no other change.
func (w *world) rotateAndDeploy() {
	w.ctl("secret rotate shop_key -", "second")
	w.ctl("stack deploy -c - shop", strings.Replace(w.compose(), "environment: KEY", "environment: NEW_KEY", 1))
}

func TestRollbackSkipsAReleaseThatOnlyRecordsARotation(t *testing.T) {
	after(t, setting{kind: stack, failureAction: "pause"}, "", func(w *world) {
		first := w.file.web
		w.file.web = w.build("web", good)
		w.ctl("stack deploy -c - shop", w.compose())
		w.rotateAndDeploy()
		want := w.inspect("shop_web")
		want.image = first
		w.must("stack rollback shop")
		if got := w.inspect("shop_web"); got != want {
			w.t.Errorf("got %v, want %v", got, want)
		}
	})
}

func TestRollbackFailsIfItTakesNothingBack(t *testing.T) {
	after(t, setting{kind: stack, failureAction: "pause"}, "", func(w *world) {
		before := w.inspect("shop_web")
		w.rotateAndDeploy()
		w.wantOutput("stack rollback shop --dry-run", "", "ctl stack rollback shop --to 1")
		w.wantOutput("stack rollback shop", "", "ctl stack rollback shop --to 1")
		w.must("stack rollback shop --to 1")
		if got := w.inspect("shop_web"); got != before {
			w.t.Errorf("got %v, want %v", got, before)
		}
	})
}

func TestAbortEndsTheCanariesOfARotation(t *testing.T) {
	for name, prepare := range map[string]func(*world){
		"alone": func(*world) {},
		"after a promoted rotation": func(w *world) {
			w.ctl("secret rotate shop_key -", "between")
			w.must("service promote shop_web")
		},
		"with a change of another service": func(w *world) { w.file.worker = w.build("worker", good) },
	} {
		t.Run(name, func(t *testing.T) {
			after(t, setting{kind: stack, failureAction: "pause", canary: 1}, "", func(w *world) {
				prepare(w)
				want := w.inspect("shop_web")
				w.rotateAndDeploy()
				w.must("stack rollback shop")
				if got := w.inspect("shop_web"); got != want {
					w.t.Errorf("got %v, want %v", got, want)
				}
				w.wantOutput("stack history shop", "", "aborted")
			})
		})
	}
}

func TestRollbackDoesNotGoPastAReleaseThatWasUndoneByHand(t *testing.T) {
	after(t, setting{kind: stack, failureAction: "pause"}, "", func(w *world) {
		var previous string
		for range 2 {
			previous, w.file.web = w.file.web, w.build("web", good)
			w.ctl("stack deploy -c - shop", w.compose())
		}
		w.must("service rollback shop_web")
		w.must("stack rollback shop")
		w.wantImage("shop_web", previous)
	})
}

// withVolume returns the stack's file with a volume for the database, or with none.
func (w *world) withVolume(name string) string {
	if name == "" {
		return w.compose()
	}
	withData := strings.NewReplacer("db: {", "db: {volumes: ['"+name+":/data'], ", `holdfast.sticky: "false"`, "")
	return withData.Replace(w.compose()) + "volumes: {" + name + ": {}}\n"
}

func TestRollbackChangesOnlyTheVolumesOfItsRelease(t *testing.T) {
	prereq.Long(t)
	for name, c := range map[string]struct{ first, before, release, after, want string }{
		"moved before the release": {first: "old", before: "moved", release: "moved", want: "moved"},
		"added before the release": {before: "moved", release: "moved", want: "moved"},
		"moved after the release":  {first: "old", release: "old", after: "moved", want: "moved"},
		"changed by the release":   {first: "old", release: "new", want: "old"},
		"moved, and then changed":  {first: "old", before: "moved", release: "new", want: "moved"},
		"moved, and then removed":  {first: "old", before: "moved", want: "moved"},
	} {
		for _, flag := range []string{"", " --atomic"} {
			t.Run(name+flag, func(t *testing.T) {
				after(t, setting{kind: stack, failureAction: "pause"}, "", func(w *world) {
					move := func(to string) {
						if to != "" {
							w.must("service update -d --mount-add type=volume,source=shop_" + to + ",target=/data shop_db")
						}
					}
					w.ctl("stack deploy -c - shop", w.withVolume(c.first))
					move(c.before)
					worker := w.file.worker
					w.file.worker = w.build("worker", crashes)
					w.ctl("stack deploy --yes -d -c - shop"+flag, w.withVolume(c.release))
					move(c.after)
					time.Sleep(5 * time.Minute)
					if flag == "" {
						w.must("stack rollback --yes shop")
					}
					w.wantImage("shop_worker", worker)
					w.wantOutput("service inspect shop_db", "", `"shop_`+c.want+`"`)
					if c.first != "" && c.want != c.first {
						w.wantCode("stack rollback shop --to 2", "", 2, "service shop_db: the volume at /data changes from shop_moved to shop_old")
						w.ctl("stack rollback shop --to 2 --yes", "")
						w.wantOutput("service inspect shop_db", "", `"shop_old"`)
					}
				})
			})
		}
	}
}

// scaleWithDocker scales a service as docker does, and waits until that has become a release.
func (w *world) scaleWithDocker(name string, replicas int) {
	w.t.Helper()
	if o := w.updateWithDocker(name, "", withReplicas(replicas)); o.code != 0 {
		w.t.Fatal(o.output)
	}
	time.Sleep(30 * time.Second)
}

func TestRollbackDoesNotReturnToAStop(t *testing.T) {
	for name, c := range map[string]struct {
		scalings  []int
		firstBack bool // the first image returns
	}{
		"stopped":             {[]int{0}, false},
		"stopped and started": {[]int{0, 1}, true},
		"started with more":   {[]int{0, 2}, false},
	} {
		t.Run(name, func(t *testing.T) {
			after(t, setting{kind: stack, failureAction: "pause"}, "", func(w *world) {
				want := w.file.web
				if w.take(step{what: "deploy"}); !c.firstBack {
					want = w.file.web
				}
				for _, n := range c.scalings {
					w.scaleWithDocker("shop_db", n)
				}
				w.must("stack rollback shop")
				w.wantImage("shop_web", want)
				if got := w.inspect("shop_db").replicas; got != 1 {
					w.t.Errorf("the database has %d replicas", got)
				}
			})
		})
	}
}

func TestRollbackWarnsThatTheNameHasTheNewerContent(t *testing.T) {
	after(t, setting{kind: replicated, failureAction: "pause"}, "rotate", func(w *world) {
		w.wantOutput("service rollback web", "", "warning: service web: it uses an earlier version of the secret key, which is now called key-")
	})
}

func TestDockersChangeDoesNotCancelAnAtomicRelease(t *testing.T) {
	for name, c := range map[string]struct {
		edit func(spec map[string]any)
		want string
	}{
		"scaling": {func(spec map[string]any) { object(spec, "Mode", "Replicated")["Replicas"] = 2 }, "the stack is back at release 1"},
		"a label": {func(spec map[string]any) { object(spec, "Labels")["team"] = "a" }, "was replaced by release 3"},
	} {
		t.Run(name, func(t *testing.T) {
			after(t, setting{kind: stack, failureAction: "pause"}, "", func(w *world) {
				first := w.file.web
				w.file.web, w.file.migrate = w.build("web", crashes), w.build("migrate", works)
				time.AfterFunc(3*time.Second, func() { w.updateWithDocker("shop_worker", "", c.edit) })
				w.wantOutput("stack deploy --atomic -c - shop", w.compose(), c.want)
				time.Sleep(2 * time.Minute)
				w.wantRunning("shop_web", first)
			})
		})
	}
}
