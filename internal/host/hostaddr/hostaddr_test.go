package hostaddr

import (
	"errors"
	"net"
	"syscall"
	"testing"
)

func TestKindsOfHosts(t *testing.T) {
	for _, c := range []struct {
		addr               string
		wildcard, loopback bool
	}{
		{":2377", true, false},
		{"0.0.0.0:2377", true, false},
		{"[::]:2377", true, false},
		{"127.0.0.2:2377", false, true},
		{"[::1]:2377", false, true},
		{"localhost:2377", false, true},
		{"192.0.2.10:2377", false, false},
	} {
		host := Host(c.addr)
		if IsWildcard(host) != c.wildcard || IsLoopback(host) != c.loopback || Port(c.addr) != DefaultPort {
			t.Errorf("%s: wildcard %t, loopback %t, port %s", c.addr, IsWildcard(host), IsLoopback(host), Port(c.addr))
		}
	}
}

func TestCheckListen(t *testing.T) {
	l, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close() //nolint:errcheck // it has served nothing
	if err := CheckListen(l.Addr().String()); !errors.Is(err, syscall.EADDRINUSE) {
		t.Errorf("a port that is in use: %v", err)
	}
	if err := CheckListen("127.0.0.1:0"); err != nil {
		t.Errorf("a free port: %v", err)
	}
}
