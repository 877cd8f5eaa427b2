package workers_test

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"holdfast/client"
	"holdfast/test/testcluster"
)

// priced is a cluster of one manager, which also serves the HTTP API.
type priced struct {
	*fleet
	web string
}

func newPriced(b *testing.B) priced {
	p := priced{&fleet{Cluster: testcluster.Empty(b), t: b}, testcluster.ReservePort(b)}
	m := p.Add()
	m.Args = append(m.Args, "--listen-http-api", "tcp://"+p.web)
	m.Start()
	return p
}

// cost returns the milliseconds of CPU time that the manager uses for each of some calls.
func (p priced) cost(calls int, call func() error) float64 {
	p.t.Helper()
	used := func() time.Duration {
		var at unix.Timespec
		p.check(unix.ClockGettime(int32(^p.Members[0].Process.PID()<<3|2), &at)) // as clock_getcpuclockid makes it
		return time.Duration(at.Nano())
	}

	before := used()
	for range calls {
		p.check(call())
	}
	return (used() - before).Seconds() * 1000 / float64(calls)
}

func (p priced) check(err error) {
	p.t.Helper()
	if err != nil {
		p.t.Fatal(err)
	}
}

// report reports the cost for a large input, and compares it with that for a tenth of it, and with that of a plain counterpart or 0.
func report(b *testing.B, small, large, plain float64) {
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(large, "manager-ms")
	b.ReportMetric(large/small, "growth")
	if plain > 0 {
		b.ReportMetric(large/plain, "x-plain")
	}
}

// user calls the manager with a certificate, through each interface.
type user struct {
	priced
	file   string
	client *client.Client
	http   *http.Client
}

// user creates a certificate with some flags of ctl cluster client-cert.
func (p priced) user(flags ...string) user {
	u := user{priced: p, file: filepath.Join(p.t.TempDir(), "user.pem")}
	p.change(append([]string{"cluster", "client-cert", "--file", u.file, "user"}, flags...)...)
	bundle, err := os.ReadFile(u.file)
	p.check(err)

	u.client, err = client.New(client.Options{Endpoints: []string{p.Members[0].Remote}, Certificate: bundle})
	p.check(err)
	p.t.Cleanup(func() { p.check(u.client.Close()) })

	pair, err := tls.X509KeyPair(bundle, bundle)
	p.check(err)
	config := &tls.Config{MinVersion: tls.VersionTLS13, Certificates: []tls.Certificate{pair}, RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM(bundle)
	u.http = &http.Client{Transport: &http.Transport{TLSClientConfig: config, ForceAttemptHTTP2: true}}
	p.t.Cleanup(u.http.CloseIdleConnections)
	return u
}

// ctl runs a command, and fails unless its output has a text so many times.
func (u user) ctl(text string, times int, args ...string) error {
	r := testcluster.Ctl(u.t, append([]string{"--addr", u.Members[0].Remote, "--cert", u.file}, args...)...)
	if n := strings.Count(r.Out, text); r.Code != 0 || n != times {
		return fmt.Errorf("ctl %v has printed %q %d times, and exited with %d: %.500s", args, text, n, r.Code, r.Err)
	}
	return nil
}

// ask makes an HTTP request, and fails unless its answer has so many items.
func (u user) ask(method, path, body string, items int) error {
	request, err := http.NewRequestWithContext(u.t.Context(), method, "https://"+u.web+"/v1/resources/"+path, strings.NewReader(body))
	if err != nil {
		return err
	}
	reply, err := u.http.Do(request)
	if err != nil {
		return err
	}

	answer, err := io.ReadAll(reply.Body)
	if reply.StatusCode >= http.StatusMultipleChoices || strings.Count(string(answer), `"name":`) != items {
		err = fmt.Errorf("%s %s: %s: %.500s", method, path, reply.Status, answer)
	}
	return errors.Join(err, reply.Body.Close())
}
