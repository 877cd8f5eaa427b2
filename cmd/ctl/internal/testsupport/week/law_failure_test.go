package week

import (
	"errors"
	"strings"
	"time"
)

// flaw is why a release does not succeed.
type flaw int

const (
	crashingImage flaw = iota
	failingMigration
	heldCanary // the operator aborts the release
)

// failedRelease is a release that has failed, and that another one has replaced.
type failedRelease struct {
	at    time.Time
	specs specs // right after its deployment
}

func (s *story) drawFlaw(mayBeHeld bool) flaw {
	flaws := []flaw{crashingImage}
	if s.stack.job != "" {
		flaws = append(flaws, failingMigration)
	}
	if s.stack.canary && mayBeHeld {
		flaws = append(flaws, heldCanary, heldCanary)
	}
	return pick(s, flaws...)
}

// spoil changes the file, and gives it a flaw in place of the last one. It returns the command that deploys the file, and its input.
func (s *story) spoil(f flaw) (line, file string) {
	for _, key := range []string{"db", "web", "worker"} {
		if service := s.stack.services[key]; service != nil && is(service.image, crashes) {
			service.image = pick(s, "", s.build(key, good))
		}
	}
	if is(s.stack.job, breaks) {
		s.stack.job = s.build(jobKey, works)
	}
	flags, omit := s.changeFile()
	switch f {
	case crashingImage:
		key := s.drawService()
		if len(omit) > 0 && key == omit[0] {
			key = "web"
		}
		s.stack.services[key].image = s.build(key, crashes)
	case failingMigration:
		s.migrate(breaks)
	case heldCanary:
		s.stack.services["web"].image = s.build("web", good)
		s.stack.services["web"].set(scaleEdit(), 2) // a single replica would be its own canary
	}
	return "stack deploy --yes -c - shop" + flags, s.render(omit...)
}

// deployFlawed deploys a release that cannot succeed, and waits until it has failed or is held.
func (s *story) deployFlawed(line, file string) {
	if o := s.tell(line, file); o.code == 0 && !strings.Contains(o.output, "canary stage") {
		s.check(errors.New("a release with a flaw has succeeded"))
	}
}

// failEarlier deploys the failed releases before the last one of a row. Mostly there are none.
func (s *story) failEarlier() {
	for range pick(s, 0, 0, 0, 1, 1, 2) {
		s.step()
		line, file := s.spoil(s.drawFlaw(true))
		at := time.Now()
		s.succeed(line+" -d", file)
		s.earlierFailures = append(s.earlierFailures, failedRelease{at, s.specs()})
		s.wait(quiet + s.drawDelay())
	}
}

// failAndRollBack deploys one or several releases that fail, and has them taken back. It returns when the stack is quiet again.
func (s *story) failAndRollBack(atomic bool) {
	s.failEarlier()
	s.step()
	line, file := s.spoil(s.drawFlaw(!atomic))
	switch {
	case atomic:
		s.deployFlawed(line+" --atomic", file)
	case s.checksDryRuns:
		s.compareWithDryRun(line, file)
		s.wait(quiet)
	default:
		s.deployFlawed(line, file)
	}
	if !atomic {
		s.wait(s.drawDelay())
		s.rollBackStack()
	}
	s.wait(quiet)
}

// rollBackStack runs a plain rollback. The laws judge its result, and not its exit code.
func (s *story) rollBackStack() {
	s.step()
	if s.checksDryRuns {
		s.compareWithDryRun("stack rollback --yes shop", "")
		s.wait(quiet)
		return
	}
	s.tell("stack rollback --yes shop", "")
}
