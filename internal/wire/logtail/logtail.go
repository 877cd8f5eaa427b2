// Package logtail lets a reader of logs continue where it was, after its connection was lost.
//
//	var p logtail.Position
//	for {
//		stream := subscribe(p.Options(options))
//		for m := range stream {
//			print(p.New(m.Messages))
//		}
//	}
//
// Engines can only be asked for the messages since a time, and a time does not identify a message. They cut a long line into parts, which
// all carry the time of the first one, and the other stream of the task may print later lines in between. So the position in each stream
// is a time and a count.
package logtail

import (
	"maps"
	"math"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
)

// overlap is how much is read again. Lines of several tasks do not come exactly in the order of their times.
const overlap = 10 * time.Second

// partSize is the size of the parts into which engines cut a long line.
const partSize = 16 << 10

// IsCut reports whether a message is a part of a long line, and not its last one.
func IsCut(m *api.LogMessage) bool { return len(m.Data) >= partSize && m.Data[len(m.Data)-1] != '\n' }

// Position is how far a reader is. The zero value is the beginning.
type Position struct {
	began   time.Time // when the first subscription began
	hasTail bool      // the reader has asked for only the last lines
	last    time.Time // of the newest line
	floor   time.Time // streams that have shown nothing yet hide the lines before this time, which the tail had left out
	streams map[streamID]*stream
}

// streamID names the standard output or the standard error of a task.
type streamID struct {
	task   string
	stream api.LogStream
}

// stream is the position in one stream.
type stream struct {
	first, last time.Time // of the first and the last message
	newest      time.Time // later than last if the node's clock was set back
	count       int       // the number of messages that have come with the time last
	isCut       bool      // more parts with that time will follow
	toSkip      int       // how many of these messages are still to come a second time
}

// Begun reports whether lines have come.
func (p *Position) Begun() bool { return !p.last.IsZero() }

// Options returns the options for the next subscription.
func (p *Position) Options(o *api.LogSubscriptionOptions) *api.LogSubscriptionOptions {
	o = o.Copy()
	if p.began.IsZero() {
		p.began, p.hasTail = time.Now(), o.Tail != 0
		return o
	}

	if since := p.since(); !since.IsZero() {
		if at, err := types.TimestampProto(since); err == nil && (o.Since == nil || o.Since.Compare(at) < 0) {
			o.Since, o.Tail = at, 0
		}
	}

	if p.hasTail && p.Begun() {
		p.floor = p.last.Add(-overlap)
	}
	for _, s := range p.streams {
		s.toSkip = s.count

		// A tail can begin in the middle of a line, which then has more parts than were counted.
		if p.hasTail && s.last.Equal(s.first) && !s.isCut {
			s.toSkip = math.MaxInt
		}
	}
	return o
}

// since returns the time from which the log must be read again, or zero if the reader's own options still apply.
func (p *Position) since() time.Time {
	switch {
	case !p.Begun() && p.hasTail:
		return p.began
	case !p.Begun():
		return time.Time{}
	}

	// The parts of an unfinished line can only be counted if all of them come again.
	since := p.last.Add(-overlap)
	for _, s := range p.streams {
		if s.isCut && s.last.Before(since) {
			since = s.last
		}
	}
	return since
}

// New notes which lines have come, and returns those that had not come before. It overwrites its argument.
func (p *Position) New(lines []api.LogMessage) []api.LogMessage {
	kept := lines[:0]
	for i := range lines {
		if p.admit(&lines[i]) {
			kept = append(kept, lines[i])
		}
	}
	return kept
}

// admit reports whether a message is new, and advances the position if it is.
func (p *Position) admit(m *api.LogMessage) bool {
	at, err := types.TimestampFromProto(m.Timestamp)
	id := streamID{m.Context.TaskID, m.Stream}
	s := p.streams[id]
	switch {
	case s == nil && at.Before(p.floor):
		return false
	case s == nil:
		s = &stream{first: at}
		if p.streams == nil {
			p.streams = map[streamID]*stream{}
		}
		p.streams[id] = s
	case err == nil && s.skips(at):
		return false
	}

	if clockWasSetBack := at.Before(s.last); clockWasSetBack || at.After(p.last) {
		p.last = at
	}
	s.advance(at, IsCut(m))
	return true
}

// skips reports whether a message comes a second time. That ends with the last message that had come, or with a newer one than all.
func (s *stream) skips(at time.Time) bool {
	if s.toSkip == 0 || at.After(s.newest) {
		return false
	}
	if at.Equal(s.last) {
		s.toSkip--
	}
	return true
}

func (s *stream) advance(at time.Time, isCut bool) {
	if !at.Equal(s.last) {
		s.last, s.count = at, 0
	}
	if at.After(s.newest) {
		s.newest = at
	}
	s.count++
	s.isCut, s.toSkip = isCut, 0
}

// Forget drops what is known of tasks that do not exist any more.
func (p *Position) Forget(gone func(task string) bool) {
	maps.DeleteFunc(p.streams, func(id streamID, _ *stream) bool { return gone(id.task) })
}
