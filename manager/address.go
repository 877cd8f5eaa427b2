package manager

import (
	"context"
	"time"

	"holdfast/internal/hostaddr"
	"holdfast/manager/internal/listen"
)

// addressPoll is the time between two checks whether the machine still has the manager's address.
const addressPoll = 5 * time.Second

// followAddress advertises the machine's new address when it loses the one that this manager has chosen, until ctx ends. It leaves alone an
// address that the configuration or ctl member update has set.
func (m *Manager) followAddress(ctx context.Context) error {
	if m.cfg.Advertise != "" || !hostaddr.IsWildcard(hostaddr.Host(m.cfg.Remote)) {
		return nil
	}
	for chosen, wasMissing := m.member.Addr(), false; ; {
		select {
		case <-time.After(addressPoll):
		case <-ctx.Done():
			return nil
		}
		isMissing := m.member.Addr() == chosen && !hostaddr.IsOwn(hostaddr.Host(chosen))
		if isMissing && wasMissing { // the renewal of a lease can remove an address for a moment
			if addr, err := listen.AdvertisedIn(m.cfg.StateDir, m.listeners.Addr(), ""); err == nil && addr != chosen {
				m.member.Advertise(addr)
				chosen, isMissing = addr, false
			}
		}
		wasMissing = isMissing
	}
}
