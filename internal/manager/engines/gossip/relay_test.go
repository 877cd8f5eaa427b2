package gossip

import (
	"bytes"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/memberlist"
)

func named(name string) *memberlist.Node {
	return &memberlist.Node{Name: name, Addr: net.IPv4(10, 0, 0, 1), Port: 7946}
}

// inNetwork and inGossip are events as engines encode them: engine "e" joins or leaves network "n", or the gossip itself.
func inNetwork(kind, at byte) []byte {
	return []byte{8, 1, 18, 10, 8, kind, 16, at, 26, 1, 'e', 34, 1, 'n'}
}

func inGossip(kind, at byte) []byte { return []byte{8, 6, 18, 7, 8, kind, 16, at, 26, 1, 'e'} }

// state is what another member knows: that "e" is in network "n", or was.
func state(left, at byte) []byte {
	return []byte{8, 3, 18, 17, 8, at, 18, 10, 10, 1, 'n', 16, at, 26, 1, 'e', 32, left, 26, 1, 'm'}
}

// A member passes on what is news, and nothing else. It tells newcomers which engine is in which network.
func TestRelay(t *testing.T) {
	const joins, leaves = 1, 2
	synctest.Test(t, func(t *testing.T) {
		r := newRelay("own", 4)
		r.NotifyJoin(named("own"))
		r.NotifyMsg(inNetwork(joins, 1))
		if sent := r.GetBroadcasts(2, 1400); sent != nil {
			t.Errorf("it passes on an event of an engine that is unknown: %x", sent)
		}
		r.NotifyJoin(named("e"))
		for _, c := range []struct {
			name    string
			message []byte
			news    bool
			knows   []event
		}{
			{"leaves a network that is unknown", inNetwork(leaves, 4), false, nil},
			{"joins a network", inNetwork(joins, 5), true, []event{{"e", "n", 5, false}}},
			{"the same again", inNetwork(joins, 5), false, []event{{"e", "n", 5, false}}},
			{"an older event", inNetwork(leaves, 4), false, []event{{"e", "n", 5, false}}},
			{"leaves it", inNetwork(leaves, 6), true, []event{{"e", "n", 6, true}}},
			{"neither joins nor leaves", inNetwork(3, 9), false, []event{{"e", "n", 6, true}}},
			{"joins the gossip", inGossip(joins, 7), true, []event{{"e", "n", 6, true}}},
			{"joined it earlier", inGossip(joins, 6), false, []event{{"e", "n", 6, true}}},
			{"a message that is cut off", inNetwork(joins, 9)[:9], false, []event{{"e", "n", 6, true}}},
			{"a message of another kind", []byte{8, 2, 18, 0}, false, []event{{"e", "n", 6, true}}},
		} {
			r.NotifyMsg(c.message)
			sent := r.GetBroadcasts(2, 1400)
			if c.news != (len(sent) == 1 && bytes.Equal(sent[0], c.message)) || !c.news && sent != nil {
				t.Errorf("%s: it sends %x", c.name, sent)
			}
			for sent != nil { // the same, a few times
				sent = r.GetBroadcasts(2, 1400)
			}
			r.check(t, c.name, c.knows...)
		}
		r.MergeRemoteState(state(0, 8), true)
		r.check(t, "another member knows better", event{"e", "n", 8, false})
		r.MergeRemoteState(state(1, 9), false)
		time.Sleep(forgetAfter + time.Second)
		r.check(t, "left long ago")
		r.MergeRemoteState(state(1, 9), false)
		r.check(t, "another member still knows that")
		r.MergeRemoteState(state(0, 10), false)
		r.NotifyLeave(named("e"))
		r.check(t, "the engine is gone")
	})
}

// check compares what a member tells others.
func (r *relay) check(t *testing.T, when string, want ...event) {
	t.Helper()
	kind, data, err := open(r.LocalState(false))
	if err != nil || kind != pushPull {
		t.Fatalf("%s: a state of type %d, %v", when, kind, err)
	}
	all, err := decodeState(data)
	if err != nil || all[0].node != "own" || len(all)-1 != len(want) || len(want) > 0 && all[1] != want[0] {
		t.Errorf("%s: it tells %v, %v, want %v", when, all, err, want)
	}
}

// An engine that asks for the contents of networks gets an answer that is later than its request.
func TestAnswer(t *testing.T) {
	r := newRelay("own", 4)
	r.NotifyJoin(named("e"))
	ask := []byte{8, 4, 18, 10, 8, 5, 16, 1, 26, 1, 'e', 34, 1, 'n'}
	r.NotifyMsg(ask)
	r.NotifyMsg(ask) // still busy with the first one
	a := <-r.answers
	want := []byte{8, 4, 18, 16, 8, 6, 26, 3, 'o', 'w', 'n', 34, 1, 'n', 42, 4, 8, 5, 18, 0}
	if a.to.Name != "e" || !bytes.Equal(a.message, want) || len(r.answers) > 0 {
		t.Errorf("it answers %s with %x, want %x", a.to.Name, a.message, want)
	}
}

// FuzzRelay lets a member hear anything. That must not stop the manager, and what it sends must be a message that others understand.
func FuzzRelay(f *testing.F) {
	for _, message := range [][]byte{inNetwork(1, 5), inGossip(2, 5), state(0, 5), {8, 4, 18, 10, 8, 5, 16, 1, 26, 1, 'e', 34, 1, 'n'}} {
		f.Add(message)
	}
	f.Fuzz(func(t *testing.T, message []byte) {
		r := newRelay("own", 4)
		r.NotifyJoin(named("e"))
		r.NotifyMsg(message)
		r.MergeRemoteState(message, false)
		for _, sent := range append(r.GetBroadcasts(2, 1<<20), r.LocalState(false)) {
			if kind, _, err := open(sent); err != nil || kind == 0 {
				t.Errorf("it sends %x: type %d, %v", sent, kind, err)
			}
		}
	})
}
