package httpapi

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"sync"

	"holdfast/errkind"
	"holdfast/internal/ca"
	"holdfast/internal/manager/server/call"
	"holdfast/internal/manager/server/socket"
)

type peerKey struct{}

// withPeer returns the context of a connection, which can name who is at its other end.
func withPeer(ctx context.Context, conn net.Conn) context.Context {
	return context.WithValue(ctx, peerKey{}, sync.OnceValues(func() (call.Caller, error) { return peerOf(conn) }))
}

// peerOf fails unless a connection is from a local user, or has the certificate of a user.
func peerOf(conn net.Conn) (who call.Caller, err error) {
	secured, isTLS := conn.(*tls.Conn)
	if !isTLS {
		who.Role = call.LocalUser
		who.Name, err = socket.UserOf(conn)
		return who, err
	}
	const hint = "create a certificate on a manager: ctl cluster client-cert --docker-dir DIR NAME"
	if who.Addr, _, err = net.SplitHostPort(conn.RemoteAddr().String()); err != nil {
		return who, err
	}
	chains := secured.ConnectionState().VerifiedChains
	if len(chains) == 0 {
		return who, errkind.New(errkind.NotAllowed, "a client certificate is required").WithHint(hint)
	}
	if who.Identity, err = ca.IdentityOf(chains[0][0]); err != nil {
		return who, err
	}
	who.Proof = ca.ProofOf(chains[0])
	if !who.Role.IsUser() {
		return who, errkind.New(errkind.NotAllowed, "the certificate of %s is not a user certificate", who.Name).WithHint(hint)
	}
	return who, nil
}

// admit sets the caller of a request, and refuses those who may not use the API at all. The gRPC services check all other rights.
func (s *Server) admit(q *request) (err error) {
	peer := q.Context().Value(peerKey{}).(func() (call.Caller, error)) //nolint:errcheck // withPeer has put it there
	if q.caller, err = peer(); err != nil {
		return err
	}
	if err := refuseBrowsers(q.Header); err != nil || q.TLS == nil {
		return err
	}
	return s.cfg.Outdated(q.caller.Identity, q.caller.Proof)
}

// refuseBrowsers refuses requests that a web page has caused, since a browser adds its user's certificate to them.
//
// The manager serves no pages, so it also refuses what claims to be from the same origin. That is a page whose owner has pointed its
// DNS name at this manager, which signs a certificate for any name. "none" means that the user has typed the address.
func refuseBrowsers(h http.Header) error {
	site := h.Get("Sec-Fetch-Site")
	_, hasOrigin := h["Origin"]
	_, hasReferrer := h["Referer"]
	if hasOrigin || hasReferrer || site != "" && site != "none" {
		return errkind.New(errkind.NotAllowed, "web pages may not call this API").
			WithHint("call it from a server, without the headers Origin, Referer and Sec-Fetch-Site")
	}
	return nil
}
