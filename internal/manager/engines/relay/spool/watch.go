package spool

import "time"

// What engines do.
const (
	// engineGrace is how long an engine waits for room in its buffer after a command has ended.
	engineGrace = 2 * time.Second
	// engineBuffer is the least that this buffer holds when it has no room. The engine still delivers that much after it has dropped output.
	engineBuffer = 1_000_000
)

const (
	tick        = 100 * time.Millisecond
	askInterval = 2 * tick
	// patience is how long after the last sign of life the command is presumed to have ended.
	patience = 700 * time.Millisecond
	// bytesPerTick is what is then taken. That empties the engine's buffers within its grace, and a false alarm costs little room.
	bytesPerTick = 512 << 10
)

// command is what a spool knows about its command. Spool.mu guards it.
type command struct {
	safeAt    time.Time // the engine's grace has not begun before this time
	hasEnded  bool
	isAsking  bool // a probe has not returned yet
	isAwaited bool // the spool is in a read from the source
	isSilent  bool // the spool has been in the same read since the last tick
	allowance int  // the bytes to take in this tick, even if the reader is behind
	lateBytes int  // the bytes that have arrived after the grace could have run out
}

func (c *command) isUrgent() bool { return c.hasEnded || c.allowance > 0 }

func (c *command) mayHaveLostOutput() bool { return c.lateBytes >= engineBuffer }

func (c *command) received(n int) {
	c.isAwaited, c.isSilent = false, false
	c.allowance -= n
	if time.Since(c.safeAt) >= engineGrace {
		c.lateBytes += n
	}
}

// watch keeps the knowledge about the command up to date, until the command or its output ends.
func (s *Spool) watch(probe Probe) {
	for {
		began := time.Now()
		time.Sleep(tick)
		if !s.look(probe, began) {
			return
		}
	}
}

// look is one step of watch, after a pause that began at the given time. It reports whether another step is needed.
func (s *Spool) look(probe Probe, began time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := &s.command
	if s.end != nil || c.hasEnded {
		return false
	}

	// An engine with nothing to send has nothing to drop, so an idle shell causes no requests. Silence proves nothing if this process was
	// not running.
	wasAwake := time.Since(began) < 2*tick
	if c.isSilent && wasAwake && c.lateBytes == 0 {
		c.safeAt = began
	}
	c.isSilent = c.isAwaited

	unsure := time.Since(c.safeAt)
	if unsure >= askInterval && !c.isAsking {
		c.isAsking = true
		go s.ask(probe)
	}
	if unsure >= patience {
		c.allowance = bytesPerTick
		s.changed.Broadcast()
	}
	return true
}

// ask records the answer of a probe. An error counts as no answer.
func (s *Spool) ask(probe Probe) {
	asked := time.Now()
	hasEnded, err := probe()

	s.mu.Lock()
	defer s.mu.Unlock()
	c := &s.command
	c.isAsking = false
	switch isFresh := time.Since(asked) < engineGrace; {
	case err != nil:
	case hasEnded:
		c.hasEnded = true
		s.changed.Broadcast()
	case isFresh:
		c.allowance, c.lateBytes = 0, 0
		if asked.After(c.safeAt) {
			c.safeAt = asked
		}
	}
}
