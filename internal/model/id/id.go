// Package id generates and checks object IDs: 25 characters in lower-case base 36, like SwarmKit's.
// Code that applies raft entries must not call New, because every member must get the same result.
package id

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"math/bits"
	"sync"
	"time"
)

const (
	// Length is the number of characters of an ID.
	Length = 25

	// randomBytes is the number of random bytes in an ID. 128 bits have at most 25 digits in base 36.
	randomBytes = 16
	base        = 36
)

// New returns a new random ID.
func New() string {
	var b [randomBytes]byte
	rand.Read(b[:]) // never returns an error: it crashes the process instead
	text := digitsOf(b)
	return string(text[:])
}

// Scatter returns an ID that looks random, and depends only on another one. So IDs from a Sequence no longer begin alike.
func Scatter(id string) string {
	sum := sha256.Sum256([]byte(id))
	text := digitsOf([randomBytes]byte(sum[:]))
	return string(text[:])
}

// NewTransaction returns a random ID for a transaction.
func NewTransaction() []byte {
	b := make([]byte, randomBytes)
	rand.Read(b)
	return b
}

// NewNumber returns a random number.
func NewNumber() uint64 { return binary.BigEndian.Uint64(NewTransaction()) }

// NewName returns a name for an object of a kind that its user has not named.
func NewName(noun string) string {
	const random = 8 // characters
	return noun + "_" + New()[Length-random:]
}

// digitsOf returns a big-endian number in base 36, with leading zeros.
func digitsOf(number [randomBytes]byte) (text [Length]byte) {
	const digits = "0123456789abcdefghijklmnopqrstuvwxyz"
	high, low := binary.BigEndian.Uint64(number[:8]), binary.BigEndian.Uint64(number[8:])
	const partLength, partBase = 12, 4738381338321616896 // 36¹² fits into 64 bits, so there are only two slow divisions
	for end := Length; end > 1; end -= partLength {
		var part uint64
		low, part = bits.Div64(high%partBase, low, partBase)
		high /= partBase
		for i := end - 1; i >= end-partLength; i-- {
			part, text[i] = part/base, digits[part%base]
		}
	}
	text[0] = digits[low]
	return text
}

// Sequence makes IDs that begin with the time, so that each is above those before it. The store adds such objects faster. An
// ID has ten digits for the microseconds since 1970, and fifteen random ones. Use New for a secret.
type Sequence struct {
	clock func() time.Time

	mu   sync.Mutex
	last int64
}

// NewSequence returns a sequence that reads the time from a clock.
func NewSequence(clock func() time.Time) *Sequence { return &Sequence{clock: clock} }

// New returns the next ID.
func (s *Sequence) New() string {
	const timeDigits = 10
	s.mu.Lock()
	s.last = max(s.last+1, s.clock().UnixMicro())
	now := s.last
	s.mu.Unlock()
	var micros, random [randomBytes]byte
	binary.BigEndian.PutUint64(micros[8:], uint64(now)) //nolint:gosec // positive
	rand.Read(random[:])
	ofTime, text := digitsOf(micros), digitsOf(random)
	copy(text[:], ofTime[Length-timeDigits:])
	return string(text[:])
}

// Valid reports whether s has the form of an ID.
func Valid(s string) bool { return len(s) == Length && ValidPrefix(s) }

// ValidPrefix reports whether s can be the start of an ID.
func ValidPrefix(s string) bool {
	if s == "" || len(s) > Length {
		return false
	}
	for _, r := range s {
		if (r < '0' || r > '9') && (r < 'a' || r > 'z') {
			return false
		}
	}
	return true
}
