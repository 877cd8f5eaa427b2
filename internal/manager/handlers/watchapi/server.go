// Package watchapi streams changes of objects to clients. It serves the Watch service of holdfast.v1, whose streams
// carry any number of watchers, and SwarmKit's Watch.
//
//	server := watchapi.New(watchapi.Config{Store: store, Reader: reader, HasLeader: hasLeader})
//	holdfast.RegisterWatchServer(grpcServer, server)
//	api.RegisterWatchServer(grpcServer, watchapi.NewSwarm(server))
//
// A watcher is a position in the store's change log. The handler of a stream owns all its watchers. It reads the log
// from their positions, sends events, and sleeps once everything is sent, until the store wakes it because of a change
// that matches the cue of a watcher. A second goroutine receives the client's requests.
//
// Nothing is queued, so a client that does not read blocks only its own handler. If the log is compacted past the
// position of a watcher, that watcher is canceled with an error that names the floor.
package watchapi

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/manager/state/store"
)

// Store is the part of the store that the server uses.
type Store interface {
	// Entries appends the log entries after a revision to buffer. It also returns the revision up to which these are
	// all entries. It fails with errkind.OutOfRange if after is below the floor.
	Entries(after uint64, buffer []store.Entry) ([]store.Entry, uint64, error)
	NewWaker() *store.Waker
	// At returns the state at a revision, or an errkind.OutOfRange error.
	At(revision uint64) (store.ReadTx, error)
	Root() store.ReadTx
}

// Reader returns the state at which a watcher without a start begins.
type Reader interface {
	// Read returns a view that is as fresh as the caller asked for.
	Read(ctx context.Context) (store.ReadTx, error)
}

// Config configures a server. Store, Reader and HasLeader are required; zero values of the other fields mean the
// defaults, which the comments name.
type Config struct {
	Store  Store
	Reader Reader
	// HasLeader reports whether this manager knows a leader. If it has known none for LeaderTimeout, its streams end,
	// so that their clients continue with another manager. Local watches stay.
	HasLeader func() bool
	// Full is called for each stream or watcher that is refused because there are too many. It may be nil.
	Full func()
	// Refused is called with the error of a watcher whose kinds or selector are not accepted, for the audit log. It may be nil.
	Refused func(context.Context, error)

	Interval         time.Duration // between progress messages, and between checks for a leader; 1s
	LeaderTimeout    time.Duration // how long streams stay open without a leader; 5s
	MaxStreams       int           // 10,000
	MaxWatchers      int           // in one stream; 10,000
	MaxTotalWatchers int           // in all streams; 100,000
	FragmentBytes    int           // maximum size of a message with initial objects, or of a fragment; 1 MiB
	MessageBytes     int           // maximum size of a message that may not be split; 48 MiB
}

// The defaults of the limits in Config.
const (
	defaultMaxStreams       = 10_000
	defaultMaxWatchers      = 10_000
	defaultMaxTotalWatchers = 100_000
)

func (c *Config) setDefaults() {
	if c.Full == nil {
		c.Full = func() {}
	}
	if c.Refused == nil {
		c.Refused = func(context.Context, error) {}
	}
	if c.Interval == 0 {
		c.Interval = time.Second
	}
	if c.LeaderTimeout == 0 {
		c.LeaderTimeout = 5 * time.Second
	}
	for _, d := range []struct {
		field *int
		value int
	}{
		{&c.MaxStreams, defaultMaxStreams},
		{&c.MaxWatchers, defaultMaxWatchers},
		{&c.MaxTotalWatchers, defaultMaxTotalWatchers},
		{&c.FragmentBytes, 1 << 20},
		{&c.MessageBytes, 48 << 20},
	} {
		if *d.field == 0 {
			*d.field = d.value
		}
	}
}

// Server implements holdfast.WatchServer.
type Server struct {
	holdfast.UnimplementedWatchServer
	cfg      Config
	streams  budget
	watchers budget
	cues     cueUsers
	large    largeRevisions
}

var _ holdfast.WatchServer = (*Server)(nil)

// New returns a server.
func New(cfg Config) *Server {
	cfg.setDefaults()
	return &Server{
		cfg:      cfg,
		streams:  budget{max: int64(cfg.MaxStreams), what: "watch streams", full: cfg.Full},
		watchers: budget{max: int64(cfg.MaxTotalWatchers), what: "watchers", full: cfg.Full},
	}
}

// Open returns the number of streams, and of the watchers in them.
func (s *Server) Open() (streams, watchers int64) {
	return s.streams.used.Load(), s.watchers.used.Load()
}

// budget limits the number of streams or watchers.
type budget struct {
	used atomic.Int64
	max  int64
	what string
	full func()
}

// take adds one. It fails with errkind.Limit.
func (b *budget) take() error {
	if b.used.Add(1) <= b.max {
		return nil
	}
	b.used.Add(-1)
	b.full()
	return &errkind.Error{
		Kind: errkind.Limit, Max: fmt.Sprint(b.max),
		Msg:  fmt.Sprintf("this manager has reached its limit of %d %s", b.max, b.what),
		Hint: "try another manager, or close some of them",
	}
}

func (b *budget) give(n int) { b.used.Add(int64(-n)) }

// leaderCheck detects that a manager has had no leader for too long.
type leaderCheck struct {
	cfg   *Config
	since time.Duration // how long there has been no leader
}

// tick checks for a leader. It must be called once in each interval, and fails with errkind.NoLeader.
func (l *leaderCheck) tick() error {
	if l.cfg.HasLeader() {
		l.since = 0
		return nil
	}
	l.since += l.cfg.Interval
	if l.since <= l.cfg.LeaderTimeout {
		return nil
	}
	return errkind.New(errkind.NoLeader, "this manager has had no leader for %v, and may miss changes", l.cfg.LeaderTimeout).
		WithHint("resume the watch on another manager, from the last revision of this stream")
}
