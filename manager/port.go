package manager

import (
	"net"

	"holdfast/internal/host/hostaddr"
	"holdfast/internal/host/settings"
	"holdfast/internal/manager/member/listen"
	"holdfast/internal/manager/server/receive"
)

// keepsPort reports whether the manager chooses its own port, and must use the same one at its next start.
func (c *Config) keepsPort() bool { return c.embedded && hostaddr.Port(c.Remote) == "0" }

// openListeners listens on the control socket and on the remote port. A manager that has chosen a port before returns to it.
func (m *Manager) openListeners(strangers *receive.Strangers) (*listen.Listeners, error) {
	open := func(remote string) (*listen.Listeners, error) { return listen.Open(m.cfg.Control, remote, strangers) }
	if !m.cfg.keepsPort() {
		return open(m.cfg.Remote)
	}
	stored, err := settings.Read(m.cfg.StateDir)
	if err != nil {
		return nil, err
	}
	port := stored[settings.ChosenPort]
	if port == "" {
		return open(m.cfg.Remote)
	}
	l, unavailable := open(net.JoinHostPort(hostaddr.Host(m.cfg.Remote), port))
	if unavailable == nil {
		return l, nil
	}
	// Any process may have got the port meanwhile. A manager that moves still finds the members that have not moved.
	l, err = open(m.cfg.Remote)
	if err == nil {
		m.cfg.Logger.Warn("this manager's former port is not available, so it has a new address; set a fixed port in Config.Remote",
			"addr", l.Addr(), "err", namingFields(unavailable))
	}
	return l, err
}

// storePort stores the port for the next start. It must follow the opening of the log, because a directory that has only settings is
// neither empty nor a member's.
func (m *Manager) storePort() error {
	if !m.cfg.keepsPort() {
		return nil
	}
	return settings.Update(m.cfg.StateDir, settings.Values{settings.ChosenPort: hostaddr.Port(m.listeners.Addr())})
}
