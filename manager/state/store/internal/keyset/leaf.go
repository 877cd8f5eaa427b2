package keyset

import (
	"encoding/binary"
	"iter"
)

// maxLeaf is the size in bytes above which a leaf is split. Larger leaves take less memory, but longer to search and to copy.
const maxLeaf = 768

// usualKey is the size of buffers for a key. They grow for longer keys.
const usualKey = 96

// leaf holds neighboring keys, in order. Each key is stored as the number of bytes that it shares with the beginning of the previous key,
// the number of its other bytes, and those bytes. The numbers are varints.
type leaf struct {
	data  []byte // never changed
	count int    // of keys
}

// cursor reads the keys of a leaf.
type cursor struct {
	key  []byte
	rest []byte // the data after key
}

func (c *cursor) reset(data []byte) {
	if c.key == nil {
		c.key = make([]byte, 0, usualKey)
	}
	c.key, c.rest = c.key[:0], data
}

// next moves to the next key, and reports whether there is one.
func (c *cursor) next() bool {
	if len(c.rest) == 0 {
		return false
	}
	shared, n := binary.Uvarint(c.rest)
	own, m := binary.Uvarint(c.rest[n:])
	rest := c.rest[n+m:]
	c.key, c.rest = append(c.key[:shared], rest[:own]...), rest[own:]
	return true
}

// writer encodes ascending keys.
type writer struct {
	data  []byte
	last  []byte // key
	count int
}

func (w *writer) reset() { w.data, w.last, w.count = w.data[:0], w.last[:0], 0 }

func write[Key string | []byte](w *writer, key Key) {
	shared := 0
	for shared < min(len(key), len(w.last)) && key[shared] == w.last[shared] {
		shared++
	}
	own := key[shared:]
	w.data = binary.AppendUvarint(binary.AppendUvarint(w.data, uint64(shared)), uint64(len(own)))
	w.data, w.last = append(w.data, own...), append(w.last[:shared], own...)
	w.count++
}

// leaf returns a copy of what was written. The copy has no spare capacity beyond its size class.
func (w *writer) leaf() leaf { return leaf{data: append([]byte(nil), w.data...), count: w.count} }

// editor changes leaves. It keeps its buffers from one leaf to the next.
type editor struct {
	in        cursor
	out, part writer
}

func newEditor() *editor {
	return &editor{out: writer{data: make([]byte, 0, maxLeaf+usualKey), last: make([]byte, 0, usualKey)}}
}

// edit yields the leaves that replace a leaf after some edits, together with their last keys. The edits are in order, one for each key.
func (e *editor) edit(old leaf, last string, edits []Edit) iter.Seq2[string, leaf] {
	return func(yield func(string, leaf) bool) {
		if keepsLast := e.merge(old, edits); !keepsLast {
			last = string(e.out.last)
		}
		if len(e.out.data) > maxLeaf {
			e.split(yield)
		} else if e.out.count > 0 {
			yield(last, e.out.leaf())
		}
	}
}

// merge writes the keys of an edited leaf to out. Most edits concern few keys, so it copies the keys before the first edit and after the
// last one as they are encoded. It reports whether it copied the leaf's last key in that way. Otherwise, out.last is the last key.
func (e *editor) merge(old leaf, edits []Edit) (keepsLast bool) {
	in, out := &e.in, &e.out
	in.reset(old.data)
	out.reset()
	more, head := in.next(), 0
	for ; more && string(in.key) < edits[0].Key; more = in.next() {
		out.last, head = append(out.last[:0], in.key...), len(old.data)-len(in.rest)
		out.count++
	}
	out.data = append(out.data, old.data[:head]...)
	left := old.count - out.count
	for _, edit := range edits {
		for ; more && string(in.key) <= edit.Key; more, left = in.next(), left-1 {
			if string(in.key) != edit.Key {
				write(out, in.key)
			}
		}
		if !edit.Remove {
			write(out, edit.Key)
		}
	}
	if more {
		write(out, in.key)
		out.data, out.count = append(out.data, in.rest...), out.count+left-1
	}
	return more
}

// split yields the keys in out as several leaves of about the same size.
func (e *editor) split(yield func(string, leaf) bool) {
	size := len(e.out.data) / (len(e.out.data)/maxLeaf + 1)
	e.part.reset()
	for e.in.reset(e.out.data); e.in.next(); {
		write(&e.part, e.in.key)
		if len(e.part.data) < size && len(e.in.rest) > 0 {
			continue
		}
		if !yield(string(e.part.last), e.part.leaf()) {
			return
		}
		e.part.reset()
	}
}
