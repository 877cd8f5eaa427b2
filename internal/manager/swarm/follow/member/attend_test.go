package member

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"holdfast/api"
	"holdfast/internal/ca"
)

// authority is a swarm that signs certificates.
type authority struct {
	grpc.ClientConnInterface
	root *ca.Root
	role ca.Role
	down bool
	csr  []byte
}

// Invoke implements grpc.ClientConnInterface.
func (a *authority) Invoke(_ context.Context, _ string, request, reply any, _ ...grpc.CallOption) error {
	if a.down {
		return status.Error(codes.Unavailable, "no leader")
	}
	switch r := request.(type) {
	case *api.IssueNodeCertificateRequest:
		a.csr = r.CSR
		reply.(*api.IssueNodeCertificateResponse).NodeID = "n" //nolint:forcetypeassert // as in the API
	case *api.NodeCertificateStatusRequest:
		chain, err := a.root.Issue(a.csr, ca.Identity{Name: "n", Role: a.role, Cluster: "swarm"}, ca.Life(time.Now(), 90*24*time.Hour))
		if err != nil {
			return err
		}
		*reply.(*api.NodeCertificateStatusResponse) = api.NodeCertificateStatusResponse{ //nolint:forcetypeassert // as in the API
			Status: &api.IssuanceStatus{State: api.IssuanceStatus_ISSUED}, Certificate: &api.Certificate{CSR: a.csr, Certificate: chain},
		}
	}
	return nil
}

// The certificate is renewed between half and four fifths of its life. If that fails, the old one stays, and it is due again in a minute.
func TestRenewal(t *testing.T) {
	for _, c := range []struct {
		name    string
		change  func(*authority)
		renewed bool
	}{
		{"as a manager", func(*authority) {}, true},
		{"as a worker", func(a *authority) { a.role = ca.Worker }, false},
		{"without a leader", func(a *authority) { a.down = true }, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir := t.TempDir()
			synctest.Test(t, func(t *testing.T) {
				begin, life := time.Now(), 90*24*time.Hour
				root, err := ca.NewRoot(begin)
				if err != nil {
					t.Fatal(err)
				}
				b, err := root.NewBundle(ca.Identity{Name: "n", Role: ca.Manager, Cluster: "swarm"}, ca.Life(begin, life))
				keys := newKeychain()
				if err = errors.Join(err, keys.Replace(b), folder(dir).setCertificate(b)); err != nil {
					t.Fatal(err)
				}
				swarm := &authority{root: root, role: ca.Manager}
				c.change(swarm)
				a := newAttendance(&Observer{dir: folder(dir), logger: slog.New(slog.DiscardHandler), keys: keys, forward: &forwarder{}})
				a.conn = swarm
				err = a.untilChanged(t.Context(), b, nil)
				if c.renewed != errors.Is(err, errChanged) {
					t.Fatal(err)
				}
				age := time.Since(begin)
				if age < life/2-time.Hour || age > life*4/5 {
					t.Errorf("renewed after %v", age)
				}
				now, err := folder(dir).certificate()
				if err != nil || bytes.Equal(now.Chain, b.Chain) == c.renewed || !bytes.Equal(now.Key, b.Key) {
					t.Errorf("the certificate on disk changed: %v, %v", !bytes.Equal(now.Chain, b.Chain), err)
				}
				if valid := keys.Valid().Until.After(begin.Add(life)); valid != c.renewed || !c.renewed && time.Until(a.due) > renewPause {
					t.Errorf("the certificate is valid until %v, and due at %v", keys.Valid().Until, a.due)
				}
			})
		})
	}
}
