package store_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"log"
	"strings"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// alone stands in for the raft node: it commits each proposal at once.
type alone struct {
	store *store.MemoryStore
	index uint64
}

const term = 1

func (a *alone) ReadIndex(context.Context) error { return nil }

func (a *alone) Wake() {
	for entry := a.store.Next(term); entry != nil; entry = a.store.Next(term) {
		a.commit(entry)
	}
}

func (a *alone) commit(entry []byte) {
	a.index++
	check(a.store.Apply([]state.Committed{{Index: a.index, Term: term, Data: entry}}))
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func Example() {
	node := &alone{}
	s, err := store.New(store.Options{
		ClusterID: "example", Proposer: node, Clock: time.Now,
		NewID:    func() string { return strings.ToLower(rand.Text()[:25]) },
		NewTxnID: func() []byte { return []byte(rand.Text()[:16]) },
	})
	check(err)
	node.store = s
	s.Elected(term)
	node.commit(nil) // a leader writes once it has applied an entry of its own term

	watcher, err := s.ViewAndWatch(10, func(store.ReadTx) error { return nil }, holdfast.Kind_KIND_CONFIG)
	check(err)

	result, err := s.Update(context.Background(), func(tx *store.Tx) error {
		_, err := store.Configs.Create(tx, &api.Config{Spec: api.ConfigSpec{Annotations: api.Annotations{Name: "motd"}, Data: []byte("hello")}})
		return err
	})
	check(err)
	fmt.Printf("revision %d has %s\n", result.Revision, store.Configs.Get(s.Root(), result.IDs[0]).Spec.Data)

	if change, ok := (<-watcher.Events()).(state.EventChange); ok {
		fmt.Println(change.Action(), change.New.Annotated().Name)
	}
	check(s.Close())
	// Output:
	// revision 1 has hello
	// STORE_ACTION_CREATE motd
}
