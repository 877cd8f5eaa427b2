package changelog

import (
	"encoding/binary"
	"fmt"
	"hash/maphash"
	"math"
	"slices"
	"sync"
	"weak"

	"github.com/gogo/protobuf/types"
	"github.com/klauspost/compress/s2"

	"holdfast/api/holdfast"
	"holdfast/manager/state/store/internal/records"
)

// maxCompressed is the size of objects above which Apply does not take the time to compress them.
const maxCompressed = 4 << 20

// block holds successive entries of the change log in a packed form. It exists only in memory, and never changes.
type block struct {
	first   uint64           // revision of the first entry
	stamps  []stamp          // one for each entry
	changes int              // in all entries
	entries []byte           // compressed: the entries without their objects; see appendEntry
	objects []byte           // compressed: the objects before and after each change, one after another
	shared  [][]byte         // in place of objects, if they are not compressed
	tables  []*records.Table // of the changes, which refer to them by their position here

	// The summary lets a reader skip the block without unpacking it.
	kinds    Kinds
	replaced Kinds  // of the objects that were changed or removed
	oldest   uint64 // lowest version of these objects before their change
	removes  bool
	seed     maphash.Seed
	ids      []uint32 // hashes of the IDs of all changed objects, sorted

	// Readers share the unpacked entries for as long as any of them holds one.
	mu     sync.Mutex
	cached weak.Pointer[[]*Entry]
}

func (b *block) last() uint64 { return b.first + uint64(len(b.stamps)) - 1 }

func (b *block) hash(id string) uint32 { return uint32(maphash.String(b.seed, id)) } //nolint:gosec // half of the bits are enough

// mayChange returns false if no entry changes an object.
func (b *block) mayChange(key records.Key) bool {
	if !b.kinds.Has(key.Kind) {
		return false
	}
	_, found := slices.BinarySearch(b.ids, b.hash(key.ID))
	return found
}

// Packer makes blocks. It keeps its buffers from one block to the next.
type Packer struct {
	plain, compressed []byte
	objects           [][]byte
	oldBytes          int // size of those objects that are the versions before a change
}

// pack returns a block with successive entries.
func (p *Packer) pack(entries []*Entry) *block {
	defer p.shrink()
	b := &block{first: entries[0].Revision, stamps: make([]stamp, len(entries)), oldest: math.MaxUint64, seed: maphash.MakeSeed()}
	for _, e := range entries {
		b.changes += len(e.Changes)
	}
	p.plain, p.oldBytes = p.plain[:0], 0
	b.ids = make([]uint32, 0, b.changes)
	for i, e := range entries {
		for j := range e.Changes {
			c := &e.Changes[j]
			b.summarize(c)
			if c.Old.Exists() {
				p.objects, p.oldBytes = append(p.objects, c.Old.Data), p.oldBytes+len(c.Old.Data)
			}
			if c.New.Exists() {
				p.objects = append(p.objects, c.New.Data)
			}
		}
		b.stamps[i], p.plain = e.stamp(), b.appendEntry(p.plain, e)
	}
	slices.Sort(b.ids)
	b.ids = slices.Compact(b.ids)
	b.entries = slices.Clone(p.compress())
	b.objects = slices.Clone(p.compressObjects())
	if b.objects == nil {
		b.shared = slices.Clone(p.objects)
	}
	return b
}

// compress returns plain, compressed. The result is valid until the next call.
func (p *Packer) compress() []byte {
	p.compressed = s2.Encode(p.compressed[:cap(p.compressed)], p.plain)
	return p.compressed
}

// compressObjects is like compress, for the objects. It returns nil if they are not worth compressing.
func (p *Packer) compressObjects() []byte {
	if p.oldBytes == 0 { // the objects are all new, so the state has them anyway
		return nil
	}
	p.plain = p.plain[:0]
	for _, o := range p.objects {
		if len(p.plain)+len(o) > maxCompressed {
			return nil
		}
		p.plain = append(p.plain, o...)
	}
	// Uncompressed, each version is in memory once: the state or the next change shares it. So keeping the objects costs a slice for each,
	// all old versions, and those new versions that are replaced later, which are taken to be a quarter.
	const sliceBytes, replacedLater = 24, 4
	uncompressed := sliceBytes*len(p.objects) + p.oldBytes + (len(p.plain)-p.oldBytes)/replacedLater
	if compressed := p.compress(); len(compressed) < uncompressed {
		return compressed
	}
	return nil
}

// shrink lets go of the objects, and of buffers that a large transaction has made larger than usual.
func (p *Packer) shrink() {
	const usual = 1 << 20
	clear(p.objects)
	p.objects = p.objects[:0]
	if cap(p.plain) > usual {
		*p = Packer{}
	}
}

func (b *block) summarize(c *Change) {
	kind := KindsOf(c.Table.Kind.Number)
	if b.kinds&kind == 0 {
		b.tables = append(b.tables, c.Table)
	}
	b.kinds |= kind
	b.ids = append(b.ids, b.hash(c.Key().ID))
	b.removes = b.removes || !c.New.Exists()
	if c.Old.Exists() {
		b.replaced |= kind
		b.oldest = min(b.oldest, c.Old.Version)
	}
}

// appendEntry encodes an entry, without its objects and without what its stamp has. blockReader.entry is its inverse.
func (b *block) appendEntry(to []byte, e *Entry) []byte {
	number := func(n uint64) { to = binary.AppendUvarint(to, n) }
	length := func(n int) { number(uint64(n)) } //nolint:gosec // not negative
	number(e.Term)
	length(int(e.origin))
	for _, end := range e.ends {
		number(uint64(end))
	}
	length(len(e.Hash))
	length(len(e.Changes))
	to = append(append(to, e.text...), e.Hash...)
	for i := range e.Changes {
		c := &e.Changes[i]
		id := c.Key().ID
		length(slices.Index(b.tables, c.Table))
		length(len(c.Old.Data))
		length(len(c.New.Data))
		number(c.Old.Version)
		length(len(id))
		to = append(to, id...)
	}
	return to
}

// unpack returns the entries. Their objects are not kept decoded.
func (b *block) unpack() []*Entry {
	b.mu.Lock()
	defer b.mu.Unlock()
	if cached := b.cached.Value(); cached != nil {
		return *cached
	}
	r := blockReader{
		rest: decompress(b.entries), objects: decompress(b.objects), shared: b.shared, changes: make([]Change, b.changes), tables: b.tables,
	}
	entries, all, times := make([]*Entry, len(b.stamps)), make([]Entry, len(b.stamps)), make([]types.Timestamp, len(b.stamps))
	for i, s := range b.stamps {
		e := &all[i]
		e.Revision, e.Size = b.first+uint64(i), int(s.size) //nolint:gosec // not negative
		times[i] = types.Timestamp{Seconds: s.seconds, Nanos: s.nanos}
		e.At, e.siblings = &times[i], &entries
		e.age()
		r.entry(e)
		entries[i] = e
	}
	b.cached = weak.Make(&entries)
	return entries
}

func decompress(compressed []byte) []byte {
	if compressed == nil {
		return nil
	}
	data, err := s2.Decode(nil, compressed)
	if err != nil { // impossible: this process has compressed it
		panic(fmt.Sprintf("store: unpack the change log: %v", err))
	}
	return data
}

// blockReader decodes what a packer has encoded. Each field holds what is not used yet.
type blockReader struct {
	rest    []byte
	objects []byte
	shared  [][]byte
	changes []Change
	tables  []*records.Table
}

func (r *blockReader) entry(e *Entry) {
	e.Term, e.origin = r.number(), holdfast.Origin(r.length()) //nolint:gosec // it was an Origin
	for i := range e.ends {
		e.ends[i] = uint32(r.number()) //nolint:gosec // it was an uint32
	}
	hash, changes := r.length(), r.length()
	e.text = string(cut(&r.rest, int(e.ends[parts-1])))
	e.Hash, e.Changes = cut(&r.rest, hash), cut(&r.changes, changes)
	for i := range e.Changes {
		c := &e.Changes[i]
		c.Table = r.tables[r.length()]
		c.Old.Data, c.New.Data, c.Old.Version = r.object(), r.object(), r.number()
		id := string(cut(&r.rest, r.length()))
		if c.Old.Exists() {
			c.Old.ID = id
		}
		if c.New.Exists() {
			c.New.ID, c.New.Version = id, e.Revision
		}
	}
}

func (r *blockReader) number() uint64 {
	n, size := binary.Uvarint(r.rest)
	r.rest = r.rest[size:]
	return n
}

func (r *blockReader) length() int { return int(r.number()) } //nolint:gosec // it was an int

func (r *blockReader) object() []byte {
	switch size := r.length(); {
	case size == 0:
		return nil
	case r.objects == nil:
		return cut(&r.shared, 1)[0]
	default:
		return cut(&r.objects, size)
	}
}

// cut removes the first n elements from a slice, and returns them.
func cut[T any](s *[]T, n int) []T {
	first := (*s)[:n:n]
	*s = (*s)[n:]
	return first
}
