package orchestrator_test

import (
	"testing"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/internal/manager/rules"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/manager/state/store"
)

func canaries(n uint64) func(*api.ServiceSpec) {
	return func(s *api.ServiceSpec) { s.Update.Canary = n }
}

func promoted(u *api.UpdateStatus) *api.UpdateStatus {
	u.State, u.Canary = api.UpdateStatus_UPDATING, &api.CanaryStatus{Promoted: true}
	return u
}

// wantHeld checks that the update waits for its promotion.
func (w *world) wantHeld(when, images string) {
	w.t.Helper()
	w.wantImages(when, images, api.UpdateStatus_PAUSED)
	if status := w.web().UpdateStatus; !progress.AwaitsPromotion(status) {
		w.t.Fatalf("%s, the status is %v", when, status)
	}
}

func TestCanaryIsHeldUntilItIsPromoted(t *testing.T) {
	inWorld(t, canaries(1), func(w *world) {
		w.deployWeb(image("app:2"), func(s *api.ServiceSpec) {
			s.Update.Parallelism, s.Update.ProgressDeadline = 0, types.DurationProto(time.Minute)
		})
		revision := w.store.Root().Revision()
		w.pass(time.Hour)
		if w.store.Root().Revision() != revision {
			t.Error("a held update keeps writing")
		}
		w.crash("web", 2)
		w.deployWeb(plain)
		w.deployWeb(replicas(4))
		w.wantHeld("after a crash, the same spec and scaling", "app:2 app:1 app:1 app:1")
		w.deployWeb(canaries(2))
		w.wantHeld("with one more canary", "app:2 app:2 app:1 app:1")
		w.editStatus(promoted)
		w.pass(time.Minute)
		w.wantImages("after the promotion", "app:2 app:2 app:2 app:2", api.UpdateStatus_COMPLETED)
	})
}

func TestScalingPromotesNoCanary(t *testing.T) {
	inWorld(t, canaries(1), func(w *world) {
		w.deployWeb(image("app:2"))
		for _, n := range []uint64{1, 3, 0, 3} {
			w.deployWeb(replicas(n))
		}
		w.wantHeld("after scaling down and up", "app:2 app:1 app:1")
	})
}

// overtakeWeb updates web to app:2, and then to app:3 before the first update has completed.
func (w *world) overtakeWeb() {
	w.t.Helper()
	w.deployWeb(image("app:2"))
	w.editStatus(promoted)
	w.pass(time.Second)
	w.wantImages("after the promotion", "app:2 app:2 app:2", api.UpdateStatus_UPDATING)
	w.deployWeb(image("app:3"))
}

func TestScalingBringsNoReplacedSpecBack(t *testing.T) {
	for name, scalings := range map[string][]uint64{"up": {4}, "to zero and back": {0, 4}} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, canaries(1), func(w *world) {
				w.overtakeWeb()
				for _, n := range scalings {
					w.deployWeb(replicas(n))
				}
				w.wantHeld("after scaling", "app:3 app:2 app:2 app:2")
			})
		})
	}
}

func TestAbortingCanariesOfAnOvertakingUpdate(t *testing.T) {
	for name, abort := range map[string]func(*world){
		"rollback":           (*world).rollBackWeb,
		"the spec that runs": func(w *world) { w.deployWeb(image("app:2")) },
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, canaries(1), func(w *world) {
				w.overtakeWeb()
				abort(w)
				w.want("after the abort", "web", "1@a:app:2 2@a:app:2 3@a:app:2")
				if status := w.web().UpdateStatus; status.CompletedAt == nil {
					t.Errorf("the status is %v", status)
				}
			})
		})
	}
}

// That spec runs nowhere any more, so it needs canaries like any other.
func TestSpecFromBeforeAnOvertakenUpdateAbortsNothing(t *testing.T) {
	inWorld(t, canaries(1), func(w *world) {
		w.overtakeWeb()
		w.deployWeb(image("app:1"))
		w.wantHeld("with the first spec again", "app:1 app:2 app:2")

		w.editStatus(promoted)
		w.pass(time.Minute)
		w.wantImages("after the promotion", "app:1 app:1 app:1", api.UpdateStatus_COMPLETED)
	})
}

// An overtaken version gets no verdict, and an automatic rollback returns to a stable one.
func TestAutomaticRollbackSkipsAnOvertakenVersion(t *testing.T) {
	inWorld(t, canaries(1), func(w *world) {
		w.deployWeb(func(s *api.ServiceSpec) { s.Update.FailureAction = api.UpdateConfig_ROLLBACK })
		w.overtakeWeb()
		w.crash("web", 1)
		w.pass(time.Hour)
		w.wantImages("after the canary has crashed", "app:1 app:1 app:1", api.UpdateStatus_ROLLBACK_COMPLETED)
	})
}

// The canary is the only task, and stays up for as long as its successor finds no node.
func TestAddedSlotsGetNoUnpromotedSpec(t *testing.T) {
	inWorld(t, canaries(1), func(w *world) {
		w.deployWeb(replicas(1))
		w.deployWeb(image("app:2"))
		w.deployWeb(image("app:3"), func(s *api.ServiceSpec) {
			s.Update.Order = api.UpdateConfig_START_FIRST
			s.Task.Placement = &api.Placement{Constraints: []string{"node.labels.none==true"}}
		})
		w.deployWeb(replicas(2))
		w.want("after scaling", "web", "1@a:app:2 2@a:app:1")
	})
}

// A scaling and a new spec can reach the reconciler together, while the service still has the record of a held update.
func TestCanariesNeedTasksToReplace(t *testing.T) {
	t.Run("a service with tasks is held", func(t *testing.T) {
		inWorld(t, canaries(1), func(w *world) {
			w.deployWeb(image("app:2"))
			w.deployWeb(replicas(4), image("app:3"))
			w.wantHeld("after the second update", "app:3 app:1 app:1 app:1")
		})
	})
	t.Run("a service without tasks gets the new spec at once", func(t *testing.T) {
		inWorld(t, canaries(1), func(w *world) {
			w.deployWeb(image("app:2"))
			w.deployWeb(replicas(0))
			w.deployWeb(replicas(2), image("app:3"))
			w.want("after the second update", "web", "1@a:app:3 2@a:app:3")
			if s := w.web(); s.UpdateStatus != nil || s.RolledOut != nil {
				t.Errorf("the status is %v, and the earlier spec is %v", s.UpdateStatus, s.RolledOut)
			}
		})
	})
}

func TestAbortingCanaries(t *testing.T) {
	for name, abort := range map[string]func(*world){
		"rollback":            (*world).rollBackWeb,
		"the old spec":        func(w *world) { w.deployWeb(image("app:1")) },
		"after a second spec": func(w *world) { w.deployWeb(image("app:3")); w.wantHeld("then", "app:3 app:1 app:1"); w.rollBackWeb() },
		"after a rotation": func(w *world) {
			id, use := w.withSecret("key")
			w.deployWeb(use)
			w.update(func(tx *store.Tx) error {
				_, err := rules.RotateSecret(tx, id, []byte("2"))
				return err
			})
			w.pass(time.Minute)
			w.wantHeld("then", "app:2 app:1 app:1")
			w.rollBackWeb()
		},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, canaries(1), func(w *world) {
				w.deployWeb(image("app:2"))
				abort(w)
				w.want("after the abort", "web", "1@a:app:1 2@a:app:1 3@a:app:1")
				if status := w.web().UpdateStatus; status.CompletedAt == nil {
					t.Errorf("the status is %v", status)
				}
			})
		})
	}
}

func TestCanaryFailsForAsLongAsItIsHeld(t *testing.T) {
	for action, want := range map[api.UpdateConfig_FailureAction]struct {
		images string
		state  api.UpdateStatus_UpdateState
	}{
		api.UpdateConfig_PAUSE:    {"app:2 app:1 app:1", api.UpdateStatus_PAUSED},
		api.UpdateConfig_CONTINUE: {"app:2 app:1 app:1", api.UpdateStatus_PAUSED},
		api.UpdateConfig_ROLLBACK: {"app:1 app:1 app:1", api.UpdateStatus_ROLLBACK_COMPLETED},
	} {
		t.Run(action.String(), func(t *testing.T) {
			inWorld(t, canaries(1), func(w *world) {
				w.deployWeb(image("app:2"), func(s *api.ServiceSpec) {
					s.Update.FailureAction, s.Update.MaxFailureRatio, s.Update.PromoteAfter = action, 0.5, types.DurationProto(time.Hour)
				})
				w.pass(50 * time.Minute)
				w.crash("web", 1)
				w.pass(time.Hour)
				w.wantImages("after the canary has crashed", want.images, want.state)
				if status := w.web().UpdateStatus; progress.HasFailed(status) != (action == api.UpdateConfig_PAUSE) {
					t.Errorf("the status is %v", status)
				}
			})
		})
	}
}

func TestCanaryIsPromotedAfterSomeTime(t *testing.T) {
	inWorld(t, canaries(1), func(w *world) {
		w.deployWeb(image("app:2"), func(s *api.ServiceSpec) { s.Update.PromoteAfter = types.DurationProto(10 * time.Minute) })
		w.pass(9 * time.Minute)
		w.wantHeld("before the time", "app:2 app:1 app:1")
		w.pass(time.Minute)
		w.wantImages("after it", "app:2 app:2 app:2", api.UpdateStatus_COMPLETED)
	})
}
