package week

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"time"
)

// start draws a stack, and deploys it.
func (s *story) start(needsJob bool) {
	s.stack.services = map[string]*fileService{"db": {edits: map[edit]int{volumeEdit(): 1}}, "web": {edits: map[edit]int{}}}
	if s.oneIn(2) {
		s.toggleWorker()
	}
	if s.oneIn(2) || needsJob {
		s.stack.job = s.build(jobKey, works)
	}
	s.stack.canary = s.oneIn(3)
	s.editFile(3)
	s.release("")
}

func (s *story) toggleWorker() {
	if s.stack.services["worker"] != nil {
		delete(s.stack.services, "worker")
		return
	}
	s.stack.services["worker"] = &fileService{edits: map[edit]int{}}
}

func (s *story) drawService() string { return pick(s, slices.Sorted(maps.Keys(s.stack.services))...) }

// drawEdit prefers the common edits, so that releases and edits by hand often meet in one field.
func (s *story) drawEdit() edit {
	return pick(s, pick(s, []edit{imageEdit(), volumeEdit(), scaleEdit()}, commonEdits(), s.edits, s.edits)...)
}

// editFile adds, changes or removes up to some number of edits in the file.
func (s *story) editFile(most int) {
	for range s.random.IntN(most + 1) {
		key, e := s.drawService(), s.drawEdit()
		if key == "web" && s.stack.canary && e == endpointEdit() { // the managers refuse that, because engines cannot mix endpoint modes
			key = "db"
		}
		s.stack.services[key].set(e, pick(s, 0, 1, 1, 2, 2))
	}
}

// changeFile makes the changes of a release, and returns the flags and the omissions of its deployment.
func (s *story) changeFile() (flags string, omit []string) {
	s.editFile(3)
	switch s.random.IntN(8) {
	case 0:
		s.stack.secret++
	case 1:
		s.stack.config++
	case 2:
		s.toggleWorker()
	case 3:
		return " --prune=false", []string{pick(s, "db", "worker")}
	case 4:
		if s.stack.job != "" {
			s.migrate(works)
		}
	}
	return "", nil
}

// release deploys the file, and promotes its canaries.
func (s *story) release(flags string, omit ...string) {
	if o := s.succeed("stack deploy --yes -c - shop"+flags, s.render(omit...)); strings.Contains(o.output, "canary stage") {
		s.succeed("stack promote shop", "")
	}
}

// history takes some steps that all succeed. If there is a function between, it is called before one of them, or after the last.
func (s *story) history(between func()) {
	steps := 1 + s.random.IntN(3)
	at, byHand := s.random.IntN(steps+1), s.random.IntN(steps)
	for i := range steps + 1 {
		if i == at && between != nil {
			between()
		}
		switch {
		case i == steps:
			return
		case i == byHand && s.forcedDoor != "" || s.oneIn(2):
			s.step()
			s.drawEditByHand()
		default:
			s.step()
			flags, omit := s.changeFile()
			s.release(flags+pick(s, "", " --atomic"), omit...)
		}
		s.wait(s.drawDelay())
	}
}

// drawEditByHand edits a service. In half of the cases, the operator also corrects the file.
func (s *story) drawEditByHand() {
	key, e, value, way := s.drawService(), s.drawEdit(), pick(s, 1, 2), pick(s, throughCtl, throughDocker)
	if key == "web" && s.stack.canary { // the update would be held, and the stack would not be fully rolled out
		key = "db"
	}
	if s.forcedDoor != "" {
		way = s.forcedDoor
	}
	s.mustEdit(way, key, e, value)
	if s.oneIn(2) {
		s.stack.services[key].set(e, value)
	}
}

// interrupt waits for a quiet moment, and then scales a service to zero and back. If it only pretends, it takes the same time.
func (s *story) interrupt(pretends bool) {
	key, stopped, delay := s.drawService(), s.drawDelay(), s.drawDelay()
	stopWay, startWay := pick(s, throughCtl, throughDocker, throughDocker), pick(s, throughCtl, throughDocker, throughDocker)
	if key == "web" && s.stack.canary { // an update that finds no running task has no canaries
		delay = max(delay, 4700*time.Millisecond)
	}
	s.wait(quiet)
	all := s.specs()
	if idle := s.idleServices(all); idle != "" {
		s.check(errors.New(idle))
	}
	if pretends {
		s.wait(stopped + delay)
		return
	}
	s.mustEdit(stopWay, key, scaleEdit(), 0)
	s.wait(stopped)
	s.mustEdit(startWay, key, scaleEdit(), int(replicasOf(all["shop_"+key]))) //nolint:gosec // at most 2
	s.wait(delay)
}
