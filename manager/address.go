package manager

import (
	"cmp"
	"context"
	"net"
	"time"

	"holdfast/internal/ca"
	"holdfast/internal/host/hostaddr"
	"holdfast/internal/host/settings"
	"holdfast/internal/manager/auth/certificates"
	"holdfast/internal/manager/member/listen"
)

// addressPoll is the time between two checks whether the machine still has the manager's address.
const addressPoll = 5 * time.Second

// followAddress advertises the machine's new address when it loses the one that this manager has chosen, until ctx ends. It returns to the
// usual address when that is back, because the other nodes may not reach the machine on another network. It leaves alone an address that
// the configuration or ctl member update has set.
func (m *Manager) followAddress(ctx context.Context) error {
	if m.cfg.Advertise != "" || !hostaddr.IsWildcard(hostaddr.Host(m.cfg.Remote)) {
		return nil
	}
	stored, _ := settings.Read(m.cfg.StateDir) // Open has checked the file
	chosen, wasMissing := m.member.Addr(), false
	usual := net.JoinHostPort(cmp.Or(stored[settings.DetectedHost], hostaddr.Host(chosen)), hostaddr.Port(chosen))
	for {
		select {
		case <-time.After(addressPoll):
		case <-ctx.Done():
			return nil
		}
		if m.member.Addr() != chosen {
			return nil
		}
		next, isMissing := chosen, !hostaddr.IsOwn(hostaddr.Host(chosen))
		if hostaddr.IsOwn(hostaddr.Host(usual)) {
			next = usual
		} else if isMissing && wasMissing { // the renewal of a lease can remove an address for a moment
			if addr, err := listen.Advertised(m.listeners.Addr()); err == nil {
				next = addr
			}
		}
		wasMissing = isMissing && next == chosen
		if next != chosen {
			chosen = next
			m.member.Advertise(next)
		}
	}
}

// locate returns the advertised host, and the root that signs the certificate for it. The root is nil until the state is loaded.
func (m *Manager) locate() (host string, signer *ca.Root) {
	member := m.opened.Load()
	if member == nil {
		return "", nil
	}
	cluster := member.Cluster()
	if cluster == nil {
		return "", nil
	}
	return hostaddr.Host(member.Addr()), certificates.Signer(cluster)
}
