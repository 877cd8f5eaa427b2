package week

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"testing"
	"time"

	"holdfast/client"
	"holdfast/internal/wire/descriptors"
	"holdfast/internal/wire/fielddiff"
)

// story is the life of a stack that a seed draws. No draw depends on what the product does, so two stories with the same seed take the
// same steps.
type story struct {
	*world
	random  *rand.Rand
	client  *client.Client
	differ  fielddiff.Differ
	edits   []edit
	outside []string // pairs of a placeholder and the ID of an object outside the stack
	stack   stackFile

	forcedDoor      door // of all edits by hand, or "" if each one draws its door
	checksDryRuns   bool
	stepsToUpgrade  int // 0 if no upgrade is ahead
	earlierFailures []failedRelease
	gates           []gate
	exercised       map[int]bool // the laws whose precondition has held
	violations      []string
}

// door is how an operator changes a service by hand.
type door string

const (
	throughCtl    door = "ctl"
	throughDocker door = "Docker's API"
)

// quiet is long enough for an update of the small services of a story, and for a change through Docker's API to become a release.
const quiet = 30 * time.Second

func newStory(t *testing.T, seed uint64) *story {
	s := &story{
		world: newWorld(t, setting{}), random: rand.New(rand.NewPCG(seed, 1)), edits: allEdits(), exercised: map[int]bool{},
	}
	files, err := descriptors.New()
	s.check(err)
	s.differ = fielddiff.New(files)
	s.client, err = client.New(client.Options{Endpoints: []string{"unix:///manager"}, Dial: s.Manager.Dial})
	s.check(err)
	t.Cleanup(func() { s.check(s.client.Close()) })
	for _, kind := range []string{"secret", "config", "network"} {
		var created struct{ ID string }
		spec := map[string]any{"Name": "extra", "Data": []byte("extra")}
		if kind == "network" {
			spec = map[string]any{"Name": "extra", "Driver": "overlay"}
		}
		s.check(s.Docker(http.MethodPost, "/"+kind+"s/create", spec, &created))
		s.outside = append(s.outside, "$"+kind, created.ID)
	}
	s.chooseCopies()
	return s
}

func pick[T any](s *story, choices ...T) T { return choices[s.random.IntN(len(choices))] }

func (s *story) oneIn(n int) bool { return s.random.IntN(n) == 0 }

func (s *story) say(format string, args ...any) { s.Locked(func() { s.note(format, args...) }) }

func (s *story) told() (text string) {
	s.Locked(func() { text = strings.Join(s.transcript, "\n") })
	return text
}

// check ends a story that cannot go on.
func (s *story) check(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatalf("the story cannot go on: %v\n%s", err, s.told())
	}
}

// violate records that a law is broken, unless details is empty.
func (s *story) violate(law int, what, details string) {
	if details != "" {
		s.violations = append(s.violations, fmt.Sprintf("law %d is broken: %s:\n%s", law, what, details))
	}
}

// tell runs a command of ctl, and adds it to the transcript.
func (s *story) tell(line, stdin string) outcome {
	s.say("ctl %s", line)
	if stdin != "" {
		s.say("    KEY is %s, and the file is %s", s.file.key, stdin)
	}
	return s.heard(s.ctl(line, stdin))
}

func (s *story) heard(o outcome) outcome {
	for line := range strings.Lines(o.output) {
		s.say("    %s", strings.TrimSpace(line))
	}
	s.say("    exit code %d", o.code)
	return o
}

// succeed runs a command that the rest of the story depends on.
func (s *story) succeed(line, stdin string) outcome {
	o := s.tell(line, stdin)
	if o.code != 0 {
		s.check(fmt.Errorf("ctl %s has the exit code %d", line, o.code))
	}
	return o
}

func (s *story) editByHand(way door, key string, e edit, value int) outcome {
	name, flags := "shop_"+key, s.fill(e.flags, key, value)
	if way == throughCtl {
		return s.tell("service update -d "+flags+" "+name, "")
	}
	s.say("docker service update %s %s", flags, name)
	return s.heard(s.updateWithDocker(name, "", func(spec map[string]any) { s.check(merge(spec, s.fill(e.docker, key, value))) }))
}

// mustEdit makes an edit that the rest of the story depends on.
func (s *story) mustEdit(way door, key string, e edit, value int) {
	if o := s.editByHand(way, key, e, value); o.code != 0 {
		s.check(fmt.Errorf("the edit of %s fails", key))
	}
}

// drawDelay returns no delay, one just below or above the five seconds after which a change through Docker's API becomes a release, or
// minutes.
func (s *story) drawDelay() time.Duration {
	return pick(s, 0, 0, 4700*time.Millisecond, 5300*time.Millisecond, quiet, 2*time.Minute)
}

// step comes before each step of a story, and upgrades the cluster when that is due.
func (s *story) step() {
	if s.stepsToUpgrade--; s.stepsToUpgrade == 0 {
		s.say("the cluster is upgraded")
		s.Manager.DropVerdicts()
		s.Manager.DropUndoRecords()
	}
}
