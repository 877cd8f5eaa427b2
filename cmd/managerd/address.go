package main

import (
	"context"
	"errors"
	"net"
	"path/filepath"
	"syscall"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"

	"holdfast/internal/host/hostaddr"
	"holdfast/internal/host/settings"
	"holdfast/internal/manager/member/listen"
	"holdfast/manager"
)

const (
	networkPoll = 500 * time.Millisecond
	// addressPatience is how long a manager waits for its former address, if the machine has another one. A boot may configure the
	// private network after the default route.
	addressPatience = 20 * time.Second
)

// awaitNetwork waits until the machine has the address that a manager needs. A boot may start the manager before the network is
// configured, and systemd does not restart a manager that has exited. A manager without state does not wait, because a person starts it.
func awaitNetwork(ctx context.Context, cfg *manager.Config) error {
	if !exists(filepath.Join(cfg.StateDir, "raft")) {
		return nil
	}
	former, err := formerHost(cfg)
	if err != nil {
		return err
	}
	for said, began := "", time.Now(); ; {
		missing := missingAddress(cfg, former)
		if missing == "" && former != "" && !hostaddr.IsOwn(former) {
			if time.Since(began) >= addressPatience {
				cfg.Logger.Warn("this machine no longer has the manager's former address, so the manager uses that of the default route; "+
					"to start without this delay, correct the stored settings", "former", former, "file", settings.Path(cfg.StateDir))
				return nil
			}
			missing = "this machine does not have the manager's former address " + former
		}
		if missing == "" {
			return nil
		}
		if missing != said {
			said = missing
			cfg.Logger.Warn("waiting for the network", "reason", missing)
			daemon.SdNotify(false, "STATUS=Waiting for the network: "+missing) //nolint:errcheck,gosec // the log has it, too
		}
		select {
		case <-time.After(networkPoll):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// formerHost returns the IP address that a manager prefers if it may choose its address, or "". It lets the manager choose if the stored
// address is one that the machine has or had. Any other address, such as that of a NAT gateway, stays as it is.
func formerHost(cfg *manager.Config) (string, error) {
	stored, err := settings.Read(cfg.StateDir)
	if err != nil || cfg.Follow || !hostaddr.IsWildcard(hostaddr.Host(cfg.Remote)) {
		return "", err
	}
	if cfg.Advertise == "" {
		return stored[settings.DetectedHost], nil
	}
	host := hostaddr.Host(cfg.Advertise)
	isStoredIP := cfg.Advertise == stored[settings.Advertise] && net.ParseIP(host) != nil
	wasOwn := isStoredIP && (host == stored[settings.DetectedHost] || hostaddr.IsOwn(host))
	if !wasOwn || hostaddr.Port(cfg.Advertise) != hostaddr.Port(cfg.Remote) {
		return "", nil
	}
	cfg.Advertise = ""
	return host, settings.Update(cfg.StateDir, settings.Values{settings.DetectedHost: host})
}

// missingAddress returns why a manager cannot start with the machine's present addresses, or "". Opening the manager reports other errors.
func missingAddress(cfg *manager.Config, former string) string {
	host := hostaddr.Host(cfg.Remote)
	if !hostaddr.IsWildcard(host) {
		err := hostaddr.CheckListen(net.JoinHostPort(host, "0"))
		if _, isUnknownName := errors.AsType[*net.DNSError](err); isUnknownName || errors.Is(err, syscall.EADDRNOTAVAIL) {
			return "this machine does not have the address " + host + "; if its address has changed, correct listen-remote-api"
		}
		return ""
	}
	if hasAddress := cfg.Advertise != "" || former != "" && hostaddr.IsOwn(former); hasAddress || hostaddr.Port(cfg.Remote) == "" {
		return ""
	}
	if _, err := listen.Advertised(cfg.Remote); err != nil {
		return "this machine has no default route; to start without one, set --advertise-remote-api"
	}
	return ""
}
