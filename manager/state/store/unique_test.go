package store_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

// seating is two members that store bookings with a label "seat". Transactions stay in the leader's queue until a step commits them.
type seating struct {
	t                *testing.T
	r                *rand.Rand
	leader, follower *storetest.Script
	term             uint64
	refusals         int
}

func seats() []string {
	return []string{"", "1", "2", "A", "a", strings.Repeat("long", 99) + "1", strings.Repeat("long", 99) + "2"}
}

// bySeat returns the names of the bookings with each value.
func bySeat(tx store.ReadTx) map[string][]string {
	all := map[string][]string{}
	found, _ := store.Resources.FindAll(tx, store.All())
	for _, r := range found {
		if seat, ok := r.Annotations.Labels["seat"]; ok && r.Kind == "Booking" {
			all[seat] = append(all[seat], r.Annotations.Name)
		}
	}
	return all
}

func breaksUniqueness(tx store.ReadTx) bool {
	declared := store.Extensions.Get(tx, "booking").GetIndexedLabels()
	isShared := func(names []string) bool { return len(names) > 1 }
	return len(declared) > 0 && declared[0].Unique && slices.ContainsFunc(slices.Collect(maps.Values(bySeat(tx))), isShared)
}

// changeSeating makes one random change, which may be a declaration.
func changeSeating(tx *store.Tx, r *rand.Rand) (err error) {
	if r.IntN(6) == 0 {
		e := store.Extensions.Get(tx, "booking").Copy()
		e.IndexedLabels = [][]api.IndexedLabel{nil, {{Key: "seat"}}, {{Key: "seat", Unique: true}}, {{Key: "seat", Unique: true}}}[r.IntN(4)]
		_, err = store.Extensions.Update(tx, e)
		return err
	}

	name := fmt.Sprint(r.IntN(6))
	next := &api.Resource{Kind: []string{"Booking", "other"}[len(strings.Trim(name, "01234"))], Annotations: api.Annotations{Name: name}}
	stored, _ := store.Resources.FindAll(tx, store.ByName(name))
	if len(stored) > 0 {
		next = stored[0].Copy()
	}
	next.Annotations.Labels = map[string]string{[]string{"seat", "seat", "row"}[r.IntN(3)]: seats()[r.IntN(len(seats()))]}

	switch {
	case len(stored) == 0:
		_, err = store.Resources.Create(tx, next)
	case r.IntN(4) == 0:
		_, err = store.Resources.Delete(tx, next.ID)
	default:
		_, err = store.Resources.Update(tx, next)
	}
	return err
}

// write proposes a transaction, which must be refused if and only if its result has a duplicate.
func (s *seating) write() {
	seed, isWrong := s.r.Uint64(), false
	_, err := s.leader.Store.Update(store.WithQueued(s.t.Context(), &store.Queued{}), func(tx *store.Tx) error {
		r := rand.New(rand.NewPCG(seed, 0))
		for range 1 + r.IntN(3) {
			if err := changeSeating(tx, r); err != nil {
				return err
			}
		}
		isWrong = breaksUniqueness(tx)
		return nil
	})

	if isWrong {
		s.refusals++
	}
	if isWrong != errkind.Is(err, errkind.Refused) || (err != nil && !isWrong) {
		s.t.Fatalf("the result has a duplicate: %t, and the error is: %v", isWrong, err)
	}
}

// elect lets the follower lead. The transactions in the queue are lost.
func (s *seating) elect() {
	s.leader.Store.Lost(s.term)
	s.follower.Feed(s.leader.Log()...)
	s.leader, s.follower = s.follower, s.leader
	s.term++
	s.leader.Elect(s.term)
}

// refound goes on from the follower's state, which may be an earlier one.
func (s *seating) refound() {
	incarnation := store.NextIncarnation(storetest.Start(), s.leader.Store.Root().Revision())
	image, err := s.follower.Store.Refound(incarnation, holdfast.Peer{RaftID: s.term})
	if err != nil {
		s.t.Fatal(err)
	}

	backup := storetest.Save(s.t, image)
	s.term += 2
	s.start()
	s.leader.Restore(backup)
	s.follower.Restore(backup)
	s.leader.Elect(s.term)
}

func (s *seating) start() {
	options := store.Options{MaxLog: 5}
	s.leader = storetest.NewScript(s.t, fmt.Sprint("a", s.term, "x"), options)
	s.follower = storetest.NewScript(s.t, fmt.Sprint("b", s.term, "x"), options)
}

// check compares the index of a member with a scan, at a recent revision.
func (s *seating) check(member *storetest.Script) {
	tx, err := member.Store.At(member.Store.Root().Revision() - s.r.Uint64N(3))
	if err != nil {
		return
	}
	if breaksUniqueness(tx) {
		s.t.Fatalf("revision %d has a duplicate: %v", tx.Revision(), bySeat(tx))
	}

	for seat, want := range bySeat(tx) {
		search, ok := store.SearchLabel(tx, "booking", "seat", []string{seat})
		if isDeclared := len(store.Extensions.Get(member.Store.Root(), "booking").IndexedLabels) > 0; ok != isDeclared {
			s.t.Fatalf("the label is declared: %t, and has an index: %t", isDeclared, ok)
		}
		if !ok {
			return
		}

		var got []string
		for o := range search.Candidates() {
			if value, has := o.Annotated().Labels["seat"]; has && value == seat {
				got = append(got, o.Annotated().Name)
			}
		}
		if !slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))) {
			s.t.Fatalf("at revision %d, the index has %v for %q, want %v", tx.Revision(), got, seat, want)
		}
	}
}

func TestUniqueLabelsHaveNoDuplicates(t *testing.T) {
	refusals := 0
	for seed := range uint64(40) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			s := &seating{t: t, r: rand.New(rand.NewPCG(seed, 0)), term: 1}
			s.start()
			s.leader.Elect(s.term)
			_, err := s.leader.Auto(true).Store.Update(t.Context(), func(tx *store.Tx) error {
				_, err := store.Extensions.Create(tx, &api.Extension{ID: "booking", Annotations: api.Annotations{Name: "booking"}})
				return err
			})
			if err != nil {
				t.Fatal(err)
			}
			s.follower.Feed(s.leader.Auto(false).Log()...)

			for range 300 {
				switch n := s.r.IntN(100); {
				case n < 60:
					s.write()
				case n < 80:
					s.leader.Commit()
				case n < 90:
					s.follower.Feed(s.leader.Log()...)
				case n < 93:
					s.follower.Restore(storetest.Save(t, s.leader.Store.Image()))
				case n < 98:
					s.elect()
				default:
					s.refound()
				}
				s.check([]*storetest.Script{s.leader, s.follower}[s.r.IntN(2)])
			}
			refusals += s.refusals
		})
	}
	if refusals == 0 {
		t.Error("no transaction has tried to make a duplicate")
	}
}
