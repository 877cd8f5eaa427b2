// Package logsort sorts the log lines of many tasks by their times, in bounded memory.
//
//	s := logsort.New(write, warn)
//	for i := range lines {
//		err = s.Add(&lines[i])
//	}
//	err = s.Flush()
//
// The oldest line may arrive last, so this is an external merge sort: sorted batches wait in a temporary file. If that file cannot take
// another batch, the lines so far are printed, and sorting starts again. No line is lost.
package logsort

import (
	"bytes"
	"cmp"
	"errors"
	"io"
	"slices"
	"time"

	"holdfast/api"
)

const (
	maxMemory     = 16 << 20 // the size of a batch, in bytes
	entryOverhead = 64       // what an entry needs in addition to its message
)

// Sorter collects lines, and prints them in order. It is not safe for concurrent use.
type Sorter struct {
	write     func(*api.LogMessage) error
	warn      func(error)
	hasWarned bool

	sources           map[sourceID]*source
	entries           []entry
	memory, maxMemory int
	file              batchFile
}

// sourceID names the standard output or the standard error of a task.
type sourceID struct {
	task   string
	stream api.LogStream
}

// source is the state of such a stream.
type source struct {
	last      key
	isMidLine bool
}

// key is the position of a message in the output. Messages with equal keys stay in the order of their arrival.
type key struct{ time, source int64 }

func (k key) compare(other key) int {
	return cmp.Or(cmp.Compare(k.time, other.time), cmp.Compare(k.source, other.source))
}

// entry is an encoded message with its key.
type entry struct {
	key
	message []byte
}

// batch returns its next entry in sorted order, or io.EOF.
type batch func() (entry, error)

// New returns a Sorter that prints with write. It calls warn once, with the reason, if it has to print lines before Flush.
func New(write func(*api.LogMessage) error, warn func(error)) *Sorter {
	return &Sorter{write: write, warn: warn, sources: map[sourceID]*source{}, maxMemory: maxMemory}
}

// Add adds a line, or a part of one. Flush must follow, unless Add fails.
func (s *Sorter) Add(m *api.LogMessage) error {
	encoded, err := m.Marshal()
	if err != nil {
		return errors.Join(err, s.file.close())
	}
	s.entries = append(s.entries, entry{s.keyOf(m), encoded})
	s.memory += len(encoded) + entryOverhead
	if s.memory < s.maxMemory {
		return nil
	}

	s.sort()
	if err := s.file.add(s.entries); err != nil {
		if !s.hasWarned {
			s.warn(err)
		}
		s.hasWarned = true
		return s.Flush()
	}
	s.entries, s.memory = nil, 0
	return nil
}

func (s *Sorter) keyOf(m *api.LogMessage) key {
	id := sourceID{m.Context.TaskID, m.Stream}
	from := s.sources[id]
	if from == nil {
		from = &source{last: key{source: int64(len(s.sources))}}
		s.sources[id] = from
	}

	// The parts of a long line stay together, and a stream keeps its order even if the node's clock was set back.
	if !from.isMidLine {
		from.last.time = max(from.last.time, time.Unix(m.Timestamp.GetSeconds(), int64(m.Timestamp.GetNanos())).UnixNano())
	}
	from.isMidLine = !bytes.HasSuffix(m.Data, []byte("\n"))
	return from.last
}

func (s *Sorter) sort() {
	slices.SortStableFunc(s.entries, func(a, b entry) int { return a.compare(b.key) })
}

// Flush prints all lines that were added, and removes the temporary file. Lines that are added later are sorted among themselves.
func (s *Sorter) Flush() error {
	s.sort()
	rest := s.entries
	s.entries, s.memory = nil, 0

	inMemory := func() (e entry, _ error) {
		if len(rest) == 0 {
			return e, io.EOF
		}
		e, rest = rest[0], rest[1:]
		return e, nil
	}
	return cmp.Or(s.merge(append(s.file.batches(), inMemory)), s.file.close())
}

// merge prints the entries of all batches. There are too few batches for a heap to pay off.
func (s *Sorter) merge(batches []batch) error {
	type head struct {
		entry
		next batch
	}
	var heads []*head
	advance := func(h *head) (err error) {
		h.entry, err = h.next()
		if errors.Is(err, io.EOF) {
			heads = slices.DeleteFunc(heads, func(other *head) bool { return other == h })
			return nil
		}
		return err
	}

	for _, b := range batches {
		h := &head{next: b}
		heads = append(heads, h)
		if err := advance(h); err != nil {
			return err
		}
	}

	for len(heads) > 0 {
		// Among equal keys, MinFunc returns the first, which has arrived first.
		oldest := slices.MinFunc(heads, func(a, b *head) int { return a.compare(b.key) })
		var m api.LogMessage
		if err := m.Unmarshal(oldest.message); err != nil {
			return err
		}
		if err := cmp.Or(s.write(&m), advance(oldest)); err != nil {
			return err
		}
	}
	return nil
}
