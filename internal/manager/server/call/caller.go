package call

import (
	"context"
	"net"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"time"
	"weak"

	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/ca"
	"holdfast/internal/manager/server/socket"
	"holdfast/internal/model/scope"
	"holdfast/internal/wire"
)

// LocalUser is the role of a user of this machine, who calls through the control socket. No certificate has it.
const LocalUser ca.Role = "holdfast-local"

// ManagerEngine is the role of a Docker Engine that is a manager in name. Its certificate says ca.Manager.
const ManagerEngine ca.Role = "holdfast-manager-engine"

// Caller is who makes a call.
type Caller struct {
	ca.Identity        // empty without a certificate
	Addr        string // IP address; empty for a local user

	// Proof is empty without a certificate.
	Proof ca.Proof

	docker   bool        // the caller uses Docker's API
	via      ca.Identity // of the manager that forwards the call; empty if there is none
	viaProof ca.Proof
}

// expires returns when a person's certificate expires, or zero for all others.
func (c Caller) expires() time.Time {
	if c.Role.IsUser() {
		return c.Proof.Expires
	}
	return time.Time{}
}

// Scope returns the scope of the caller's certificate, or nil unless its role is ca.Scoped.
func (c Caller) Scope() *api.ClientScope {
	if c.Role != ca.Scoped {
		return nil
	}
	return scope.Decode(c.Proof.Scope)
}

// IsViewer reports whether the caller may read the cluster's objects, but not the data of configs, join tokens or containers.
func (c Caller) IsViewer() bool { return c.sets()&(Viewers|Deployers) != 0 }

// IsBehindEngine reports whether the caller has connected to a manager engine on another node, which passes the call on.
func (c Caller) IsBehindEngine() bool { return c.via.Role == ManagerEngine && c.via.Name != c.Name }

// String returns the caller's name for the history: that of a person or a node, else the address.
func (c Caller) String() string {
	if c.Name != "" {
		return c.Name
	}
	return c.Addr
}

// connections remembers what the certificate and the address of each open connection say, since they never change. Whether the
// certificate is still accepted is checked for each call.
type connections struct {
	peers sync.Map // *Caller by weak.Pointer[peer.Peer]; gRPC has one Peer for each connection
}

// peerOf returns who is at the other end of a call's connection.
func (c *connections) peerOf(ctx context.Context) (Caller, error) {
	p, ok := peer.FromContext(ctx)
	if !ok {
		return Caller{}, errkind.New(errkind.Internal, "cannot identify the caller: the call has no peer information")
	}
	if local, ok := p.AuthInfo.(socket.Peer); ok {
		if local.Inner {
			return forwardedCaller(ctx)
		}
		return Caller{Identity: ca.Identity{Name: local.User, Role: LocalUser}}, nil
	}
	known, _ := c.peers.Load(weak.Make(p))
	if caller, ok := known.(*Caller); ok {
		return *caller, nil
	}
	caller, err := remotePeer(ctx, p)
	if err == nil {
		c.remember(p, caller)
	}
	return caller, err
}

// remember stores the caller until the connection is freed.
func (c *connections) remember(p *peer.Peer, caller Caller) {
	key := weak.Make(p)
	c.peers.Store(key, &caller)

	// The cleanup must not keep c alive. From c, the whole manager is reachable, and so p may be. Neither would ever be freed.
	runtime.AddCleanup(p, func(owner weak.Pointer[connections]) {
		if alive := owner.Value(); alive != nil {
			alive.peers.Delete(key)
		}
	}, weak.Make(c))
}

// remotePeer reads the certificate and the address of a connection.
func remotePeer(ctx context.Context, p *peer.Peer) (Caller, error) {
	identity, _, err := ca.PeerOf(ctx)
	if err != nil {
		return Caller{}, err
	}
	host, _, err := net.SplitHostPort(p.Addr.String())
	if err != nil {
		return Caller{}, errkind.New(errkind.Internal, "cannot parse the address of the caller: %v", err)
	}
	return Caller{Identity: identity, Addr: host, Proof: ca.PeerProof(ctx)}, nil
}

// forwardedCaller returns who called the manager that forwards this call.
func forwardedCaller(ctx context.Context) (Caller, error) {
	c := Caller{
		Identity: ca.Identity{
			Name: wire.UnescapeText(wire.Incoming(ctx, wire.CallerName)), Role: ca.Role(wire.Incoming(ctx, wire.CallerRole)),
			Cluster: wire.Incoming(ctx, wire.CallerCluster),
		},
		Addr: wire.Incoming(ctx, wire.CallerAddr), docker: wire.Incoming(ctx, wire.CallerDocker) == "true",
		Proof: parseProof(wire.Incoming(ctx, wire.CallerProof)),
	}
	c.Proof.Scope = wire.Incoming(ctx, wire.CallerScope)
	return c, wire.CheckCaller(c.String())
}

// passedOnCaller returns who called the manager engine that passes this call on. The engine copies all other headers from that caller.
func passedOnCaller(ctx context.Context) (Caller, error) {
	host, _, _ := net.SplitHostPort(wire.Incoming(ctx, wire.CallerAddr))
	c := Caller{Addr: host, Identity: ca.Identity{
		Name: wire.Incoming(ctx, wire.CallerName), Role: ca.Role(wire.Incoming(ctx, wire.CallerRole)),
		Cluster: wire.Incoming(ctx, wire.CallerCluster),
	}}
	return c, wire.CheckCaller(c.String())
}

func formatProof(p ca.Proof) string {
	if p.Expires.IsZero() {
		return ""
	}
	return strings.Join([]string{p.Serial, strconv.FormatInt(p.Expires.Unix(), 10), p.IssuerKeyID, p.RootKeyID}, "/")
}

// parseProof is the inverse of formatProof. Other text is no proof.
func parseProof(header string) ca.Proof {
	const fields = 4
	parts := strings.Split(header, "/")
	if len(parts) != fields {
		return ca.Proof{}
	}
	expires, err := strconv.ParseInt(parts[1], 10, 64)
	if err != nil {
		return ca.Proof{}
	}
	return ca.Proof{Serial: parts[0], Expires: time.Unix(expires, 0), IssuerKeyID: parts[2], RootKeyID: parts[3]}
}

// metadata returns the headers that name the caller to the leader.
func (c Caller) metadata() metadata.MD {
	return metadata.Pairs(
		wire.CallerForwarded, "true", wire.CallerName, wire.EscapeText(c.Name), wire.CallerRole, string(c.Role),
		wire.CallerCluster, c.Cluster, wire.CallerAddr, c.Addr, wire.CallerDocker, strconv.FormatBool(c.docker),
		wire.CallerProof, formatProof(c.Proof), wire.CallerScope, c.Proof.Scope,
	)
}

// InNameOf returns a context for calls through a socket.Inner listener. They are handled as if c had made them through Docker's API.
func InNameOf(ctx context.Context, c Caller) context.Context {
	c.docker = true
	return As(ctx, c)
}

// As is like InNameOf, but the calls are handled as if c had made them with gRPC.
func As(ctx context.Context, c Caller) context.Context {
	return metadata.NewOutgoingContext(ctx, c.metadata())
}

// OnBehalf returns a context in which a handler can call another manager in the name of its own caller. self names this manager.
func OnBehalf(ctx context.Context, self string) context.Context {
	headers := CallerFrom(ctx).metadata()
	headers.Set(wire.Forwarded, self)
	return metadata.NewOutgoingContext(ctx, headers)
}

type callerKey struct{}

// WithCaller returns a context for a handler, with who called.
func WithCaller(ctx context.Context, c Caller) context.Context {
	return context.WithValue(ctx, callerKey{}, c)
}

// CallerFrom returns who called.
func CallerFrom(ctx context.Context) Caller {
	c, _ := ctx.Value(callerKey{}).(Caller)
	return c
}
