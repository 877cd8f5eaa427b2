package client

import (
	"errors"
	"slices"
	"sync"

	"google.golang.org/grpc/connectivity"
)

// streamsPerLane is how many streams share a connection. A manager accepts 1,000 calls on each, and further ones wait. So long-lived
// streams must leave room for other calls, and for the probe of a silence.
const streamsPerLane = 500

// lanes are the connections to one manager. Unary calls use the first, and streams use the first that has room. gRPC disconnects a lane
// that has been idle for half an hour.
//
// Each watch has a stream of its own, because gRPC's flow control then keeps a slow loop from delaying the others.
type lanes struct {
	open func() (*endpoint, error) // returns the same endpoint with another connection

	mu       sync.Mutex
	all      []*lane
	isClosed bool
}

type lane struct {
	*endpoint
	streams int
}

// take returns the endpoint for a stream. Call release when the stream has ended. Further calls of release do nothing.
func (ls *lanes) take() (_ *endpoint, release func()) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	l := ls.withRoom()
	l.streams++
	return l.endpoint, sync.OnceFunc(func() {
		ls.mu.Lock()
		defer ls.mu.Unlock()
		l.streams--
	})
}

// withRoom returns a lane for one more stream. The caller holds the lock.
func (ls *lanes) withRoom() *lane {
	if i := slices.IndexFunc(ls.all, func(l *lane) bool { return l.streams < streamsPerLane }); i >= 0 {
		return ls.all[i]
	}
	if ls.isClosed {
		return ls.all[0] // the stream fails there
	}
	e, err := ls.open()
	if err != nil { // impossible: the first lane has the same address and options
		return ls.all[0]
	}
	ls.all = append(ls.all, &lane{endpoint: e})
	return ls.all[len(ls.all)-1]
}

// close closes all connections. It may be called twice.
func (ls *lanes) close() error {
	ls.mu.Lock()
	ls.isClosed = true
	all := ls.all
	ls.mu.Unlock() // closing a connection ends its streams, which release their lanes

	var errs []error
	for _, l := range all {
		if l.conn.GetState() != connectivity.Shutdown { // grpc.ClientConn.Close fails the second time
			errs = append(errs, l.conn.Close())
		}
	}
	return errors.Join(errs...)
}
