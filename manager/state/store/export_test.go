package store

import (
	"fmt"

	"holdfast/manager/state/store/internal/records"
)

// HasHead reports whether the store has a HEAD.
func HasHead(s *MemoryStore) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.head != nil
}

// HoldPublishing blocks the publishing of new roots until release is called.
func HoldPublishing(s *MemoryStore) (release func()) {
	s.events.mu.Lock()
	return s.events.mu.Unlock
}

// Settling reports whether somebody holds the write lock, which Restore takes once it has read the snapshot.
func Settling(s *MemoryStore) bool {
	if !s.mu.TryLock() {
		return true
	}
	s.mu.Unlock()
	return false
}

// Publisher returns a function that publishes the last revision again.
func Publisher(s *MemoryStore) func() {
	r := s.root.Load()
	last := r.log.Entry(r.Revision)
	return func() { s.publish(r, last) }
}

// Parts returns the name and the generation that are found in an encoded object.
func Parts(t *AnyTable, data []byte) (name string, generationOf uint64) {
	return string(t.objects.Name(data)), records.Generation(data)
}

// UnpackedBytes returns the size of the distinct old objects that some past views and entries keep in memory.
func UnpackedBytes(views []ReadTx, entries []Entry) (bytes int) {
	seen := map[*byte]bool{}
	for _, tx := range views {
		for _, found := range tx.(*pastTx).before {
			for _, e := range found {
				entries = append(entries, Entry{e})
			}
		}
	}
	for _, e := range entries {
		for _, c := range e.e.Changes {
			if c.Old.Exists() && !seen[&c.Old.Data[0]] {
				seen[&c.Old.Data[0]], bytes = true, bytes+len(c.Old.Data)
			}
		}
	}
	return bytes
}

// UsageAtHead returns the size of the resources, as HEAD and as ROOT count it.
func UsageAtHead(s *MemoryStore) (head, root string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return fmt.Sprint(s.head.Usage), fmt.Sprint(s.root.Load().usage)
}
