package client

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/status"
)

// A connection on which calls wait is looked at in each silenceTick. If nothing has arrived for probeTicks, the manager is asked for a sign
// of life. If nothing has arrived for silentTicks, the calls give up on it. Ticks are counted instead of the time, so that a client
// which was suspended itself does not blame the manager.
const (
	silenceTick = 500 * time.Millisecond
	probeTicks  = 2
	silentTicks = 6
)

// silence notices that a manager has stopped answering without closing its connection, as when its machine loses power. gRPC's keepalive
// takes 15 seconds for that, and cannot be made faster. Any byte counts as a sign of life, so a slow call or a slow link is no silence.
// So does the progress of an upload, behind which the probe has to wait.
type silence struct {
	probe    func(context.Context) // makes a call that a manager answers at once
	received atomic.Bool           // since the last tick

	mu      sync.Mutex
	waiting map[*context.CancelCauseFunc]struct{}
	ticking bool
	quiet   int       // ticks
	conn    net.Conn  // the newest one
	queue   sendQueue // of conn, at the last tick
}

// silent is the cause of the contexts that a silence has ended.
type silent struct{}

func (silent) Error() string { return "the manager has stopped answering" }

// guard calls do with a context that ends if the manager falls silent. It then returns the error of a call that got no answer in time.
func (s *silence) guard(parent context.Context, do func(context.Context) error) (isSilent bool, err error) {
	ctx, cancel := context.WithCancelCause(parent)
	defer cancel(nil)
	s.enter(&cancel)
	defer s.leave(&cancel)
	if err := do(ctx); err == nil || context.Cause(ctx) != (silent{}) { //nolint:errorlint // it is the very one
		return false, err
	}
	return true, status.Error(codes.DeadlineExceeded, silent{}.Error())
}

func (s *silence) enter(cancel *context.CancelCauseFunc) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.waiting == nil {
		s.waiting = map[*context.CancelCauseFunc]struct{}{}
	}
	s.waiting[cancel] = struct{}{}
	if !s.ticking {
		s.ticking, s.quiet = true, 0
		s.queue = sendQueue{}
		time.AfterFunc(silenceTick, s.tick)
	}
}

func (s *silence) leave(cancel *context.CancelCauseFunc) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.waiting, cancel)
}

func (s *silence) tick() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ticking = len(s.waiting) > 0
	if !s.ticking {
		return
	}
	time.AfterFunc(silenceTick, s.tick)

	before := s.queue
	s.queue = sendQueueOf(s.conn)
	s.quiet++
	if s.received.Swap(false) || s.queue.drainsSlowlySince(before) {
		s.quiet = 0
	}

	switch s.quiet {
	case probeTicks:
		go func() {
			ctx, cancel := context.WithTimeout(context.Background(), (silentTicks-probeTicks)*silenceTick)
			defer cancel()
			s.probe(ctx)
		}()
	case silentTicks:
		s.quiet = 0
		for cancel := range s.waiting {
			(*cancel)(silent{})
		}
	}
}

func (s *silence) setConn(conn net.Conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.conn, s.queue = conn, sendQueue{}
}

// sendQueue is what the kernel knows of the bytes that were written to a connection. It is zero if that is unknown.
type sendQueue struct{ acknowledged, waiting uint64 }

// drainsSlowlySince reports whether some, but not all, of the bytes that waited at an earlier time have arrived. Acknowledgments alone
// are no sign of life, because the kernel sends them for a frozen manager, too.
func (q sendQueue) drainsSlowlySince(before sendQueue) bool {
	return before.acknowledged < q.acknowledged && q.acknowledged < before.acknowledged+before.waiting
}

// mayUploadSlowly reports whether sending a request over a slow link can take so long that the manager seems silent.
func mayUploadSlowly(request any) bool {
	const quickBytes = 8 << 10
	sized, ok := request.(interface{ Size() int })
	return ok && sized.Size() > quickBytes
}

// listening are credentials whose connections report to a silence.
type listening struct {
	credentials.TransportCredentials
	silence *silence
}

// ClientHandshake implements credentials.TransportCredentials.
func (l listening) ClientHandshake(ctx context.Context, authority string, conn net.Conn) (net.Conn, credentials.AuthInfo, error) {
	l.silence.setConn(conn)
	return l.TransportCredentials.ClientHandshake(ctx, authority, listened{conn, l.silence})
}

// Clone implements credentials.TransportCredentials.
func (l listening) Clone() credentials.TransportCredentials {
	return listening{l.TransportCredentials.Clone(), l.silence}
}

type listened struct {
	net.Conn
	silence *silence
}

// Read implements net.Conn.
func (l listened) Read(b []byte) (int, error) {
	n, err := l.Conn.Read(b)
	if n > 0 {
		l.silence.received.Store(true)
	}
	return n, err
}
