// Package listen has a manager's listeners, and the gRPC servers on them: first one that only says that it starts, then the real ones.
package listen

import (
	"net"

	"holdfast/errkind"
	"holdfast/internal/host/hostaddr"
)

// Advertised returns the HOST:PORT at which others reach a manager that listens on listen. If that is every address of
// the machine, it is the one that the machine uses to reach others.
func Advertised(listen string) (string, error) {
	host, port, err := net.SplitHostPort(listen)
	if err != nil {
		return "", errkind.Field("--listen-remote-api", "%q is not HOST:PORT: %v", listen, err)
	}
	if !hostaddr.IsWildcard(host) {
		return listen, nil
	}
	if host, err = defaultHost(); err != nil {
		return "", errkind.Field("--advertise-remote-api", "is required, since this machine has no route to other machines: %v", err).
			WithHint("for a cluster on this machine only, use 127.0.0.1:%s", port)
	}
	return net.JoinHostPort(host, port), nil
}

// CheckAddress fails unless addr is HOST:PORT.
func CheckAddress(flag, addr string) error {
	if _, _, err := net.SplitHostPort(addr); err != nil {
		return errkind.Field(flag, "%q is not HOST:PORT: %v", addr, err)
	}
	return nil
}
