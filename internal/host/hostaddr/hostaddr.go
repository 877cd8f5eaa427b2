// Package hostaddr says how an address relates to this machine.
//
//	if hostaddr.IsOwn(hostaddr.Host("192.0.2.10:2377")) {
//		…
//	}
package hostaddr

import (
	"context"
	"net"
	"slices"
	"time"
)

// DefaultPort is the port of a manager or a manager engine, unless it is configured. A Docker Engine assumes it.
const DefaultPort = "2377"

// lookupTimeout limits the wait for a name server.
const lookupTimeout = 3 * time.Second

// Host returns the host of HOST:PORT, or "" if the address has another form.
func Host(addr string) string {
	host, _, _ := net.SplitHostPort(addr) // it is empty after an error
	return host
}

// Port returns the port of HOST:PORT, or "" if the address has another form.
func Port(addr string) string {
	_, port, _ := net.SplitHostPort(addr) // it is empty after an error
	return port
}

// IsWildcard reports whether a host to listen on stands for every address of the machine.
func IsWildcard(host string) bool { return host == "" || net.ParseIP(host).IsUnspecified() }

// IsLoopback reports whether a host means the machine that uses it.
func IsLoopback(host string) bool { return host == "localhost" || net.ParseIP(host).IsLoopback() }

// IsOwn reports whether this machine has an IP address now. For a name, it reports whether the machine has one of the name's addresses.
func IsOwn(host string) bool {
	if IsLoopback(host) {
		return true
	}
	ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
	defer cancel()
	wanted, _ := net.DefaultResolver.LookupIP(ctx, "ip", host) // a name that cannot be resolved has no address
	own, _ := net.InterfaceAddrs()
	return slices.ContainsFunc(own, func(a net.Addr) bool {
		network, ok := a.(*net.IPNet)
		return ok && slices.ContainsFunc(wanted, network.IP.Equal)
	})
}

// CheckListen returns the error that listening on HOST:PORT causes.
func CheckListen(addr string) error {
	l, err := net.Listen("tcp", addr) //nolint:noctx // it does not wait
	if err != nil {
		return err
	}
	return l.Close()
}
