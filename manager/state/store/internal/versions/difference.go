package versions

import (
	"bytes"
	"encoding/binary"
	"math/bits"
)

// A difference turns one byte string, its base, into another. It is a series of steps. Each has some bytes of its own, and then the place
// and the length of a part of the base.

// appendDifference appends the difference from a base to an object. ok is false if that saves less than half.
func appendDifference(to, base, object []byte) (_ []byte, ok bool) {
	most := len(to) + len(object)/2
	for len(object) > 0 {
		own, skipped, ok := nextMatch(base, object, most-len(to))
		if !ok {
			return nil, false
		}

		shared := sharedPrefix(base[skipped:], object[own:])
		to = appendNumbers(appendBytes(to, object[:own]), length(base[:skipped]), length(base[:shared]))
		base, object = base[skipped+shared:], object[own+shared:]
	}
	return to, len(to) <= most
}

// nextMatch returns how many bytes of an object, and how many of the base, come before the two agree again. ok is false if the object has
// more than most of them. The steps of the search grow, so it soon gives up on an object that has nothing in common with the base.
func nextMatch(base, object []byte, most int) (own, skipped int, ok bool) {
	const window, reach = 8, 64
	for ; own <= most && own+window <= len(object); own += window/2 + own/2 {
		skipped = bytes.Index(base[:min(len(base), 2*own+reach)], object[own:own+window])
		if skipped < 0 {
			continue
		}

		for own > 0 && skipped > 0 && object[own-1] == base[skipped-1] {
			own, skipped = own-1, skipped-1
		}
		return own, skipped, true
	}
	return len(object), 0, len(object) <= most
}

// sharedPrefix returns the number of equal bytes at the beginning of two strings.
func sharedPrefix(a, b []byte) (n int) {
	const word = 8
	shortest := min(len(a), len(b))
	for ; n+word <= shortest; n += word {
		if differing := binary.LittleEndian.Uint64(a[n:]) ^ binary.LittleEndian.Uint64(b[n:]); differing != 0 {
			return n + bits.TrailingZeros64(differing)/word
		}
	}
	for n < shortest && a[n] == b[n] {
		n++
	}
	return n
}

// rebuild is the inverse of appendDifference. It returns only the first size bytes of the object, and uses the memory of a buffer.
func rebuild(buffer, base []byte, difference reader, size uint64) []byte {
	object := buffer[:0]
	if uint64(cap(buffer)) < size {
		object = make([]byte, 0, size)
	}
	add := func(part []byte) { object = append(object, part[:min(length(part), size-length(object))]...) }

	for length(object) < size {
		add(difference.bytes())
		base = base[difference.number():]
		shared := difference.number()
		add(base[:shared])
		base = base[shared:]
	}
	return object
}

func length(b []byte) uint64 { return uint64(len(b)) }

func appendNumbers(to []byte, numbers ...uint64) []byte {
	for _, n := range numbers {
		to = binary.AppendUvarint(to, n)
	}
	return to
}

func appendBytes(to, b []byte) []byte { return append(appendNumbers(to, length(b)), b...) }

// reader is what is left to read of the results of appendNumbers and appendBytes.
type reader []byte

func (r *reader) number() uint64 {
	n, size := binary.Uvarint(*r)
	*r = (*r)[size:]
	return n
}

func (r *reader) bytes() (b []byte) {
	n := r.number()
	b, *r = (*r)[:n], (*r)[n:]
	return b
}
