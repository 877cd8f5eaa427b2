package stacks_test

import (
	"fmt"
	"io/fs"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"holdfast/internal/testsupport/prereq"
	"holdfast/internal/testsupport/testinput"
	"holdfast/test/testcluster"
)

// TestLifecycle runs applications through their whole lifecycle on one cluster, from the first
// deployment to the removal, and kills the leader in the middle of each step. ctl must succeed through the
// other managers, and each change must be made exactly once, whatever the moment of the kill.
//
// Except in a soak, a published application has a kill in every sixth step, so that the six of them cover all steps.
func TestLifecycle(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t, 3)
	deadline := time.Now().Add(testcluster.Soak(t))
	for round := 0; round == 0 || time.Now().Before(deadline); round++ {
		for n, app := range applications() {
			passed := t.Run(fmt.Sprint(app.name, " ", round), func(t *testing.T) {
				own := app.name == library().name
				if !own {
					prereq.Long(t)
					testcluster.OnlyIfWide(t)
				}
				l := newLifecycle(newSession(t, c), app)
				steps := l.steps()
				if round > 0 {
					for i := range steps {
						steps[i].kill = randomKill()
					}
				}
				l.runSteps(t, steps, func(i int) bool { return own || testcluster.Soak(t) > 0 || (i+n)%6 == 0 })
			})
			if !passed {
				return // the next application needs an empty cluster
			}
		}
	}
}

// runSteps runs the steps and removes the external objects. killed reports whether the leader is killed in
// step i.
func (l *lifecycle) runSteps(t *testing.T, steps []step, killed func(i int) bool) {
	for i, st := range steps {
		if !t.Run(st.name, func(t *testing.T) { l.runStep(t, st, killed(i)) }) {
			t.FailNow() // each step builds on the one before it
		}
	}
	l.removeExternal(l.app)
	l.nothingLeft()
}

// TestPublishedFilesAreUsed fails unless the applications use every published Compose file.
func TestPublishedFilesAreUsed(t *testing.T) {
	var there, used []string
	err := fs.WalkDir(testinput.Published(t), ".", func(name string, _ fs.DirEntry, err error) error {
		if ext := path.Ext(name); ext == ".yml" || ext == ".yaml" {
			there = append(there, name)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, app := range published() {
		used = append(append(used, app.files...), app.later...)
	}
	slices.Sort(used)
	slices.Sort(there)
	if diff := cmp.Diff(there, used); diff != "" {
		t.Fatalf("the Compose files differ from those that the applications use (-existing +used)\n%s", diff)
	}
}

// These are the ways to kill the leader during a call.
//
// In flight: the followers are paused. The leader has received the call and cannot finish it: a read is not
// answered, and a write may or may not be in the log of the next leader.
//
// Answer lost: the followers get the write, but the client gets no answer.
//
// Midway: ctl calls a follower, which forwards the call to the leader, and nothing is paused.

func writeInFlight() leaderKill { return leaderKill{after: time.Second, entries: 1, pause: true} }

func writeAnswerLost() leaderKill {
	return leaderKill{after: time.Second, entries: 1, pause: true, answerLost: true}
}

func writeMidway() leaderKill  { return leaderKill{after: time.Second, entries: 1, viaFollower: true} }
func readInFlight() leaderKill { return leaderKill{after: 300 * time.Millisecond, pause: true} }
func readMidway() leaderKill   { return leaderKill{after: 50 * time.Millisecond, viaFollower: true} }

// randomKill returns a random way and moment to kill the leader, for the later rounds of a soak.
func randomKill() leaderKill {
	pause := rand.N(2) == 0
	return leaderKill{
		after: rand.N(300 * time.Millisecond), pause: pause, answerLost: pause && rand.N(2) == 0, viaFollower: rand.N(2) == 0,
	}
}

// step is one call of ctl in the lifecycle of a stack.
type step struct {
	name string // also the message of the release, if the step creates one
	kill leaderKill
	code int                       // ctl's exit code
	call func(*lifecycle) []string // returns the arguments of ctl
	// check checks the result, once the killed leader is running again.
	check func(*lifecycle, stepResult)
}

// stepResult is the result of a step.
type stepResult struct {
	before, after map[string]object
	out           string
	changes       map[string]string // "created", "updated" or "removed", by the ID of the stack's object
	message       string
}

// steps returns the steps of a stack's lifecycle.
func (l *lifecycle) steps() []step {
	all := []step{{"deploy", writeInFlight(), 0, (*lifecycle).deployFiles, (*lifecycle).checkFirstRelease}}
	for i, file := range l.app.later {
		one := step{"deploy with " + file, writeMidway(), 0, l.deployWith(file), (*lifecycle).checkRelease}
		if i%2 == 1 {
			one.kill = writeInFlight()
		}
		all = append(all, one)
	}
	return append(
		all,
		step{"compare changed files", readMidway(), 1, (*lifecycle).diffFiles, (*lifecycle).checkPrediction},
		step{"deploy changed files", writeMidway(), 0, (*lifecycle).deployFiles, (*lifecycle).checkChange},
		step{"compare releases", readInFlight(), 1, (*lifecycle).diffReleases, (*lifecycle).checkReleaseDiff},
		step{"roll back", writeAnswerLost(), 0, (*lifecycle).rollback, (*lifecycle).checkRollback},
		step{"list releases", readInFlight(), 0, (*lifecycle).listReleases, (*lifecycle).checkHistory},
		step{"print a release", readMidway(), 0, (*lifecycle).printRelease, (*lifecycle).checkPrintedRelease},
		step{"list stacks", readInFlight(), 0, (*lifecycle).listStacks, (*lifecycle).checkStackList},
		step{"change by hand", writeMidway(), 0, (*lifecycle).scale, (*lifecycle).checkScale},
		step{"find the drift", readInFlight(), 1, (*lifecycle).diffLive, (*lifecycle).checkDrift},
		step{"put it right", writeInFlight(), 0, (*lifecycle).deployFiles, (*lifecycle).checkRepair},
		step{"deploy less, and keep the rest", writeAnswerLost(), 0, (*lifecycle).deployLess, (*lifecycle).checkRestKept},
		step{"remove, and keep the history", writeMidway(), 0, (*lifecycle).removeOnly, (*lifecycle).checkUninstall},
		step{"bring it back", writeAnswerLost(), 0, (*lifecycle).restoreFirst, (*lifecycle).checkRollback},
		step{"deploy less, and prune", writeInFlight(), 0, (*lifecycle).prune, (*lifecycle).checkPrune},
		step{"remove", writeAnswerLost(), 0, (*lifecycle).remove, (*lifecycle).checkRemoval},
	)
}

// runStep runs a step and checks what holds for every step: all managers have the same objects, ctl reported
// exactly the changes that were made, and nothing outside the stack changed.
func (l *lifecycle) runStep(t *testing.T, st step, killed bool) {
	defer func(whole testing.TB) { l.t = whole }(l.t)
	l.t = t
	d := stepResult{before: l.objects(), message: st.name}
	args := append(st.call(l), "--message", st.name)
	call := func() { d.out = l.run(st.code, args...).Out }
	if killed {
		if st.kill.pause {
			args = append(args, l.expecting(args[1])...)
		}
		t.Log("killing the leader", st.kill)
		l.killLeaderDuring(st.kill, call).Start()
	} else {
		call()
	}
	l.cluster.CheckSame()
	d.after = l.objects()
	d.changes = changes(inStack(appStack, d.before), inStack(appStack, d.after))
	st.check(l, d)
	l.wantSame("the step", inStack("", d.before), inStack("", d.after))
	l.wantReleases()
}

// expecting returns the --expect-revision flag for the deployed release. Without it, ctl would first ask for
// that release, and get no answer while the followers are paused.
func (l *lifecycle) expecting(verb string) []string {
	if verb != "deploy" && verb != "rollback" {
		return nil
	}
	deployed := uint64(0)
	for _, r := range l.releases {
		if r.Status == "pending" {
			deployed = r.Number
		}
	}
	return []string{"--expect-revision", fmt.Sprint(deployed)}
}

// changes returns what happened to each object, by ID: "created", "updated" or "removed".
func changes(before, after map[string]object) map[string]string {
	did, was := map[string]string{}, map[string]object{}
	for _, o := range before {
		was[o.ID] = o
		did[o.ID] = "removed"
	}
	for _, o := range after {
		switch old, ok := was[o.ID]; {
		case !ok:
			did[o.ID] = "created"
		case old == o:
			delete(did, o.ID)
		default:
			did[o.ID] = "updated"
		}
	}
	return did
}

// reportedChanges parses the changes that ctl printed, in the form that changes returns.
func reportedChanges(out string) map[string]string {
	did := map[string]string{}
	for line := range strings.Lines(out) {
		if f := strings.Fields(line); len(f) == 4 { // kind, name, action, ID
			did[f[3]] = f[2]
		}
	}
	return did
}
