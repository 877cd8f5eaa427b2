package manager_test

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc/credentials"

	"holdfast/api"
	"holdfast/internal/ca"
	"holdfast/manager"
)

// buffer is a buffer for several goroutines.
type buffer struct {
	mu   sync.Mutex
	text strings.Builder
}

func (b *buffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.Write(p)
}

func (b *buffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.String()
}

// The audit log has each write and each refusal, once, and never the data of a secret.
func TestAuditLog(t *testing.T) {
	t.Parallel()
	log := &buffer{}
	managers := startThree(t, manager.Config{AuditLog: log})
	const canary = "s3cr3t-canary"
	create := func(conn api.ControlClient) error {
		_, err := conn.CreateSecret(t.Context(), &api.CreateSecretRequest{Spec: &api.SecretSpec{
			Annotations: api.Annotations{Name: "key"}, Data: []byte(canary),
		}})
		return err
	}
	jane := api.NewControlClient(managers[1].remote(t)) // a follower, which forwards the call
	if err := create(jane); err != nil {
		t.Fatal(err)
	}
	if create(jane) == nil || create(api.NewControlClient(dial(t, managers[2].ready.Remote, ca.FirstContact()))) == nil {
		t.Fatal("a second secret, or one of a stranger, was created")
	}
	type line struct {
		Who, Role, From, Method, Outcome string
		Revision                         uint64
		Objects                          []string
	}
	var got []line
	for text := range strings.Lines(log.String()) {
		var l line
		if err := json.Unmarshal([]byte(text), &l); err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		if strings.HasSuffix(l.Method, "/CreateSecret") {
			got = append(got, l)
		}
	}
	if !strings.Contains(log.String(), "/IssueCertificate") {
		t.Error("jane's certificate is not in the audit log")
	}
	if len(got) != 3 {
		t.Fatalf("got %+v", got)
	}
	if l := got[0]; l.Who != "jane" || l.Role != string(ca.Admin) || l.From != "127.0.0.1" || l.Outcome != "OK" || l.Revision == 0 ||
		len(l.Objects) != 1 || !strings.HasPrefix(l.Objects[0], "create secret ") || !strings.HasSuffix(l.Objects[0], " key") {
		t.Errorf("a write: %+v", l)
	}
	if l := got[1]; l.Who != "jane" || l.Outcome != "AlreadyExists" || l.Revision != 0 {
		t.Errorf("a write that failed: %+v", l)
	}
	if l := got[2]; l.Who != "127.0.0.1" || l.Role != "" || l.Outcome != "PermissionDenied" {
		t.Errorf("a refusal: %+v", l)
	}
	for name, reason := range map[string]string{"expired": "expired", "of another cluster": "unknown authority"} {
		showCertificate(t, managers[0], name)
		eventually(t, func() bool { return strings.Contains(log.String(), reason) }) // the client may know it before the log
	}
	for _, hidden := range []string{canary, base64.StdEncoding.EncodeToString([]byte(canary)), hex.EncodeToString([]byte(canary))} {
		if strings.Contains(log.String(), hidden) {
			t.Errorf("the audit log has %q", hidden)
		}
	}
}

// showCertificate connects with a certificate that is not valid.
func showCertificate(t *testing.T, m running, which string) {
	t.Helper()
	b, err := m.Issue("jane", ca.Admin)
	if which == "expired" {
		b, err = m.IssueExpired("jane", ca.Admin)
	}
	if err != nil {
		t.Fatal(err)
	}
	roots := b.Roots
	if which != "expired" {
		other, err := ca.NewRoot(time.Now())
		if err != nil {
			t.Fatal(err)
		}
		if b, err = other.NewBundle(ca.Identity{Name: "jane", Role: ca.Admin, Cluster: "c"}, ca.Life(time.Now(), time.Hour)); err != nil {
			t.Fatal(err)
		}
	}
	pair, err := tls.X509KeyPair(b.Chain, b.Key)
	if err != nil {
		t.Fatal(err)
	}
	trusted := x509.NewCertPool()
	trusted.AppendCertsFromPEM(roots)
	conn := dial(t, m.ready.Remote, credentials.NewTLS(&tls.Config{
		MinVersion: tls.VersionTLS13, Certificates: []tls.Certificate{pair}, RootCAs: trusted, ServerName: string(ca.Manager),
	}))
	if _, err := api.NewControlClient(conn).ListNodes(t.Context(), &api.ListNodesRequest{}); err == nil {
		t.Errorf("a certificate that is %s was accepted", which)
	}
}
