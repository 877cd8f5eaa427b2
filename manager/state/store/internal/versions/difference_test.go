package versions

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

func FuzzDifference(f *testing.F) {
	text := "The quick brown fox jumps over the lazy dog, and then it takes a long rest. "
	f.Add([]byte(text), []byte(strings.Replace(text, "lazy", "very lazy", 1)), uint64(50))
	f.Add([]byte(text+text), []byte(text[30:]+"!"), uint64(0))
	f.Add([]byte(nil), []byte(text), uint64(1))

	f.Fuzz(func(t *testing.T, base, object []byte, part uint64) {
		difference, ok := appendDifference(nil, base, object)
		if !ok {
			return
		}

		if len(difference) > len(object)/2 {
			t.Errorf("the difference has %d bytes, and the object %d", len(difference), len(object))
		}
		for _, size := range []uint64{length(object), min(part, length(object))} {
			if got := rebuild(nil, base, difference, size); !bytes.Equal(got, object[:size]) {
				t.Errorf("got %q, want %q", got, object[:size])
			}
		}
	})
}

func TestDifferencesAreSmall(t *testing.T) {
	random := rand.NewChaCha8([32]byte{})
	noise := func(n int) []byte {
		b := make([]byte, n)
		random.Read(b) //nolint:errcheck,gosec // it cannot fail
		return b
	}
	base := noise(10_000)

	for name, c := range map[string]struct {
		object []byte
		most   int
	}{
		"equal":            {base, 10},
		"both ends":        {slices.Concat(noise(3), base[2:9990], noise(4)), 20},
		"three places":     {slices.Concat(base[:100], noise(5), base[101:5000], noise(1), base[5003:9000], noise(9), base[9009:]), 40},
		"a long insertion": {slices.Concat(base[:100], noise(2000), base[100:]), 2020},
		"a long deletion":  {slices.Concat(base[:100], base[3000:]), 20},
	} {
		if difference, ok := appendDifference(nil, base, c.object); !ok || len(difference) > c.most {
			t.Errorf("%s: the difference has %d bytes, ok is %v", name, len(difference), ok)
		}
	}
	if _, ok := appendDifference(nil, base, noise(10_000)); ok {
		t.Error("there is a difference between objects that have nothing in common")
	}
}
