package week

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/api"
)

// These tests cover what the model does not check: the words that the user gets, and cases that no seed draws.

// after runs a check once a script has been played.
func after(t *testing.T, s setting, text string, check func(w *world)) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, s)
		w.begin()
		for _, one := range script(text) {
			w.take(one)
		}
		check(w)
	})
}

// wantOutput runs a command, and checks that it prints some words.
func (w *world) wantOutput(line, stdin, words string) {
	w.t.Helper()
	if o := w.ctl(line, stdin); !strings.Contains(o.output, words) {
		w.t.Errorf("ctl %s does not say %q:\n%s", line, words, o.output)
	}
}

func (w *world) wantImage(service, want string) {
	w.t.Helper()
	if got := w.inspect(service).image; got != want {
		w.t.Errorf("%s has %s, want %s", service, got, want)
	}
}

func TestRollbackWaitsTenMinutesForAJob(t *testing.T) {
	after(t, setting{kind: stack, failureAction: "pause"}, "", func(w *world) {
		before := w.file
		w.file.worker, w.file.migrate, w.file.db = w.build("worker", crashes), w.build("migrate", good), w.build("db", good)
		w.ctl("stack deploy -d --atomic -c - shop", w.compose())
		time.Sleep(9 * time.Minute)
		w.wantOutput("stack history shop", "", "the rest of the rollback waits")
		w.wantImage("shop_worker", before.worker)
		w.wantImage("shop_db", w.file.db)
		w.wantImage(migration, w.file.migrate)

		time.Sleep(2 * time.Minute)
		w.wantOutput("stack history shop", "", "these jobs had not ended after 10m0s: "+migration)
		w.wantImage("shop_db", before.db)
		w.wantImage(migration, before.migrate)
		w.wantOutput("service runs "+migration, "", "was stopped")
	})
}

func TestWhyNamesAnEarlierSecret(t *testing.T) {
	after(t, setting{kind: replicated, failureAction: "pause"}, "rotate rollback", func(w *world) {
		w.wantOutput("service why web", "", "it uses an earlier version of the secret key")
	})
}

func TestHistoryNamesDroppedCanaries(t *testing.T) {
	after(t, setting{kind: stack, failureAction: "pause", canary: 1}, "deploy deploy rollback", func(w *world) {
		for _, line := range []string{"stack history shop", "service history shop_web"} {
			w.wantOutput(line, "", "never promoted")
			w.wantOutput(line, "", "aborted")
		}
	})
}

func TestUnmetConstraintsCauseAWarning(t *testing.T) {
	const warning = "no node meets the constraints " + nowhere
	after(t, setting{kind: stack, failureAction: "pause"}, "", func(w *world) {
		w.wantOutput("service update -d --constraint-add "+nowhere+" shop_db", "", warning)
		w.wantOutput("service create -d --constraint "+nowhere+" app:"+good, "", warning)
		w.file.web = w.build("web", impossible)
		w.wantOutput("stack deploy -d -c - shop", w.compose(), warning)
	})
}

func TestLabelSuspendsASchedule(t *testing.T) {
	after(t, setting{kind: scheduled}, "", func(w *world) {
		for _, c := range []struct {
			label string
			runs  bool
		}{{`, holdfast.schedule.suspended: "true"`, false}, {"", true}} {
			w.ctl("stack deploy -d -c - "+reports, strings.Replace(scheduleFile(1), `* *"`, `* *"`+c.label, 1))
			var before int
			w.Locked(func() { before = len(w.containers) })
			time.Sleep(2 * time.Minute)
			w.Locked(func() {
				if ran := len(w.containers) > before; ran != c.runs {
					w.t.Errorf("with the label %q, the job has run: %v", c.label, ran)
				}
			})
		}
	})
}

func TestRollbackToAnUnfinishedMigrationRunsIt(t *testing.T) {
	after(t, setting{kind: stack, failureAction: "pause"}, "deploy:migrate:-d wait:3s rollback", func(w *world) {
		w.wantOutput("stack rollback shop", "", "release 2 was already aborted")
		w.wantOutput("stack rollback shop --to 2", "", "release 4")
		w.Locked(func() {
			hasCompleted := func(c *container) bool { return c.Image == w.file.migrate && c.State == api.TaskState_COMPLETE }
			if !slices.ContainsFunc(w.containers, hasCompleted) {
				w.t.Error("the migration has never completed")
			}
		})
	})
}

func TestRollbackOfItsMigrationFailsARelease(t *testing.T) {
	after(t, setting{kind: stack, failureAction: "pause"}, "", func(w *world) {
		w.file.migrate = w.build("migrate", works)
		w.ctl("stack deploy -d -c - shop", w.compose())
		time.Sleep(5 * time.Second)
		w.ctl("service rollback "+migration, "")
		time.Sleep(time.Minute)
		w.wantOutput("stack history shop", "", "service "+migration+": it was rolled back")
	})
}

// A rotation before a release is no part of that release.
func TestRollbackOfAReleaseKeepsAnEarlierRotation(t *testing.T) {
	for name, lines := range map[string][]string{
		"automatic": {"stack deploy --atomic -c - shop"},
		"twice":     {"stack deploy -c - shop", "stack rollback shop", "stack rollback shop"},
	} {
		t.Run(name, func(t *testing.T) {
			after(t, setting{kind: stack, failureAction: "pause"}, "", func(w *world) {
				w.ctl("secret rotate shop_key -", "second")
				before := w.inspect("shop_web")
				w.file.web = w.build("web", crashes)
				for _, line := range lines {
					w.ctl(line, strings.Replace(w.compose(), "environment: KEY", "environment: NEW_KEY", 1))
				}
				if now := w.inspect("shop_web"); now != before {
					w.t.Errorf("got %v, want %v", now, before)
				}
			})
		})
	}
}

func TestVersionDoesNotFailWithAnotherService(t *testing.T) {
	after(t, setting{kind: stack, failureAction: "pause"}, "", func(w *world) {
		w.file.worker = w.build("worker", needsDB)
		w.ctl("stack deploy -c - shop", w.compose())
		w.file.db = w.build("db", crashes)
		w.ctl("stack deploy -c - shop", w.compose())
		time.Sleep(time.Minute)
		w.wantOutput("service history shop_worker", "", "keep exiting")
		w.ctl("service update --image worker:other-"+good+" shop_worker", "")
		if history := w.ctl("service history shop_worker", "").output; strings.Contains(history, "failed") {
			w.t.Errorf("the failure of the database is recorded for the worker:\n%s", history)
		}
	})
}

func TestAllViewsShowACrashLoop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, setting{})
		w.must("service create -d --name web --restart-delay 1s app:" + crashLate)
		time.Sleep(150 * time.Second) // its fourth task runs
		w.wantOutput("service why web", "", "1 of 1 tasks are running")
		for _, view := range []string{"service why web", "service ls", "service history web"} {
			w.wantOutput(view, "", "exiting")
		}
	})
}

func TestUpdateSaysWhatItWaitsFor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, setting{})
		w.must("service create --name web --replicas 3 --update-order start-first app:good")
		said := w.ctl("service update --image app:2-good --constraint-add node.labels.a==b web", "").output
		const reason, count = "web: web.1 is pending: no suitable node", "web: 0 of 3 tasks updated, 3 running the previous version"
		if strings.Count(said, reason) != 1 || !strings.Contains(said, count) || strings.Contains(said, "0 out of 3") {
			t.Errorf("the command says:\n%s", said)
		}
	})
}

// The canary crashes while the managers are away, and its engine reports that only after the task was taken away.
func TestStopHidesNoCrashOfACanary(t *testing.T) {
	for away, back := range map[string]string{"scale -d web=0": "scale -d web=3", "stop -d web": "start -d web"} {
		t.Run(away, func(t *testing.T) {
			timer := setting{kind: replicated, failureAction: "pause", canary: 1, promoteAfter: 20 * time.Second, startFirst: true}
			after(t, timer, "", func(w *world) {
				w.must("service update -d --image web:2-" + stumbles + " web")
				time.Sleep(300 * time.Millisecond)
				w.Manager.Stop()
				time.Sleep(90 * time.Second)
				w.Manager.Start()
				w.must("service " + away)
				time.Sleep(7 * time.Second)
				w.must("service " + back)
				time.Sleep(2 * time.Minute)
				w.wantOutput("service inspect web", "", "a canary has failed")
			})
		})
	}
}

// The docker CLI reports a paused update as the error of a scaling.
func TestScalingEndsAPauseOnlyIfNoOldTaskIsLeft(t *testing.T) {
	for text, staysPaused := range map[string]bool{
		"scale:1 deploy:stumble wait:20s": false,
		"scale:1 deploy:crash wait:2m30s": true,
		"deploy:stumble wait:20s":         true,
	} {
		t.Run(text, func(t *testing.T) {
			after(t, setting{kind: replicated, failureAction: "pause"}, text, func(w *world) {
				w.wantOutput("service inspect web", "", "update paused")
				w.must("service scale -d web=0")
				if output := w.must("service inspect web"); strings.Contains(output, `"updateStatus"`) != staysPaused {
					w.t.Error(output)
				}
			})
		})
	}
}
