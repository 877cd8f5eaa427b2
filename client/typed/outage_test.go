package typed_test

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"path"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/client/typed"
	"holdfast/errkind"
	"holdfast/internal/wire"
	"holdfast/internal/wire/codec"
	"holdfast/internal/wire/connection"
	"holdfast/manager"
)

// detour is a client whose calls pass through a server that can hold back transactions, and deliver them later.
type detour struct {
	*client.Client
	manager *grpc.ClientConn
	after   atomic.Pointer[func(trailer metadata.MD)] // see afterNextCall

	mu     sync.Mutex
	holds  int   // how many of the next transactions are held back
	answer error // to those; nil means none
	held   []func()
	calls  []string // the names of the methods, without their services
	// lagsAt is the revision that reads with a minimum show, as on a follower that has got no further. It is 0 if they show the newest.
	lagsAt uint64
}

func (f *fixture) detour() *detour {
	d, socket := &detour{}, filepath.Join(filepath.Dir(f.socket), "detour.sock")
	l, err := net.Listen("unix", socket)
	check(f.t, err)
	d.manager, err = connection.New("unix://"+f.socket, insecure.NewCredentials(), time.Second)
	check(f.t, err)
	server := grpc.NewServer(grpc.ForceServerCodecV2(codec.New()), grpc.UnknownServiceHandler(d.handle))
	go connection.Serve(server, l) //nolint:errcheck // the calls would fail
	d.Client, err = client.New(client.Options{Endpoints: []string{"unix://" + socket}})
	check(f.t, err)
	f.t.Cleanup(func() {
		server.Stop()
		check(f.t, errors.Join(d.Close(), d.manager.Close()))
	})
	return d
}

func (d *detour) handle(_ any, stream grpc.ServerStream) error {
	var request, reply codec.Raw
	if err := stream.RecvMsg(&request); err != nil {
		return err
	}
	method, _ := grpc.MethodFromServerStream(stream)
	headers, _ := metadata.FromIncomingContext(stream.Context())
	headers.Delete(wire.Incarnation) // a test may have made one up
	var trailer metadata.MD
	pass := func() error {
		return d.manager.Invoke(metadata.NewOutgoingContext(context.Background(), headers), method, request, &reply, grpc.Trailer(&trailer))
	}
	d.mu.Lock()
	d.calls = append(d.calls, path.Base(method))
	if d.lagsAt != 0 && strings.HasPrefix(wire.Incoming(stream.Context(), wire.Read), "min=") {
		headers.Set(wire.Read, wire.Freshness{Mode: wire.At, Revision: d.lagsAt}.String())
	}
	isHeld, answer := method == holdfast.Objects_Txn_FullMethodName && d.holds > 0, d.answer
	if isHeld {
		d.holds, d.held = d.holds-1, append(d.held, func() { _ = pass() })
	}
	d.mu.Unlock()
	if isHeld && answer != nil {
		return errkind.Status(answer).Err()
	}
	if isHeld {
		<-stream.Context().Done()
		return stream.Context().Err()
	}
	err := pass()
	if fn := d.after.Swap(nil); fn != nil {
		(*fn)(trailer)
	}
	stream.SetTrailer(trailer)
	if err != nil {
		return err
	}
	return stream.SendMsg(reply)
}

func (d *detour) hold(n int, answer error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.holds, d.answer = n, answer
}

// called returns the calls since the last time.
func (d *detour) called() string {
	d.mu.Lock()
	defer d.mu.Unlock()
	defer func() { d.calls = nil }()
	return strings.Join(d.calls, " ")
}

// lag makes the manager seem to apply no more changes.
func (d *detour) lag(at uint64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.lagsAt = at
}

func (d *detour) deliver() {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, pass := range d.held {
		pass()
	}
}

// However late a request of Hold arrives, it leaves no item behind unless Hold has said that it may.
func TestDelayedHold(t *testing.T) {
	door, unknown := item{Name: "door", TTL: time.Hour}, errkind.New(errkind.UnknownOutcome, "no answer")
	for name, c := range map[string]struct {
		answer  error // to the delayed request
		isTaken bool
		want    errkind.Kind
	}{
		"no answer comes":                 {want: errkind.UnknownOutcome},
		"the next attempt succeeds":       {answer: unknown},
		"the next attempt finds it taken": {answer: unknown, isTaken: true, want: errkind.Exists},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			d := f.detour()
			locks, err := typed.Open[widget](f.ctx, d.Client, "widget")
			check(t, err)
			if c.isTaken {
				f.add("door")
			}
			d.hold(1, c.answer)
			ctx := f.ctx
			if c.answer == nil {
				var cancel func()
				ctx, cancel = context.WithTimeout(ctx, time.Second)
				defer cancel()
			}
			s, err := locks.Hold(ctx, door)
			switch {
			case c.want != 0:
				wantError(t, err, c.want, "")
			default:
				check(t, err)
				check(t, s.Close())
			}
			if c.isTaken {
				check(t, f.Delete(f.ctx, "door"))
			}
			d.deliver()
			want(t, names(f.List(f.ctx, "")) == "door", c.want == errkind.UnknownOutcome)
		})
	}
}

func TestCloseCanBeRepeated(t *testing.T) {
	f := newFixture(t)
	l := f.link()
	locks, err := typed.Open[widget](f.ctx, l.Client, "widget")
	check(t, err)
	s, err := locks.Hold(f.ctx, item{Name: "door", TTL: time.Hour})
	check(t, err)
	l.cut(true)
	want(t, s.Close() != nil, true)
	l.cut(false)
	for s.Close() != nil {
		check(t, f.ctx.Err())
	}
	want(t, names(f.List(f.ctx, "")), "")
}

func TestLeadSaysThatItCouldNotResign(t *testing.T) {
	f := newFixture(t)
	l := f.link()
	own := errors.New("the function's own")
	err := typed.Lead(f.ctx, l.Client, "painter", time.Hour, func(context.Context) error {
		l.cut(true)
		return own
	})
	want(t, errors.Is(err, own), true)
	wantError(t, err, errkind.UnknownOutcome, "the leadership may exist until it expires")
}

func TestSessionsEndWithTheirIncarnation(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	cfg := manager.Config{StateDir: t.TempDir(), Logger: slog.New(slog.DiscardHandler)}
	m, err := manager.Start(ctx, cfg)
	check(t, err)
	f := &fixture{t: t, ctx: ctx, socket: m.Control}
	f.c = f.link().Client
	f.Table = f.open("widget")
	session := f.session()
	hold, err := f.Hold(ctx, item{Name: "held", TTL: 9 * time.Second})
	check(t, errors.Join(err, f.Create(ctx, item{Name: "claim", Session: session.ID()}), f.Create(ctx, item{Name: "plain", TTL: time.Hour})))

	check(t, m.Stop())
	_, err = manager.ForceNewCluster(cfg.StateDir, "", nil, manager.Refounding{}, nil)
	check(t, err)
	m, err = manager.Start(ctx, cfg)
	check(t, err)
	f.c = f.link().Client // it has not seen the first incarnation, so only the manager can refuse
	f.Table = f.open("widget")
	for _, s := range []*typed.Session{session, hold} {
		want(t, errors.Is(f.Create(s.Fence(ctx), item{Name: "late"}), typed.ErrLost), true)
	}
	_, err = f.c.Expiry().Renew(ctx, &holdfast.RenewRequest{ID: session.ID()}) // without a fence
	wantError(t, err, errkind.Refused, "the cluster was restored")
	<-hold.Context().Done()
	want(t, errors.Is(context.Cause(hold.Context()), typed.ErrLost), true)
	want(t, names(f.List(ctx, "")), "claim held plain")
	check(t, f.Renew(ctx, "plain"))
	fresh, err := typed.NewSession(ctx, f.c, time.Hour)
	check(t, err)
	check(t, errors.Join(f.Create(fresh.Context(), item{Name: "late"}), fresh.Close(), session.Close(), m.Stop()))
}

func TestCacheAndLeadOutlastARotation(t *testing.T) {
	f, file := newFixture(t), filepath.Join(t.TempDir(), "painter.pem")
	f.issue(file)
	c := f.clientWith(file)
	widgets, err := typed.Open[widget](f.ctx, c, "widget")
	check(t, err)
	cache, err := widgets.Cache(f.ctx)
	check(t, err)
	ctx, cancel := context.WithCancel(f.ctx)
	terms, ended := make(chan context.Context), make(chan error, 1)
	go func() {
		ended <- typed.Lead(ctx, c, "painter", 2*time.Second, func(ctx context.Context) error {
			terms <- ctx
			<-ctx.Done()
			return nil
		})
	}()
	first := <-terms

	clusters, err := f.c.Control().ListClusters(f.ctx, &api.ListClustersRequest{})
	check(t, err)
	cluster := clusters.Clusters[0]
	cluster.Spec.CAConfig.ForceRotate++
	rotation := &api.UpdateClusterRequest{ClusterID: cluster.ID, ClusterVersion: &cluster.Meta.Version, Spec: &cluster.Spec}
	_, err = f.c.Control().UpdateCluster(f.ctx, rotation)
	check(t, err)
	<-first.Done()
	select {
	case err := <-ended:
		t.Fatalf("Lead has ended: %v", err)
	case <-time.After(3 * time.Second): // longer than a call waits for a connection
	}
	check(t, cache.Err())
	want(t, cache.Stale() != nil, true)

	f.add("a")
	f.issue(file)
	<-terms
	check(t, cache.WaitFor(f.ctx, f.get("a").Revision))
	check(t, cache.Stale())
	cancel()
	check(t, <-ended)
}
