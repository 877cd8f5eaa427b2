package dockerapi

import (
	"context"
	"net"
	"sync"
	"time"

	"holdfast/errkind"
	"holdfast/internal/ca"
	"holdfast/internal/manager/server/call"
	"holdfast/internal/manager/server/socket"
	"holdfast/internal/model/scope"
)

type userKey struct{}

// withConn returns the context of a connection, which can name the local user at its other end.
func withConn(ctx context.Context, conn net.Conn) context.Context {
	return context.WithValue(ctx, userKey{}, sync.OnceValues(func() (string, error) { return socket.UserOf(conn) }))
}

// admit sets the caller of a request, and fails unless that is a local user, an admin, or somebody whom the traits of the route allow.
// It returns when the caller's certificate expires, if there is one.
func (q *request) admit(traits int) (expires time.Time, err error) {
	if q.TLS == nil {
		user := q.Context().Value(userKey{}).(func() (string, error)) //nolint:errcheck // withConn has put it there
		q.caller.Role = call.LocalUser
		q.caller.Name, err = user()
		return expires, err
	}
	const hint = "create a certificate on a manager: ctl cluster client-cert --docker-dir DIR NAME"
	if q.caller.Addr, _, err = net.SplitHostPort(q.RemoteAddr); err != nil {
		return expires, err
	}
	if len(q.TLS.VerifiedChains) == 0 {
		return expires, errkind.New(errkind.NotAllowed, "a client certificate is required").WithHint(hint)
	}
	certificate := q.TLS.VerifiedChains[0][0]
	if q.caller.Identity, err = ca.IdentityOf(certificate); err != nil {
		return expires, err
	}
	q.caller.Proof = ca.ProofOf(q.TLS.VerifiedChains[0])
	switch who := q.caller; {
	case who.Cluster != q.state.ClusterID || !who.Role.IsUser():
		err = errkind.New(errkind.NotAllowed, "the certificate of %s is not a user certificate of this cluster", who.Name).WithHint(hint)
	case !time.Now().Before(certificate.NotAfter): // since the connection was made
		err = errkind.New(errkind.NotAllowed, "the certificate of %s has expired", who.Name).
			WithHint("%s --docker-dir DIR", ca.RenewalHint(who.Identity, who.Proof.Scope))
	case who.Role == ca.Admin, who.IsViewer() && traits&viewers != 0:
	case who.IsViewer() && who.Role == ca.Scoped && traits&deployers != 0: // the service behind the route checks the rest
	default:
		err = q.errLimited()
	}
	return certificate.NotAfter, err
}

// errLimited returns the refusal for a viewer or a scoped certificate.
func (q *request) errLimited() error {
	if s := q.caller.Scope(); s != nil {
		return errkind.New(errkind.NotAllowed, "the certificate of %s lacks the right to call %s %.200s", q.caller.Name, q.Method, q.path).
			WithHint("its scope is: %s", scope.Describe(s))
	}
	return errkind.New(errkind.NotAllowed, "%s may only read the objects of the swarm", q.caller.Name).
		WithHint("use a certificate that was created without --read-only")
}
