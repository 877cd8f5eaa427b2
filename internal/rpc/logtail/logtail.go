// Package logtail lets a reader of logs continue where it was, after its connection was lost.
//
//	var p logtail.Position
//	for {
//		stream := subscribe(p.Options(options))
//		for m := range stream {
//			print(p.New(m.Messages))
//		}
//	}
package logtail

import (
	"maps"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
)

// overlap is how much is read again. Lines of several tasks do not come exactly in the order of their times.
const overlap = 10 * time.Second

// Position is how far a reader is. The zero value is the beginning.
type Position struct {
	asked time.Time            // when the last subscription began
	last  time.Time            // of the newest line
	shown map[string]time.Time // the newest line of each task
	skip  map[string]time.Time // what shown was when the last subscription began
}

// Begun reports whether lines have come.
func (p *Position) Begun() bool { return !p.last.IsZero() }

// Options returns the options for the next subscription.
func (p *Position) Options(o *api.LogSubscriptionOptions) *api.LogSubscriptionOptions {
	o = o.Copy()
	if since := p.since(); !since.IsZero() {
		if at, err := types.TimestampProto(since); err == nil && (o.Since == nil || o.Since.Compare(at) < 0) {
			o.Since, o.Tail = at, 0
		}
	}
	p.asked, p.skip = time.Now(), maps.Clone(p.shown)
	return o
}

func (p *Position) since() time.Time {
	if p.Begun() {
		return p.last.Add(-overlap)
	}
	return p.asked
}

// New notes which lines have come, and returns those that had not come before.
func (p *Position) New(lines []api.LogMessage) []api.LogMessage {
	if p.shown == nil {
		p.shown = map[string]time.Time{}
	}
	kept := lines[:0]
	for _, m := range lines {
		at, err := types.TimestampFromProto(m.Timestamp)
		if before, known := p.skip[m.Context.TaskID]; known && err == nil && !at.After(before) {
			continue
		}
		p.shown[m.Context.TaskID] = at
		if at.After(p.last) {
			p.last = at
		}
		kept = append(kept, m)
	}
	return kept
}

// Forget drops what is known of tasks that do not exist any more.
func (p *Position) Forget(gone func(task string) bool) {
	maps.DeleteFunc(p.shown, func(task string, _ time.Time) bool { return gone(task) })
}
