package typed_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/client/typed"
	"holdfast/errkind"
	"holdfast/internal/wire/codec"
)

func (f *fixture) session() *typed.Session {
	f.t.Helper()
	s, err := typed.NewSession(f.ctx, f.c, time.Hour)
	check(f.t, err)
	f.t.Cleanup(func() { check(f.t, s.Close()) })
	return s
}

// removeID removes a resource as an operator or its expiry would.
func (f *fixture) removeID(id string) {
	f.t.Helper()
	_, err := f.c.Control().RemoveResource(f.ctx, &api.RemoveResourceRequest{ResourceID: id})
	check(f.t, err)
}

// updateWithoutHeader sends a resource back without its session, as a plain gRPC client that does not know the field would.
func (f *fixture) updateWithoutHeader(id string) {
	f.t.Helper()
	conn, err := grpc.NewClient("unix://"+f.socket, grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithDefaultCallOptions(grpc.ForceCodecV2(codec.New())))
	check(f.t, err)
	defer conn.Close()
	found, err := f.c.Objects().Get(f.ctx, &holdfast.GetRequest{Kind: holdfast.Kind_KIND_RESOURCE, ID: id})
	check(f.t, err)
	found.Object.GetResource().SessionID = ""
	update := &holdfast.Operation{Op: &holdfast.Operation_Update{Update: &holdfast.Update{Object: found.Object}}}
	_, err = holdfast.NewObjectsClient(conn).Txn(f.ctx, &holdfast.TxnRequest{Operations: []*holdfast.Operation{update}})
	check(f.t, err)
}

// link is a second client whose connection a test can cut.
type link struct {
	*client.Client
	refusals chan struct{} // receives when a connection was refused

	mu    sync.Mutex
	isCut bool
	conns []net.Conn
}

func (f *fixture) link() *link {
	l := &link{refusals: make(chan struct{}, 1)}
	dial := func(ctx context.Context, _ string) (net.Conn, error) {
		l.mu.Lock()
		defer l.mu.Unlock()
		if l.isCut {
			select {
			case l.refusals <- struct{}{}:
			default:
			}
			return nil, errors.New("the link is cut")
		}
		conn, err := new(net.Dialer).DialContext(ctx, "unix", f.socket)
		if err == nil {
			l.conns = append(l.conns, conn)
		}
		return conn, err
	}
	var err error
	l.Client, err = client.New(client.Options{Endpoints: []string{"unix://" + f.socket}, Dial: dial, ConnectWait: time.Nanosecond})
	check(f.t, err)
	f.t.Cleanup(func() { check(f.t, l.Close()) })
	return l
}

func (l *link) cut(isCut bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, conn := range l.conns {
		_ = conn.Close()
	}
	l.isCut, l.conns = isCut, nil
}

func TestSessionRemovesItsItems(t *testing.T) {
	f := newFixture(t)
	s, other, paints := f.session(), f.session(), f.open("paint")
	f.add("joined", "plain")
	check(t, errors.Join(
		f.Create(f.ctx, item{Name: "own", Session: s.ID()}), paints.Create(f.ctx, item{Name: "own", Session: s.ID()}),
		f.Create(f.ctx, item{Name: "other", Session: other.ID()}), f.Create(f.ctx, item{Name: "left", Session: s.ID()}),
		f.Update(f.ctx, "joined", func(w *item) error { w.Session = s.ID(); return nil }),
		f.Update(f.ctx, "left", func(w *item) error { w.Session = ""; return nil }), f.Update(f.ctx, "own", increment),
	))
	f.updateWithoutHeader(f.get("own").ID)
	want(t, f.get("own").Session, s.ID())
	want(t, names(f.List(f.ctx, ".session="+s.ID())), "joined own")
	check(t, s.Close())
	want(t, names(f.List(f.ctx, ""))+names(paints.List(f.ctx, "")), "left other plain")
	want(t, errors.Is(context.Cause(s.Context()), typed.ErrLost), false)
	wantError(t, f.Create(f.ctx, item{Name: "late", Session: s.ID()}), errkind.Refused, "has ended")
	wantError(t, f.Create(f.ctx, item{Name: "odd", Session: f.get("plain").ID}), errkind.Invalid, "no time to live")
}

func TestEndedSessionIsFenced(t *testing.T) {
	f := newFixture(t)
	s := f.session()
	check(t, f.Create(s.Context(), item{Name: "a", TTL: time.Hour}))
	check(t, f.Renew(s.Context(), "a"))
	f.removeID(s.ID())
	fenced := s.Fence(f.ctx)
	for _, err := range []error{
		f.Create(fenced, item{Name: "b"}), f.Put(fenced, item{Name: "a"}), f.Update(fenced, "a", increment), f.Delete(fenced, "a"),
		f.Renew(fenced, "a"),
		typed.Atomically(f.ctx, f.c, func(ctx context.Context) error { return f.Delete(s.Fence(ctx), "a") }),
	} {
		wantError(t, err, errkind.Refused, "the session has ended")
		want(t, errors.Is(err, typed.ErrLost), true)
	}
	_, err := f.c.Expiry().Renew(f.ctx, &holdfast.RenewRequest{ID: f.get("a").ID, Preconditions: typed.Fences(fenced)})
	wantError(t, err, errkind.OutOfSequence, "nothing was renewed")
}

func TestHeldItemMayChange(t *testing.T) {
	f := newFixture(t)
	s, err := f.Hold(f.ctx, item{Name: "worker", TTL: time.Hour})
	check(t, err)
	want(t, fmt.Sprint(s.ID(), s.Revision()), fmt.Sprint(f.get("worker").ID, f.get("worker").Revision))
	_, err = f.Hold(f.ctx, item{Name: "Worker", TTL: time.Hour})
	wantError(t, err, errkind.Exists, "already has this name")
	_, err = f.Hold(f.ctx, item{Name: "forever"})
	wantError(t, err, errkind.Invalid, "at least 1s")
	runs := 0
	check(t, f.Update(s.Context(), "worker", func(w *item) error { // a conflict on this item is no loss of the session
		if runs++; runs == 1 {
			check(t, f.Update(f.ctx, "worker", increment))
		}
		return increment(w)
	}))
	want(t, f.get("worker").Value.Count, 2)
	f.removeID(s.ID())
	f.add("worker")
	check(t, s.Close())
	want(t, names(f.List(f.ctx, "")), "worker")
}

func TestLostSessionEndsItsContext(t *testing.T) {
	for name, lose := range map[string]func(*fixture, *link, *typed.Session){
		"removed":     func(f *fixture, _ *link, s *typed.Session) { f.removeID(s.ID()) },
		"unreachable": func(_ *fixture, l *link, _ *typed.Session) { l.cut(true) },
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			l := f.link()
			s, err := typed.NewSession(f.ctx, l.Client, 6*time.Second)
			check(t, err)
			check(t, f.Create(f.ctx, item{Name: "claim", Session: s.ID()}))
			created := f.get("claim").Revision
			lose(f, l, s)
			receive(f, s.Context().Done())
			want(t, errors.Is(context.Cause(s.Context()), typed.ErrLost), true)
			want(t, f.follow(typed.After(created), 1)[0].Message, "the session has ended")
		})
	}
}

func TestTermsRise(t *testing.T) {
	f := newFixture(t)
	last := typed.Term(f.ctx)
	want(t, last, 0)
	for range 3 {
		check(t, typed.Lead(f.ctx, f.c, "painter", time.Hour, func(ctx context.Context) error {
			want(t, typed.Term(ctx) > last, true)
			last = typed.Term(ctx)
			return nil
		}))
	}
}

// The next leader must not start while the function of the last one is winding down.
func TestLeaderResignsAfterItsFunction(t *testing.T) {
	f := newFixture(t)
	ctx, cancel := context.WithCancel(f.ctx)
	defer cancel()
	check(t, typed.Lead(ctx, f.c, "painter", time.Hour, func(ctx context.Context) error {
		cancel()
		f.add("a", "b", "c")
		return f.Create(context.WithoutCancel(ctx), item{Name: "last"})
	}))
	want(t, names(f.open("leader").List(f.ctx, "")), "")
}

func TestTableRenewsOnlyItsOwnItem(t *testing.T) {
	claim := item{Name: "claim", TTL: time.Hour}
	for name, store := range map[string]func(*fixture) error{
		"create": func(f *fixture) error { return f.Create(f.ctx, claim) },
		"put":    func(f *fixture) error { return f.Put(f.ctx, claim) },
		"transaction": func(f *fixture) error {
			f.add("claim")
			return typed.Atomically(f.ctx, f.c, func(ctx context.Context) error {
				return errors.Join(f.Delete(ctx, "claim"), f.Create(ctx, claim), f.Update(ctx, "claim", increment))
			})
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			check(t, errors.Join(store(f), f.Renew(f.ctx, "CLAIM")))
			own := f.get("claim")
			f.removeID(own.ID)
			later, err := f.open("widget").Insert(f.ctx, claim)
			check(t, err)
			want(t, fmt.Sprint(later), fmt.Sprint(f.get("claim")))
			wantError(t, f.Renew(f.ctx, "claim"), errkind.NotFound, "not found")
			wantError(t, f.DeleteItem(f.ctx, own), errkind.NotFound, "not found")
			check(t, f.open("widget").Renew(f.ctx, "claim"))
			check(t, errors.Join(f.DeleteItem(f.ctx, later), store(f), f.Renew(f.ctx, "claim")))
		})
	}
}

func TestLongRunningCallsOutlastAnOutage(t *testing.T) {
	type table = typed.Table[widget]
	for name, run := range map[string]func(context.Context, *client.Client, *table) error{
		"lead": func(ctx context.Context, c *client.Client, _ *table) error {
			return typed.Lead(ctx, c, "painter", time.Hour, func(context.Context) error { return nil })
		},
		"session": func(ctx context.Context, c *client.Client, _ *table) error {
			_, err := typed.NewSession(ctx, c, time.Hour)
			return err
		},
		"hold": func(ctx context.Context, _ *client.Client, widgets *table) error {
			_, err := widgets.Hold(ctx, item{Name: "b", TTL: time.Hour})
			return err
		},
		"cache": func(ctx context.Context, _ *client.Client, widgets *table) error {
			_, err := widgets.Cache(ctx)
			return err
		},
		"watch": func(ctx context.Context, _ *client.Client, widgets *table) error {
			for _, err := range widgets.Watch(ctx, "", 0) {
				return err
			}
			return errors.New("no change")
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.add("a")
			l := f.link()
			widgets, err := typed.Open[widget](f.ctx, l.Client, "widget")
			check(t, err)
			l.cut(true)
			_, err = widgets.Get(f.ctx, "a")
			wantError(t, err, errkind.NoLeader, "cannot connect")
			result := make(chan error, 1)
			go func() { result <- run(f.ctx, l.Client, widgets) }()
			for range 3 {
				receive(f, l.refusals)
			}
			l.cut(false)
			check(t, receive(f, result))
		})
	}
}

func TestHeldItemKeepsItsTimeToLive(t *testing.T) {
	f := newFixture(t)
	s, err := f.Hold(f.ctx, item{Name: "lock", TTL: time.Hour})
	check(t, err)
	t.Cleanup(func() { check(t, s.Close()) })
	setTTL := func(ttl time.Duration) func(*item) error { return func(i *item) error { i.TTL = ttl; return nil } }
	other := f.open("widget")
	for _, err := range []error{
		f.Update(f.ctx, "lock", setTTL(time.Minute)), f.Put(f.ctx, item{Name: "lock"}), other.Update(s.Context(), "lock", setTTL(0)),
	} {
		wantError(t, err, errkind.Invalid, "at least 1h0m0s while a session holds the item")
	}
	check(t, f.Update(s.Context(), "lock", setTTL(2*time.Hour)))
}

func TestWritesWithTheContextOfALostSession(t *testing.T) {
	f := newFixture(t)
	s, err := f.Hold(f.ctx, item{Name: "lock", TTL: time.Second})
	check(t, err)
	t.Cleanup(func() { check(t, s.Close()) })
	f.removeID(s.ID())
	receive(f, s.Context().Done())
	for _, err := range []error{f.Create(s.Context(), item{Name: "a"}), f.Put(s.Context(), item{Name: "a"})} {
		if !errors.Is(err, typed.ErrLost) {
			t.Errorf("got %v", err)
		}
	}
}
