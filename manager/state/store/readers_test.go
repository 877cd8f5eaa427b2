package store_test

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"holdfast/api"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

const largeConfigs, largeConfigBytes = 100, 100_000

// withRemovedConfigs returns a store whose packed history has many large configs, and a revision at which they all existed.
func withRemovedConfigs(t *testing.T) (s *store.MemoryStore, then uint64) {
	s = storetest.NewLeader(t, "m", store.Options{}).Auto(true).Store
	write := func(fn func(tx *store.Tx, id string) (*api.Config, error)) {
		for i := range largeConfigs {
			if _, err := s.Update(t.Context(), func(tx *store.Tx) error { _, err := fn(tx, fmt.Sprint("c", i)); return err }); err != nil {
				t.Fatal(err)
			}
		}
	}
	write(func(tx *store.Tx, id string) (*api.Config, error) {
		spec := api.ConfigSpec{Annotations: api.Annotations{Name: id}, Data: []byte(strings.Repeat("x", largeConfigBytes))}
		return store.Configs.Create(tx, &api.Config{ID: id, Spec: spec})
	})
	then = s.Root().Revision()
	write(func(tx *store.Tx, id string) (*api.Config, error) { return store.Configs.Delete(tx, id) })
	return s, then
}

func TestReadersOfThePastShareOneCopy(t *testing.T) {
	s, then := withRemovedConfigs(t)
	var views []store.ReadTx
	for range 8 {
		tx, err := s.At(then)
		if err != nil {
			t.Fatal(err)
		}
		if found, err := store.Configs.FindAll(tx, store.ByName("c7")); err != nil || len(found) != 1 {
			t.Fatal(found, err)
		}
		views = append(views, tx)
		runtime.GC()
	}
	if got, one := store.UnpackedBytes(views, nil), largeConfigs*largeConfigBytes; got < one || got > one*11/10 {
		t.Errorf("eight readers hold %d bytes, and the removed configs have %d", got, one)
	}
}

func TestStalledWatchersHoldLittle(t *testing.T) {
	s, then := withRemovedConfigs(t)
	var held []store.Entry
	for range 8 {
		entries, _, err := s.Entries(then, make([]store.Entry, 0, 64))
		if err != nil || len(entries) == 0 {
			t.Fatal(err)
		}
		held = append(held, entries...)
		runtime.GC()
	}
	if got := store.UnpackedBytes(nil, held); got > 1<<20+2*largeConfigBytes {
		t.Errorf("eight watchers at one position hold %d bytes", got)
	}
}
