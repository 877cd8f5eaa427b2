package store_test

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"testing"
	"time"

	"holdfast/api"
	"holdfast/internal/model/id"
	"holdfast/internal/wire/jsonvalue"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

// BenchmarkVersions replaces each of some resources 75 times, and measures what their earlier versions cost to keep and to read.
func BenchmarkVersions(b *testing.B) {
	for _, c := range []struct {
		name        string
		items, size int
		isSimilar   bool
	}{{"similar", 1000, 400, true}, {"different", 1000, 400, false}, {"similar and large", 30, 20_000, true}} {
		b.Run(c.name, func(b *testing.B) {
			const rounds = 75
			entries, ids := replacements(b, c.items, rounds, c.size, c.isSimilar)
			follow := func() *storetest.Script {
				f := storetest.NewScript(b, "f", store.Options{MaxLog: 100, MaxRequests: 1})
				f.Feed(entries...)
				f.Forget()
				return f
			}

			before := heap()
			f := follow()
			perVersion := float64(heap()-before) / float64(c.items*rounds)
			b.Run("apply", func(b *testing.B) {
				for b.Loop() {
					follow()
				}
				b.ReportMetric(perVersion, "heap-B/version")
			})
			benchmarkReads(b, f.Store, ids[0])
			runtime.KeepAlive(entries)
		})
	}
}

// replacements returns the log of a leader that has written some resources again and again, one in each entry, and their IDs.
func replacements(b *testing.B, items, rounds, size int, isSimilar bool) (entries []state.Committed, ids []string) {
	s := storetest.NewLeader(b, "m", store.Options{NewID: id.NewSequence(time.Now).New, MaxLog: 100}).Auto(true)
	random, notes := rand.NewChaCha8([32]byte{}), make([]byte, size/2)
	ids = make([]string, items)
	for n := range items * (rounds + 1) {
		if !isSimilar || n == 0 {
			random.Read(notes) //nolint:errcheck,gosec // it cannot fail
		}
		payload := jsonvalue.Wrap(fmt.Appendf(nil, `{"Balance":%d,"Notes":"%x","Seen":%d}`, n, notes, n*7))

		_, err := s.Store.Update(b.Context(), func(tx *store.Tx) error {
			if old := store.Resources.Get(tx, ids[n%items]); old != nil {
				next := old.Copy()
				next.Payload = payload
				_, err := store.Resources.Update(tx, next)
				return err
			}
			r, err := store.Resources.Create(tx, &api.Resource{Kind: "a", Annotations: api.Annotations{Name: fmt.Sprint(n)}, Payload: payload})
			ids[n] = r.GetID()
			return err
		})
		if err != nil {
			b.Fatal(err)
		}
	}
	return s.Log(), ids
}

func benchmarkReads(b *testing.B, s *store.MemoryStore, one string) {
	log, table, snapshot := s.Log(), store.Resources.AnyTable, snapshotOf(b, s)
	for _, read := range []struct {
		name string
		run  func()
	}{
		{"versions of one", func() { drain(log.Versions(table, one)) }},
		{"once named", func() { drain(log.OnceNamed(table, "nobody")) }},
		{"changed specs", func() { log.ChangedSpecs(table, 0) }},
		{"revision at", func() { log.RevisionAt(storetest.Start()) }},
		{"timeline", func() { drain(log.SpecChanges(table, "")) }},
		{"search of the timeline", func() {
			for c := range log.SpecChanges(table, "") {
				c.By()
				c.Name()
			}
		}},
		{"save", func() { s.Image().Save(&discard{}) }}, //nolint:errcheck,gosec // discard does not fail
		{"restore", func() { storetest.NewScript(b, "r", store.Options{}).Restore(snapshot) }},
	} {
		b.Run(read.name, func(b *testing.B) {
			for b.Loop() {
				read.run()
			}
		})
	}
}

func drain[T any](all func(func(T) bool)) { all(func(T) bool { return true }) }
