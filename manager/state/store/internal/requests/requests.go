package requests

import (
	"fmt"
	"hash/crc32"
	"iter"
	"slices"

	"holdfast/api/holdfast"
)

// Table holds the records of the last requests that changed something, in the order of their revisions. Each
// revision has at most one. The table is part of the root. Successive roots share its arrays, of which each sees its own
// part, and only Apply appends to them. HEAD needs no table of its own: its further requests are in the queue.
type Table struct {
	full    []*requestChunk
	open    requestChunk // follows the full ones
	dropped int          // number of records at the start of the first chunk that are no longer in the table
	count   int
	floor   uint64 // revision of the newest request that was dropped
}

// After returns an empty table that has forgotten all requests up to a revision.
func After(floor uint64) Table { return Table{floor: floor} }

// Count returns the number of records.
func (t *Table) Count() int { return t.count }

// Floor returns the revision of the newest request that was forgotten.
func (t *Table) Floor() uint64 { return t.floor }

// Limits of a requestChunk.
const (
	chunkRequests = 512
	chunkBytes    = 256 << 10
)

// requestChunk holds successive records, encoded as in a snapshot. A table holds very many records and hardly ever reads
// one. Encoded records take less memory, and contain no pointers for the garbage collector to follow.
type requestChunk struct {
	hashes    []uint32 // of the request IDs
	revisions []uint64
	ends      []uint32 // in data
	data      []byte
}

func (c *requestChunk) at(i int) Stored {
	if i == 0 {
		return c.data[:c.ends[0]]
	}
	return c.data[c.ends[i-1]:c.ends[i]]
}

func (c *requestChunk) clone() *requestChunk {
	return &requestChunk{slices.Clone(c.hashes), slices.Clone(c.revisions), slices.Clone(c.ends), slices.Clone(c.data)}
}

// Stored is an encoded RequestRecord. It is never changed.
type Stored []byte

// Size returns the length of the record in a snapshot.
func (s Stored) Size() int { return len(s) }

// MarshalToSizedBuffer writes the record as it is stored in a snapshot.
func (s Stored) MarshalToSizedBuffer(buffer []byte) (int, error) { return copy(buffer, s), nil }

func (s Stored) record() *holdfast.RequestRecord {
	r := &holdfast.RequestRecord{}
	if err := r.Unmarshal(s); err != nil { // impossible: it was encoded by Remember
		panic(fmt.Sprintf("store: decode request: %v", err))
	}
	return r
}

// hashOfRequest returns the hash of a request ID. The caller is no part of it: a retry may arrive through another manager or from
// another user.
func hashOfRequest(id string) uint32 { return crc32.ChecksumIEEE([]byte(id)) }

// Remember adds a record, unless that is nil, and drops the oldest records over the limit. Every member does this in the
// order of revisions, so all members remember the same requests.
func (t *Table) Remember(r *holdfast.RequestRecord, bound int) {
	if r == nil {
		return
	}

	c := &t.open
	if len(c.ends) == chunkRequests || len(c.data) >= chunkBytes {
		t.full, t.open = append(t.full, c.clone()), requestChunk{} // the clone has no spare capacity
	}
	start, end := len(c.data), len(c.data)+r.Size()
	c.data = slices.Grow(c.data, end-start)[:end]
	if _, err := r.MarshalToSizedBuffer(c.data[start:]); err != nil { // impossible: every record can be encoded
		panic(fmt.Sprintf("store: encode request: %v", err))
	}
	c.hashes, c.revisions = append(c.hashes, hashOfRequest(r.ID)), append(c.revisions, r.Revision)
	c.ends = append(c.ends, uint32(end)) //nolint:gosec // a chunk is small
	for t.count++; t.count > bound; t.count-- {
		oldest, _ := t.chunk(0)
		t.floor = oldest.revisions[t.dropped]
		t.dropped++
		if len(t.full) > 0 && t.dropped == len(oldest.ends) {
			t.full, t.dropped = slices.Clone(t.full[1:]), 0 // cloned, so that the chunk can be freed
		}
	}
}

// chunk returns a chunk, and the position of its first record that is still in the table. The last chunk is the open one.
func (t *Table) chunk(i int) (c *requestChunk, from int) {
	if i == 0 {
		from = t.dropped
	}
	if i == len(t.full) {
		return &t.open, from
	}
	return t.full[i], from
}

// Find returns the record of a request, or nil. seen is the revision with which the ID begins. A request is only carried out after
// that revision, and clients use a recent one, so a search usually ends in the newest chunk.
func (t *Table) Find(id string, seen uint64) *holdfast.RequestRecord {
	hash := hashOfRequest(id)
	for n := len(t.full); n >= 0; n-- {
		c, from := t.chunk(n)
		for i := len(c.hashes) - 1; i >= from; i-- {
			if c.hashes[i] != hash {
				continue
			}
			if r := c.at(i).record(); r.ID == id {
				return r
			}
		}
		if len(c.revisions) > 0 && c.revisions[0] <= seen {
			break
		}
	}
	return nil
}

// All yields the records, oldest first.
func (t *Table) All() iter.Seq[Stored] {
	return func(yield func(Stored) bool) {
		for n := range len(t.full) + 1 {
			c, from := t.chunk(n)
			for i := from; i < len(c.ends); i++ {
				if !yield(c.at(i)) {
					return
				}
			}
		}
	}
}

// Detach gives the table arrays of its own to append to.
func (t *Table) Detach() { t.full, t.open = slices.Clip(t.full), *t.open.clone() }
