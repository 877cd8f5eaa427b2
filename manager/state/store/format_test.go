package store_test

import (
	"fmt"
	"strings"
	"testing"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

// A write that needs a newer format than the cluster's is refused and changes nothing.
func TestNeeds(t *testing.T) {
	s := storetest.NewLeader(t, "m", store.Options{}).Auto(true)
	for format, refused := range map[uint32]bool{0: false, store.Format: false, store.Format + 1: true} {
		_, err := s.Store.Update(t.Context(), func(tx *store.Tx) error { return tx.Needs(format, "volumes") })
		if errkind.Is(err, errkind.Refused) != refused || (err != nil) != refused {
			t.Errorf("format %d: %v", format, err)
		}
		if refused && (!strings.Contains(err.Error(), fmt.Sprint("volumes need cluster format ", format)) || errkind.Hint(err) == "") {
			t.Errorf("the error does not say what is needed: %v", err)
		}
	}
}

// An entry or snapshot in a format that this build cannot read is recognized without decoding the rest, and is never
// applied.
func TestNewerFormat(t *testing.T) {
	newer, err := (&holdfast.Entry{Transactions: [][]byte{[]byte("not decoded")}, Compact: 7, Format: store.Format + 1}).Marshal()
	if err != nil {
		t.Fatal(err)
	}
	header, err := (&holdfast.SnapshotHeader{Revision: 7, Format: store.Format + 1}).Marshal()
	if err != nil {
		t.Fatal(err)
	}
	s := storetest.NewLeader(t, "m", store.Options{})
	for what, err := range map[string]error{
		"entry": store.CheckEntry(newer), "snapshot": store.CheckSnapshot(header),
		"apply": s.Store.Apply([]state.Committed{{Index: 2, Term: 1, Data: newer}}),
	} {
		if !errkind.Is(err, errkind.Refused) || !strings.Contains(err.Error(), "format") || errkind.Hint(err) == "" {
			t.Errorf("%s: %v", what, err)
		}
	}
	if at := s.Store.Applied(); at.Index != 1 {
		t.Errorf("entry %d was applied", at.Index)
	}
}

// Only the entry that raises the format has its format field set.
func TestRaisingEntry(t *testing.T) {
	s := storetest.NewLeader(t, "m", store.Options{}).Auto(true)
	for _, change := range []func(tx *store.Tx) error{
		func(tx *store.Tx) error {
			_, err := store.Clusters.Create(tx, &api.Cluster{ID: "c", Format: store.Format})
			return err
		},
		func(tx *store.Tx) error {
			c := store.Clusters.Get(tx, "c").Copy()
			c.FIPS = true
			_, err := store.Clusters.Update(tx, c)
			return err
		},
	} {
		if _, err := s.Store.Update(t.Context(), change); err != nil {
			t.Fatal(err)
		}
	}
	log := s.Log()
	for i, want := range []uint32{store.Format, 0} {
		var entry holdfast.Entry
		if err := entry.Unmarshal(log[len(log)-2+i].Data); err != nil || entry.Format != want {
			t.Errorf("entry %d says format %d, want %d, %v", i, entry.Format, want, err)
		}
	}
}

func FuzzCheckEntry(f *testing.F) {
	data, err := (&holdfast.Entry{Transactions: [][]byte{{1}}, Format: 9}).Marshal()
	if err != nil {
		f.Fatal(err)
	}
	f.Add(data)
	f.Fuzz(func(t *testing.T, data []byte) {
		var entry holdfast.Entry
		if entry.Unmarshal(data) == nil && entry.Format > store.Format && store.CheckEntry(data) == nil {
			t.Errorf("an entry of format %d was accepted", entry.Format)
		}
	})
}

// The keys of indexes are replicated, so members that do not have the same indexes must not have the same format.
func TestIndexesOfFormat(t *testing.T) {
	const format, want = 8, "node: name role membership held; service: name network secret config port depends-on stack held; " +
		"task: name service node service-slot service-state state desired-state network secret config volume held endpoint; " +
		"network: name stack held ingress; cluster: name; " +
		"secret: name stack; resource: name kind expires session owner deleting; extension: name; config: name stack; " +
		"volume: name group driver; release: name stack; swarm: name; local-volume: name node writer copying; "
	got := ""
	for _, table := range store.Tables() {
		got += table.Noun() + ":"
		for _, f := range table.Describe().Fields {
			if !f.Scan && f.Name != kinds.FieldID {
				got += " " + f.Name
			}
		}
		got += "; "
	}
	if got != want || store.Format != format {
		t.Errorf("the indexes of format %d are\n%s\nThose of format %d were\n%s\nChange this test only if no release has store.Format yet",
			store.Format, got, format, want)
	}
}
