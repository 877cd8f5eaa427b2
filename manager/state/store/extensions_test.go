package store_test

import (
	"errors"
	"testing"

	"holdfast/api"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

// An extension is decoded once, and every view still finds its own version.
func TestExtensionsStayDecoded(t *testing.T) {
	s := storetest.New(t)
	find := func(tx store.ReadTx) *api.Extension {
		found, err := store.Extensions.FindAll(tx, store.ByName("Widget"))
		if err != nil {
			t.Fatal(err)
		}
		return append(found, nil)[0]
	}
	errDiscarded := errors.New("discarded")
	describe := func(text string, result error) uint64 {
		done, err := s.Update(t.Context(), func(tx *store.Tx) (err error) {
			if e := find(tx).Copy(); e == nil {
				_, err = store.Extensions.Create(tx, &api.Extension{Annotations: api.Annotations{Name: "widget"}, Description: text})
			} else {
				e.Description = text
				_, err = store.Extensions.Update(tx, e)
			}
			if got := find(tx).GetDescription(); got != text {
				t.Errorf("the transaction that writes %q finds %q", text, got)
			}
			return errors.Join(err, result)
		})
		if !errors.Is(err, result) {
			t.Fatal(err)
		}
		return done.Revision
	}

	first := describe("first", nil)
	s.DropDecoded()
	if a, b := find(s.Root()), find(s.Root()); a != b {
		t.Error("the extension was decoded twice")
	}

	describe("second", nil)
	describe("discarded", errDiscarded)
	past, err := s.At(first)
	if err != nil {
		t.Fatal(err)
	}
	if now, then := find(s.Root()).Description, find(past).Description; now != "second" || then != "first" {
		t.Errorf("the extension is %q, and was %q", now, then)
	}
}
