package member

import (
	"errors"
	"math"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/status"

	"holdfast/internal/wire/connection"
)

// dial returns a connection to a manager of the swarm. It sends no pings, because SwarmKit's servers end connections that ping more often
// than every five minutes.
func dial(addr string, creds credentials.TransportCredentials) (*grpc.ClientConn, error) {
	never := keepalive.ClientParameters{Time: math.MaxInt64}
	return connection.New(addr, creds, time.Second, grpc.WithKeepaliveParams(never))
}

// conns keeps a connection to each manager. Its methods may be called from any goroutine.
type conns struct {
	creds credentials.TransportCredentials

	mu  sync.Mutex
	all map[string]*grpc.ClientConn
}

func (c *conns) to(addr string) (*grpc.ClientConn, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if conn := c.all[addr]; conn != nil {
		return conn, nil
	}
	conn, err := dial(addr, c.creds)
	if err == nil {
		c.all[addr] = conn
	}
	return conn, err
}

func (c *conns) close() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	var errs []error
	for _, conn := range c.all {
		errs = append(errs, conn.Close())
	}
	c.all = map[string]*grpc.ClientConn{}
	return errors.Join(errs...)
}

// saysRemoved reports whether SwarmKit refused a call because the caller's node was removed.
func saysRemoved(err error) bool {
	s := status.Convert(err)
	return s.Code() == codes.PermissionDenied && strings.Contains(s.Message(), "was removed from swarm")
}
