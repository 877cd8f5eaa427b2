package listen

import (
	"errors"
	"net"

	"holdfast/internal/host/hostaddr"
	"holdfast/internal/host/settings"
)

// sourceFor returns the IP address from which this machine reaches a HOST:PORT. A UDP socket gets it when it is connected, and nothing
// is sent.
func sourceFor(addr string) (string, error) {
	conn, err := net.Dial("udp", addr) //nolint:noctx // it does not wait for the other side
	if err != nil {
		return "", err
	}
	host, _, err := net.SplitHostPort(conn.LocalAddr().String())
	return host, errors.Join(err, conn.Close())
}

// defaultHost returns this machine's address on the default route. The address that it asks for belongs to nobody.
func defaultHost() (string, error) { return sourceFor("192.0.2.1:9") }

// HostTowards returns the IP address of this machine for peers at some addresses. If one of them is on this machine, it is that one's.
func HostTowards(peers ...string) (host string, err error) {
	err = errors.New("there is no peer")
	for _, peer := range peers {
		source, failed := sourceFor(peer)
		switch peerHost, _, _ := net.SplitHostPort(peer); {
		case failed == nil && source == peerHost:
			return source, nil
		case host == "":
			host, err = source, failed
		}
	}
	return host, err
}

// RememberHost makes the host of an address the one that AdvertisedIn returns from now on.
func RememberHost(stateDir, addr string) error {
	host, _, err := net.SplitHostPort(addr)
	if usual, _ := defaultHost(); err != nil || host == usual {
		return err
	}
	return settings.Update(stateDir, settings.Values{settings.DetectedHost: host})
}

// AdvertisedIn is Advertised for a manager with a state directory. It prefers the address that the manager has had, as long as the machine
// has it, and then the one on the route to the manager at join, which may be empty.
func AdvertisedIn(stateDir, listen, join string) (string, error) {
	host, port, err := net.SplitHostPort(listen)
	if err != nil || !hostaddr.IsWildcard(host) {
		return Advertised(listen)
	}
	stored, err := settings.Read(stateDir)
	if err != nil {
		return "", err
	}
	host = stored[settings.DetectedHost]
	if host != "" && hostaddr.IsOwn(host) {
		return net.JoinHostPort(host, port), nil
	}
	if join == "" {
		return Advertised(listen)
	}
	// A loopback address is of no use to the other machines.
	host, err = HostTowards(join)
	if err != nil || net.ParseIP(host).IsLoopback() {
		return Advertised(listen)
	}
	addr := net.JoinHostPort(host, port)
	return addr, RememberHost(stateDir, addr)
}
