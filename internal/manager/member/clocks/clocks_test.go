package clocks_test

import (
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/manager/member/clocks"
)

func TestCheck(t *testing.T) {
	const h = time.Hour
	type peer struct {
		offset  time.Duration
		stepped bool
	}
	for name, c := range map[string]struct {
		step       time.Duration
		voters     int
		peers      []peer
		trusted    bool
		difference time.Duration
	}{
		"alone":                          {0, 1, nil, true, 0},
		"alone, a small step":            {30 * time.Second, 1, nil, true, 0},
		"alone, a step ahead":            {h, 1, nil, false, 0},
		"alone, a step back":             {-h, 1, nil, false, 0},
		"all agree":                      {0, 3, []peer{{}, {offset: 50 * time.Second}}, true, 0},
		"another one is wrong":           {0, 3, []peer{{}, {offset: h}}, true, 0},
		"wrong from the start":           {0, 3, []peer{{offset: -h}, {offset: -h}}, false, h},
		"a step away from the others":    {-h, 3, []peer{{}, {}}, false, -h},
		"a step towards the others":      {h, 3, []peer{{offset: h}}, true, 0},
		"all have stepped":               {h, 3, []peer{{h, true}, {h, true}}, false, 0},
		"two disagree":                   {0, 2, []peer{{offset: h}}, true, 0},
		"a step, and the others are off": {h, 3, nil, false, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			var offset time.Duration
			clock := func() time.Time { return time.Now().Add(offset) }
			w := clocks.NewWatch(clock)
			offset = c.step
			if large := c.step.Abs() > clocks.MaxDifference; w.Distrusts(clock()) != large {
				t.Errorf("%s: a step must be noticed before the next check", name)
			}
			var peers []clocks.Peer
			for i, p := range c.peers {
				peers = append(peers, clocks.Peer{RaftID: uint64(i + 1), Time: time.Now().Add(p.offset), Stepped: p.stepped}) //nolint:gosec // small
			}
			v, changed := w.Check(c.voters, peers)
			if v.Trusted != c.trusted || v.Difference != c.difference || (v.Successor != 0) != (c.difference != 0) {
				t.Errorf("%s: got %+v", name, v)
			}
			if changed != (c.step != 0 || !c.trusted) || w.Distrusts(clock()) == c.trusted {
				t.Errorf("%s: changed is %v, and Distrusts %v", name, changed, w.Distrusts(clock()))
			}
		})
	}
}

func TestTrustReturnsAfterTheLastStep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var offset time.Duration
		w := clocks.NewWatch(func() time.Time { return time.Now().Add(offset) })
		for _, offset = range []time.Duration{time.Hour, 0} {
			w.Check(1, nil)
			time.Sleep(clocks.Probation - time.Second)
			if v, _ := w.Check(1, nil); v.Trusted {
				t.Fatalf("trusted too early: %+v", v)
			}
		}
		changed := w.Changed()
		time.Sleep(time.Second)
		if v, _ := w.Check(1, nil); !v.Trusted || v.Step != 0 {
			t.Errorf("got %+v", v)
		}
		select {
		case <-changed:
		default:
			t.Error("nobody was told")
		}
	})
}

func TestNewClockIsNotConfirmed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		alone, witnessed := clocks.NewWatch(time.Now), clocks.NewWatch(time.Now)
		alone.Check(1, nil)
		witnessed.Check(3, []clocks.Peer{{RaftID: 1, Time: time.Now()}})
		if !alone.Doubts(time.Now()) || alone.Distrusts(time.Now()) || witnessed.Doubts(time.Now()) {
			t.Errorf("alone: %+v, with a witness: %+v", alone.Assessment(), witnessed.Assessment())
		}
		time.Sleep(clocks.Probation)
		if _, changed := alone.Check(1, nil); changed || alone.Doubts(time.Now()) {
			t.Errorf("later: %+v, changed: %v", alone.Assessment(), changed)
		}
	})
}
