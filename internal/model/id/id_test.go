package id_test

import (
	"crypto/sha256"
	"fmt"
	"math/big"
	"strings"
	"testing"
	"time"

	"holdfast/internal/model/id"
)

func TestNewIsValidAndDiffers(t *testing.T) {
	seen := make(map[string]bool)
	for range 10_000 {
		s := id.New()
		if !id.Valid(s) {
			t.Fatalf("%q is not valid", s)
		}
		if seen[s] {
			t.Fatalf("%q was generated twice", s)
		}
		seen[s] = true
	}
}

// Each ID of a sequence is above the one before, even if the clock stands still or goes back.
func TestSequence(t *testing.T) {
	now := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	s := id.NewSequence(func() time.Time {
		now = now.Add(-time.Millisecond)
		return now
	})
	last := ""
	for range 1000 {
		next := s.New()
		if !id.Valid(next) || next <= last {
			t.Fatalf("%q after %q", next, last)
		}
		last = next
	}
}

func TestValid(t *testing.T) {
	full := strings.Repeat("a", id.Length)
	for _, c := range []struct {
		in            string
		valid, prefix bool
	}{
		{"", false, false},
		{"abc123", false, true},
		{"Abc", false, false},
		{"a-b", false, false},
		{full, true, true},
		{full + "a", false, false},
		{strings.ToUpper(full), false, false},
	} {
		if got := id.Valid(c.in); got != c.valid {
			t.Errorf("Valid(%q) = %v", c.in, got)
		}
		if got := id.ValidPrefix(c.in); got != c.prefix {
			t.Errorf("ValidPrefix(%q) = %v", c.in, got)
		}
	}
}

// Scatter decides the IDs of stored objects, so its result is that of a plain conversion.
func TestScatterIsBase36(t *testing.T) {
	for n := range 1000 {
		sum := sha256.Sum256(fmt.Append(nil, n))
		if got, want := id.Scatter(fmt.Sprint(n)), fmt.Sprintf("%025s", new(big.Int).SetBytes(sum[:16]).Text(36)); got != want {
			t.Fatalf("%d: got %s, want %s", n, got, want)
		}
	}
}
