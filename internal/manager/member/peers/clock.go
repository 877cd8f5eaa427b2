package peers

import (
	"cmp"
	"context"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api/holdfast"
	"holdfast/internal/manager/member/clocks"
	"holdfast/internal/model/clusterstate"
	"holdfast/manager/state/store"
)

const (
	clockInterval = time.Second
	// clockReportLife is how long a peer's report of its clock counts. Peers report once a second.
	clockReportLife = 10 * time.Second
)

// WatchClock compares this manager's clock with the others' until ctx ends. A leader whose clock differs from the majority's hands
// leadership to a member of that majority.
func (m *Member) WatchClock(ctx context.Context) error {
	ticker := time.NewTicker(clockInterval)
	defer ticker.Stop()
	for {
		changed := m.Node.Changed()
		if v := m.checkClock(); v.Successor != 0 && m.Node.Leading() {
			limited, cancel := context.WithTimeout(ctx, HandoverTimeout)
			if err := m.Node.TransferTo(limited, v.Successor); err != nil {
				m.Logger.Debug("could not transfer leadership", "err", err)
			}
			cancel()
			changed = nil // do not try again at once
		}
		select {
		case <-changed:
		case <-ticker.C:
		case <-ctx.Done():
			return nil
		}
	}
}

// checkClock judges the clock, and logs a change of the verdict.
func (m *Member) checkClock() clocks.Assessment {
	voters, peers := 0, []clocks.Peer(nil)
	for _, p := range m.Store.Applied().Peers {
		if p.Learner {
			continue
		}
		voters++
		h, _ := m.Transport.Heard(p.RaftID)
		if c, age := h.Upkeep.GetClock(), time.Since(h.UpkeepAt); p.RaftID != m.RaftID && c != nil && age < clockReportLife {
			peers = append(peers, clocks.Peer{RaftID: p.RaftID, Time: store.Time(c.Time).Add(age), Stepped: c.Step != nil})
		}
	}
	was := m.Clocks.Assessment()
	v, changed := m.Clocks.Check(voters, peers)
	switch {
	case changed && !v.Trusted:
		m.Logger.Warn("this manager does not trust its clock: " + clusterstate.ClockProblem(m.ClockState()))
	case changed && !was.Trusted:
		m.Logger.Info("this manager trusts its clock again")
	}
	return v
}

// ClockState returns what this manager reports about its clock.
func (m *Member) ClockState() *holdfast.ClockState {
	v := m.Clocks.Assessment()
	now := m.Clock()
	// A step since the last check must not look like the time of a steady clock.
	c := &holdfast.ClockState{Time: store.Timestamp(now), Distrusted: !v.Trusted}
	if step := cmp.Or(m.Clocks.Unchecked(now), v.Step); step != 0 {
		c.Step = types.DurationProto(step)
	}
	if v.Difference != 0 {
		c.Difference = types.DurationProto(v.Difference)
	}
	return c
}
