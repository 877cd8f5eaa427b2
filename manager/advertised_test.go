package manager_test

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"net"
	"slices"
	"testing"
	"time"

	"google.golang.org/grpc/credentials/insecure"

	"holdfast/api"
	"holdfast/holdfasttest"
	"holdfast/internal/ca"
	"holdfast/manager"
	"holdfast/test/testcluster"
)

// shownTo returns the certificate that a manager shows to an ordinary TLS client which verifies a name or an IP address.
func shownTo(t *testing.T, m *manager.Running, addr, name string, now func() time.Time) (*x509.Certificate, error) {
	t.Helper()
	control := api.NewControlClient(dial(t, "unix://"+m.Control, insecure.NewCredentials()))
	found, err := control.ListClusters(t.Context(), &api.ListClustersRequest{})
	if err != nil {
		t.Fatal(err)
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(found.Clusters[0].RootCA.CACert)
	dialer := tls.Dialer{Config: &tls.Config{RootCAs: roots, ServerName: name, Time: now, MinVersion: tls.VersionTLS13}}
	conn, err := dialer.DialContext(bounded(t), "tcp", addr)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	return conn.(*tls.Conn).ConnectionState().PeerCertificates[0], nil
}

func TestCertificateIsValidForAdvertisedAddress(t *testing.T) {
	cfg := embeddedConfig(t, "a")
	addr := testcluster.ReservePort(t)
	cfg.Remote = addr
	m := holdfasttest.Start(t, cfg)
	shown := func(name string, now func() time.Time) *x509.Certificate {
		t.Helper()
		c, err := shownTo(t, m, addr, name, now)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		return c
	}
	byAddress, byRole := shown("127.0.0.1", time.Now), shown(string(ca.Manager), time.Now)
	if len(byRole.IPAddresses) > 0 || !byRole.Equal(shown("swarm-ca", time.Now)) {
		t.Error("engines and managers do not get the node's own certificate")
	}
	if !bytes.Equal(byAddress.RawSubject, byRole.RawSubject) || !slices.Equal(byAddress.DNSNames, byRole.DNSNames) {
		t.Errorf("the certificate for the address belongs to %v, %v", byAddress.Subject, byAddress.DNSNames)
	}
	if !byAddress.Equal(shown("127.0.0.1", time.Now)) {
		t.Error("each handshake makes the manager sign a certificate")
	}
	if _, err := shownTo(t, m, addr, "other.invalid", time.Now); err == nil {
		t.Error("the certificate is valid for a name that the manager does not advertise")
	}

	// The manager starts with another advertised address when its certificate is due, and renews the certificate while it runs.
	stopEmbedded(t, m)
	_, port, _ := net.SplitHostPort(addr)
	cfg.Advertise = "localhost:" + port
	later := func() time.Time { return time.Now().Add(75 * day) }
	m = holdfasttest.Start(t, manager.WithClock(cfg, later))
	eventually(t, func() bool { return shown("localhost", later).NotAfter.After(byAddress.NotAfter.Add(74 * day)) })
}
