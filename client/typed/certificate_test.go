package typed_test

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/client/typed"
	"holdfast/errkind"
	"holdfast/internal/ca"
)

// issue writes a new certificate to a file, and returns its serial number.
func (f *fixture) issue(file string) (serial string) {
	f.t.Helper()
	key, csr, err := ca.NewRequest()
	check(f.t, err)
	issued, err := f.c.Cluster().IssueCertificate(f.ctx, &holdfast.IssueCertificateRequest{
		Name: "painter", CSR: csr, TTL: types.DurationProto(time.Hour),
	})
	check(f.t, err)
	check(f.t, os.WriteFile(file, ca.Bundle{Chain: issued.Certificate, Key: key, Roots: issued.Roots}.Encode(), 0o600))
	described, err := ca.Describe(issued.Certificate)
	check(f.t, err)
	return described.Serial()
}

func (f *fixture) revoke(serial string) {
	f.t.Helper()
	_, err := f.c.Access().RevokeCertificate(f.ctx, &holdfast.RevokeCertificateRequest{NameOrSerial: serial})
	check(f.t, err)
}

// A revocation stands in for the expiry. Both end the calls and streams of a connection.
func TestSessionsAndWatchesOutlastTheirCertificate(t *testing.T) {
	f, file := newFixture(t), filepath.Join(t.TempDir(), "painter.pem")
	serial := f.issue(file)
	c, err := client.New(client.Options{Endpoints: []string{f.remote}, CertificateFile: file})
	check(t, err)
	t.Cleanup(func() { check(t, c.Close()) })
	widgets, err := typed.Open[widget](f.ctx, c, "widget")
	check(t, err)
	s, err := typed.NewSession(f.ctx, c, time.Hour)
	check(t, err)
	cache, err := widgets.Cache(f.ctx)
	check(t, err)

	for _, name := range []string{"a", "b"} {
		old := serial
		serial = f.issue(file)
		f.revoke(old)
		check(t, widgets.Create(s.Context(), item{Name: name, Session: s.ID()}))
		check(t, cache.Sync(f.ctx))
		_, err = cache.Get(name)
		check(t, err)
	}
	check(t, s.Close())

	check(t, os.WriteFile(file, []byte("half written"), 0o600))
	f.revoke(serial)
	if err := widgets.Create(f.ctx, item{Name: "c"}); err == nil || errkind.Is(err, errkind.Invalid) {
		t.Errorf("without a valid certificate, got %v", err)
	}
	f.issue(file)
	check(t, widgets.Create(f.ctx, item{Name: "c"}))
}

// issueScoped writes a new certificate to a file, with which its user can write some kinds.
func (f *fixture) issueScoped(file string, written ...string) (serial string) {
	f.t.Helper()
	b := f.scopedBundle("painter", written...)
	check(f.t, os.WriteFile(file, b.Encode(), 0o600))
	described, err := ca.Describe(b.Chain)
	check(f.t, err)
	return described.Serial()
}

func (f *fixture) clientWith(file string) *client.Client {
	f.t.Helper()
	c, err := client.New(client.Options{Endpoints: []string{f.remote}, CertificateFile: file})
	check(f.t, err)
	f.t.Cleanup(func() { check(f.t, c.Close()) })
	return c
}

func TestCacheFollowsScope(t *testing.T) {
	f, file := newFixture(t), filepath.Join(t.TempDir(), "painter.pem")
	f.add("eu-1", "us-1")
	serial := f.issueScoped(file, "widget/eu-")
	widgets, err := typed.Open[widget](f.ctx, f.clientWith(file), "widget")
	check(t, err)
	cache, err := widgets.Cache(f.ctx)
	check(t, err)
	for _, c := range []struct {
		kinds []string
		want  string
	}{
		{[]string{"widget/eu-", "widget/us-"}, "eu-1 us-1"},
		{[]string{"widget/us-", "widget/eu-", "gadget"}, "eu-1 us-1"},
		{[]string{"widget/us-"}, "us-1"},
		{[]string{"widget"}, "eu-1 us-1"},
	} {
		old := serial
		serial = f.issueScoped(file, c.kinds...)
		f.revoke(old)
		_, err := widgets.Count(f.ctx, "")
		check(t, err)
		check(t, cache.Sync(f.ctx))
		var names []string
		for _, w := range must(cache.Items()) {
			names = append(names, w.Name)
		}
		want(t, strings.Join(names, " "), c.want)
	}
}

// A rotation of the CA makes all certificates invalid at once, so a file can only be replaced afterwards.
func TestSessionWaitsForCertificate(t *testing.T) {
	f, file := newFixture(t), filepath.Join(t.TempDir(), "painter.pem")
	serial := f.issue(file)
	c := f.clientWith(file)
	const ttl = 9 * time.Second
	s, err := typed.NewSession(f.ctx, c, ttl)
	check(t, err)
	f.revoke(serial)
	select {
	case <-s.Context().Done():
		t.Fatalf("the session has ended with its first refused renewal: %v", context.Cause(s.Context()))
	case <-time.After(ttl/3 + time.Second):
	}
	f.issue(file)
	check(t, s.Close())
}
