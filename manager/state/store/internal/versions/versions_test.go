package versions

import (
	"bytes"
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/manager/state/store/internal/records"
)

// A set returns the same bytes, and drops the same versions, as a plain slice of whole versions. So does one that was filled from it, as
// after a restart, although its runs begin elsewhere.
func TestASetIsLikeWholeVersions(t *testing.T) {
	for seed := range uint64(8) {
		w := writer{random: rand.New(rand.NewPCG(seed, 1)), values: map[string][]byte{}} //nolint:gosec // a test
		limits := &holdfast.VersionLimits{PerObject: []uint64{1, 5, 40, 100}[seed%4], Bytes: 20 << 10, RemovedSeconds: 60}
		isPerKind, sawRuns := seed < 4, false
		set, model := New(), wholeVersions{}

		for revision := uint64(1); revision <= 600; revision++ {
			v, now := w.next(t, revision), time.Unix(int64(revision), 0) //nolint:gosec // small
			before, was := set, model

			e := set.Editor()
			e.add(v, limits.PerObject)
			e.Trim(limits, isPerKind, now, stillExists)
			set, model = e.Result(), model.with(v, limits, isPerKind, now)

			if err := cmp.Or(model.compare(&set), was.compare(&before)); err != nil {
				t.Fatalf("seed %d, revision %d: %v", seed, revision, err)
			}
			sawRuns = sawRuns || len(set.runsOf(v.Kind, v.ID)) < len(slices.Collect(set.OfObject(v.Kind, v.ID)))
			if revision%150 == 0 {
				set = model.shuffled(w.random)
			}
		}
		if !sawRuns && limits.PerObject > 1 {
			t.Errorf("seed %d: no version was kept as a difference", seed)
		}
	}
}

func stillExists(_ holdfast.Kind, id string) bool { return id != "id0" && id != "id1" }

// writer makes up versions of a few resources. Their values mostly change a little, and sometimes entirely.
type writer struct {
	random *rand.Rand
	values map[string][]byte
}

func (w writer) next(t *testing.T, revision uint64) *holdfast.StoredVersion {
	t.Helper()
	id := fmt.Sprint("id", min(w.random.IntN(12), 5))
	if w.values[id] == nil || w.random.IntN(20) == 0 {
		w.values[id] = w.noise(w.random.IntN(900))
	}
	for range w.random.IntN(3) {
		value := w.values[id]
		from := w.random.IntN(len(value) + 1)
		w.values[id] = slices.Concat(value[:from], w.noise(w.random.IntN(12)), value[min(len(value), from+w.random.IntN(12)):])
	}

	r := &api.Resource{ID: id, Kind: []string{"a", "b"}[revision/70%2], Payload: &types.Any{Value: w.values[id]}}
	r.Meta.Generation, r.Annotations.Name = revision, fmt.Sprint("name", w.random.IntN(200))
	object, err := r.Marshal()
	if err != nil {
		t.Fatal(err)
	}

	v := &holdfast.StoredVersion{Kind: holdfast.Kind_KIND_RESOURCE, ID: id, Number: revision, Until: revision * 1000, Object: object}
	if w.random.IntN(15) == 0 {
		v.Removal = &holdfast.Removal{At: &types.Timestamp{Seconds: int64(revision)}} //nolint:gosec // small
	}
	return v
}

func (w writer) noise(n int) (b []byte) {
	for range n {
		b = append(b, byte(w.random.UintN(256))) //nolint:gosec // small
	}
	return b
}

// wholeVersions is the model of a set. It has the oldest version first, and never changes.
type wholeVersions []*holdfast.StoredVersion

type filter = func(*holdfast.StoredVersion) bool

func ofObject(id string) filter { return func(v *holdfast.StoredVersion) bool { return v.ID == id } }

func (m wholeVersions) only(is filter) (found wholeVersions) {
	for _, v := range m {
		if is(v) {
			found = append(found, v)
		}
	}
	return found
}

func (m wholeVersions) without(gone ...*holdfast.StoredVersion) wholeVersions {
	return m.only(func(v *holdfast.StoredVersion) bool { return !slices.Contains(gone, v) })
}

func (m wholeVersions) bytes() (n uint64) {
	for _, v := range m {
		n += uint64(v.Size()) //nolint:gosec // a size
	}
	return n
}

func (m wholeVersions) with(v *holdfast.StoredVersion, limits *holdfast.VersionLimits, isPerKind bool, now time.Time) wholeVersions {
	m = append(slices.Clip(m), v)
	if own := m.only(ofObject(v.ID)); uint64(len(own)) > limits.PerObject {
		m = m.without(own[0])
	}

	sharesBudget := func(o *holdfast.StoredVersion) bool { return !isPerKind || budgetOf(o) == budgetOf(v) }
	for m.only(sharesBudget).bytes() > limits.Bytes {
		m = m.without(m.only(sharesBudget)[0])
	}

	for _, o := range m {
		own := m.only(ofObject(o.ID))
		isLast := len(own) > 0 && own[len(own)-1] == o
		if isLast && o.Removal != nil && IsOverdue(o, limits, now) && !stillExists(o.Kind, o.ID) {
			m = m.without(own...)
		}
	}
	return m
}

// shuffled returns a set to which the versions were added in any order.
func (m wholeVersions) shuffled(random *rand.Rand) Set {
	set := New()
	for _, i := range random.Perm(len(m)) {
		set.Add(m[i])
	}
	return set
}

func (m wholeVersions) compare(set *Set) error {
	want := slices.SortedStableFunc(slices.Values(m), func(a, b *holdfast.StoredVersion) int { return cmp.Compare(a.ID, b.ID) })
	got := slices.Collect(set.All())
	if len(got) != len(want) || set.Count() != len(want) || uint64(set.Bytes()) != m.bytes() { //nolint:gosec // a size
		return fmt.Errorf("found %d versions, and counted %d of %d bytes; want %d of %d", len(got), set.Count(), set.Bytes(), len(m), m.bytes())
	}

	var buffer []byte
	for i, w := range want {
		v := got[i].Stored(&buffer)
		isSame := v.Kind == w.Kind && v.ID == w.ID && v.Number == w.Number && v.Until == w.Until && v.Removal == w.Removal
		if !isSame || !bytes.Equal(v.Object, w.Object) {
			return fmt.Errorf("got the version %v, want %v", &v, w)
		}
		if head := got[i].Head(&buffer); !bytes.HasPrefix(w.Object, head) || len(head) < len(records.Head(w.Object)) {
			return fmt.Errorf("version %d has the head %q", w.Number, head)
		}
	}
	return nil
}
