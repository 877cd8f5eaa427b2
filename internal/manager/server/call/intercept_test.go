package call_test

import (
	"context"
	"crypto/x509"
	"crypto/x509/pkix"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"

	"holdfast/errkind"
	"holdfast/internal/ca"
	"holdfast/internal/manager/server/call"
	"holdfast/internal/wire"
)

// forwarder forwards to a leader that replies "leader", or fails if there is none.
type forwarder struct{ leader bool }

func (f forwarder) Forward(context.Context, metadata.MD, string, any) (any, error) {
	if !f.leader {
		return nil, errkind.New(errkind.NoLeader, "no leader")
	}
	return "leader", nil
}

// transport accepts the trailers of a call.
type transport struct{ grpc.ServerTransportStream }

func (transport) SetTrailer(metadata.MD) error { return nil }

// A follower answers by itself if there is no leader, or if the caller asked it to.
func TestFollowerAnswers(t *testing.T) {
	for _, c := range []struct {
		class  call.Class
		fresh  string
		leader bool
		want   any // nil is an error
	}{
		{call.LeaderFirst, "", true, "leader"},
		{call.LeaderFirst, "", false, "follower"},
		{call.LeaderFirst, "local", true, "follower"},
		{call.LeaderOnly, "", true, "leader"},
		{call.LeaderOnly, "", false, nil},
		{call.Reading, "", true, "follower"},
	} {
		i := call.Interceptor{
			Methods: map[string]call.Method{"m": {c.class, call.Strangers}}, Leads: func() bool { return false }, Forward: forwarder{c.leader},
			Position: func() (uint64, uint64) { return 1, 1 }, Calls: &call.Drain{},
		}
		ctx := metadata.NewIncomingContext(t.Context(), metadata.Pairs(wire.Read, c.fresh))
		ctx = peer.NewContext(ctx, &peer.Peer{Addr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)}})
		got, err := i.Unary(grpc.NewContextWithServerTransportStream(ctx, transport{}), nil, &grpc.UnaryServerInfo{FullMethod: "m"},
			func(context.Context, any) (any, error) { return "follower", nil })
		if got != c.want || (err == nil) != (c.want != nil) {
			t.Errorf("%+v: got %v, %v", c, got, err)
		}
	}
}

// with returns a context for a call by the owner of a certificate, or by a stranger.
func with(ctx context.Context, who ca.Identity, headers ...string) context.Context {
	var info credentials.TLSInfo
	if who.Name != "" {
		info.State.VerifiedChains = [][]*x509.Certificate{{{NotAfter: time.Now().Add(time.Hour), Subject: pkix.Name{
			CommonName: who.Name, OrganizationalUnit: []string{string(who.Role)}, Organization: []string{who.Cluster},
		}}}}
	}
	ctx = metadata.NewIncomingContext(ctx, metadata.Pairs(headers...))
	return peer.NewContext(ctx, &peer.Peer{Addr: &net.TCPAddr{IP: net.IPv4(10, 0, 0, 1)}, AuthInfo: info})
}

// forwarded returns the headers of a call that a manager forwards.
func forwarded(who ca.Identity) []string {
	return []string{
		wire.Forwarded, "7", wire.CallerName, who.Name, wire.CallerRole, string(who.Role), wire.CallerCluster, who.Cluster,
		wire.CallerAddr, "10.0.0.2",
	}
}

func TestWhoMayCall(t *testing.T) {
	manager := ca.Identity{Name: "m", Role: ca.Manager, Cluster: "c"}
	worker := ca.Identity{Name: "w", Role: ca.Worker, Cluster: "c"}
	admin := ca.Identity{Name: "jane", Role: ca.Admin, Cluster: "c"}
	local := ca.Identity{Name: "root", Role: call.LocalUser}
	other := ca.Identity{Name: "m", Role: ca.Manager, Cluster: "other"}
	removed := ca.Identity{Name: "removed", Role: ca.Manager, Cluster: "c"}
	for _, c := range []struct {
		name    string
		peer    ca.Identity
		headers []string
		allowed call.Callers
		want    string // who called, or "" if the call is refused
	}{
		{"a stranger", ca.Identity{}, nil, call.Strangers, "10.0.0.1"},
		{"a stranger who may not", ca.Identity{}, nil, call.Operators | call.Workers, ""},
		{"a worker", worker, nil, call.Workers, "w"},
		{"a worker who may not", worker, nil, call.Operators | call.Strangers, ""},
		{"an admin", admin, nil, call.Admins, "jane"},
		{"an admin who may not", admin, nil, call.Managers, ""},
		{"nobody may", manager, nil, 0, ""},
		{"unknown role", ca.Identity{Name: "x", Role: "x", Cluster: "c"}, nil, call.Anyone, ""},
		{"another cluster", other, nil, call.Anyone, ""},
		{"removed", removed, nil, call.Anyone, ""},
		{"a manager", manager, nil, call.Managers, "m"},
		{"a manager for an admin", manager, forwarded(admin), call.Admins, "jane"},
		{"a manager for a local user", manager, forwarded(local), call.Admins, "root"},
		{"a manager for a stranger", manager, forwarded(ca.Identity{}), call.Strangers, "10.0.0.2"},
		{"a manager for a worker who may not", manager, forwarded(worker), call.Managers, ""},
		{"a manager for one that was removed", manager, forwarded(removed), call.Anyone, ""},
		{"removed, for an admin", removed, forwarded(admin), call.Anyone, ""},
		{"a worker who pretends to forward", worker, forwarded(admin), call.Admins, ""},
		{"an admin who pretends to forward", admin, forwarded(manager), call.Managers, ""},
		{"a stranger who pretends to forward", ca.Identity{}, forwarded(admin), call.Admins, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			i := call.Interceptor{
				Methods: map[string]call.Method{"m": {call.Local, c.allowed}}, Cluster: "c",
				Blocked: func(who ca.Identity) error {
					if who == removed {
						return errkind.New(errkind.NotAllowed, "removed")
					}
					return nil
				},
				Position: func() (uint64, uint64) { return 1, 1 }, Calls: &call.Drain{},
			}
			ctx := grpc.NewContextWithServerTransportStream(with(t.Context(), c.peer, c.headers...), transport{})
			got, err := i.Unary(ctx, nil, &grpc.UnaryServerInfo{FullMethod: "m"},
				func(ctx context.Context, _ any) (any, error) { return call.CallerFrom(ctx).String(), nil })
			if c.want != "" && (err != nil || got != c.want) {
				t.Errorf("got %v, %v; want %s", got, err, c.want)
			}
			if c.want == "" && !errkind.Is(errkind.FromStatus(err), errkind.NotAllowed) {
				t.Errorf("got %v, %v; want a refusal", got, err)
			}
		})
	}
}

// A connection lasts longer than the certificate of a person, but allows no more than that did. Nodes renew theirs.
func TestCertificateExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		i := call.Interceptor{
			Methods: map[string]call.Method{"m": {Class: call.Local, Callers: call.Operators}}, Cluster: "c",
			Blocked: func(ca.Identity) error { return nil }, Position: func() (uint64, uint64) { return 1, 1 }, Calls: &call.Drain{},
		}
		for _, c := range []struct {
			role    ca.Role
			expires bool
		}{{ca.Admin, true}, {ca.Manager, false}} {
			ctx := grpc.NewContextWithServerTransportStream(with(t.Context(), ca.Identity{Name: "n", Role: c.role, Cluster: "c"}), transport{})
			ended := false
			err := i.Stream(nil, stream{ctx: ctx}, &grpc.StreamServerInfo{FullMethod: "m"}, func(_ any, s grpc.ServerStream) error {
				select {
				case <-s.Context().Done():
					ended = true
				case <-time.After(2 * time.Hour):
				}
				return nil
			})
			if errkind.Is(errkind.FromStatus(err), errkind.NotAllowed) != c.expires || ended != c.expires {
				t.Errorf("%s: the stream has ended: %v, %v", c.role, ended, err)
			}
			_, err = i.Unary(ctx, nil, &grpc.UnaryServerInfo{FullMethod: "m"}, func(context.Context, any) (any, error) { return nil, nil })
			if errkind.Is(errkind.FromStatus(err), errkind.NotAllowed) != c.expires {
				t.Errorf("%s: a call on the old connection: %v", c.role, err)
			}
		}
	})
}

// A silent stream must report a revocation before the manager closes its connection, which happens after a second.
func TestRevokedDuringSilentStream(t *testing.T) {
	for _, role := range []ca.Role{ca.Admin, ca.Viewer} {
		synctest.Test(t, func(t *testing.T) {
			var revoked atomic.Bool
			i := call.Interceptor{
				Methods: map[string]call.Method{"m": {Class: call.Local, Callers: call.Readers}}, Cluster: "c",
				Blocked: func(ca.Identity) error { return nil }, Position: func() (uint64, uint64) { return 1, 1 },
				Outdated: func(ca.Identity, ca.Proof) error {
					return map[bool]error{true: errkind.New(errkind.NotAllowed, "was revoked")}[revoked.Load()]
				},
			}
			const revokedAfter = time.Minute + time.Millisecond
			time.AfterFunc(revokedAfter, func() { revoked.Store(true) })
			start, ctx := time.Now(), with(t.Context(), ca.Identity{Name: "n", Role: role, Cluster: "c"})
			err := i.Stream(nil, stream{ctx: ctx}, &grpc.StreamServerInfo{FullMethod: "m"}, func(_ any, s grpc.ServerStream) error {
				<-s.Context().Done()
				return s.Context().Err()
			})
			delay := time.Since(start) - revokedAfter
			if !errkind.Is(errkind.FromStatus(err), errkind.NotAllowed) || delay < 0 || delay > time.Second/2 {
				t.Errorf("%s: got %v after %v", role, err, delay)
			}
		})
	}
}

// stream is a stream with a context.
type stream struct {
	grpc.ServerStream
	ctx context.Context
}

func (s stream) Context() context.Context  { return s.ctx }
func (stream) SetHeader(metadata.MD) error { return nil }
func (stream) SetTrailer(metadata.MD)      {}

// A stream that a node opened before it was removed sends it nothing more.
func TestRemovedDuringStream(t *testing.T) {
	removed, revision := false, uint64(1)
	i := call.Interceptor{
		Methods: map[string]call.Method{"m": {Class: call.Reading, Callers: call.Operators}}, Cluster: "c",
		Blocked: func(ca.Identity) error {
			if removed {
				return errkind.New(errkind.NotAllowed, "was removed")
			}
			return nil
		},
		Position: func() (uint64, uint64) { return 1, revision }, Calls: &call.Drain{},
	}
	ctx := with(t.Context(), ca.Identity{Name: "n", Role: ca.Manager, Cluster: "c"})
	err := i.Stream(nil, stream{ctx: ctx}, &grpc.StreamServerInfo{FullMethod: "m"}, func(_ any, s grpc.ServerStream) error {
		if err := s.SendMsg("before"); err != nil {
			t.Error(err)
		}
		removed, revision = true, 2
		return s.SendMsg("after")
	})
	if !errkind.Is(errkind.FromStatus(err), errkind.NotAllowed) {
		t.Errorf("got %v", err)
	}
}

func (stream) SendMsg(any) error { return nil }

// The dispatcher serves removed workers, and raft refuses removed peers itself. Neither lets a removed manager speak for others.
func TestRemovedManagerForwardsNothing(t *testing.T) {
	manager := ca.Identity{Name: "m", Role: ca.Manager, Cluster: "c"}
	for _, class := range []call.Class{call.Local, call.Reading, call.Revealing, call.Internal, call.Serving} {
		for _, claimed := range []ca.Identity{
			{Name: "w", Role: ca.Worker, Cluster: "c"}, {Name: "other", Role: ca.Manager, Cluster: "c"}, {Name: "root", Role: call.LocalUser},
		} {
			removed, revision := false, uint64(1)
			i := call.Interceptor{
				Methods: map[string]call.Method{"m": {Class: class, Callers: call.Anyone}}, Cluster: "c",
				Blocked: func(who ca.Identity) error {
					if removed && who == manager {
						return errkind.New(errkind.NotAllowed, "was removed")
					}
					return nil
				},
				Position: func() (uint64, uint64) { return 1, revision }, Calls: &call.Drain{},
			}
			ctx := grpc.NewContextWithServerTransportStream(with(t.Context(), manager, forwarded(claimed)...), transport{})
			open := i.Stream(nil, stream{ctx: ctx}, &grpc.StreamServerInfo{FullMethod: "m"}, func(_ any, s grpc.ServerStream) error {
				if err := s.SendMsg("before"); err != nil {
					t.Errorf("class %d, for %s, before the removal: %v", class, claimed.Name, err)
				}
				removed, revision = true, 2
				return s.SendMsg("after")
			})
			later := i.Stream(nil, stream{ctx: ctx}, &grpc.StreamServerInfo{FullMethod: "m"}, func(any, grpc.ServerStream) error { return nil })
			_, unary := i.Unary(ctx, nil, &grpc.UnaryServerInfo{FullMethod: "m"}, func(context.Context, any) (any, error) { return nil, nil })
			for what, err := range map[string]error{"an open stream": open, "a new stream": later, "a call": unary} {
				if !errkind.Is(errkind.FromStatus(err), errkind.NotAllowed) {
					t.Errorf("class %d, for %s: %s got %v, want a refusal", class, claimed.Name, what, err)
				}
			}
		}
	}
}
