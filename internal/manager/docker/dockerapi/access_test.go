package dockerapi_test

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api/holdfast"
	"holdfast/internal/ca"
	"holdfast/internal/manager/server/receive"
	"holdfast/manager"
	"holdfast/test/testcluster"
)

// newEngine serves a little of the API of a worker that speaks only version 1.44, and echoes all other requests.
func newEngine(t *testing.T) (*httptest.Server, string) {
	path := filepath.Join(testcluster.ShortDir(t), "engine.sock")
	s := &httptest.Server{Listener: must(net.Listen("unix", path)), Config: &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Api-Version", "1.44")
		w.Header().Set("Swarm", "active/worker")
		answer, known := map[string]string{
			"/version":        `{"Version":"25.0.0","ApiVersion":"1.44"}`,
			"/info":           `{"Containers":7,"Swarm":{"NodeID":"worker"}}`,
			"/networks":       `[{"Name":"local","Scope":"local"},{"Name":"copy","Scope":"swarm"}]`,
			"/networks/local": `{"Name":"local","Scope":"local"}`,
			"/events":         `{"Type":"container"} {"Type":"twice","scope":"swarm"}`,
		}[r.URL.Path]
		if !known {
			answer = fmt.Sprintf("engine: %s %s %s", r.Method, r.URL, must(io.ReadAll(r.Body)))
		}
		if strings.HasPrefix(r.URL.Path, "/v1.") && !strings.HasPrefix(r.URL.Path, "/v1.44/") {
			w.WriteHeader(http.StatusBadRequest)
		}
		must(io.WriteString(w, answer))
	})}}
	s.Start()
	t.Cleanup(s.Close)
	return s, "unix://" + path
}

func TestEngine(t *testing.T) {
	t.Parallel()
	engine, socket := newEngine(t)
	f := start(t, manager.Config{Docker: manager.Docker{Engine: socket}})
	ping := must(f.open("HEAD /_ping", ""))
	defer ping.Body.Close()
	if h := ping.Header; h.Get("Api-Version") != "1.44" || h.Get("Swarm") != "active/manager" {
		t.Errorf("the headers are %v", h)
	}
	f.want("GET /v1.24/version", "", 200, "25.0.0", `"ApiVersion":"1.44"`, "Holdfast")
	f.want("GET /info", "", 200, `"Containers":7`, f.NodeID, `!"worker"`)
	f.want("GET /v1.24/networks", "", 200, `"ingress"`, `"local"`, `!"copy"`, `!"bridge"`)
	f.want("GET /networks/local", "", 200, `"Scope":"local"`)
	f.want("GET /networks/ingress", "", 200, `"Scope":"swarm"`)
	f.want("POST /networks/create", `{"Name":"new"}`, 200, `engine: POST /networks/create {"Name":"new"}`)
	f.want("POST /networks/create", `{"Name":"ingress"}`, 409)
	f.want("POST /networks/create", `{"Name":"local","Driver":"overlay"}`, 409)
	f.want("POST /v1.44/containers/create?name=a", "{}", 200, "engine: POST /v1.44/containers/create?name=a {}")
	f.want("POST /swarm/leave/", "", 404)
	f.want(fmt.Sprint("GET /events?until=", time.Now().Unix()+1), "", 200, `"container"`, `"node"`, "!twice")

	engine.Close()
	f.want("GET /info", "", 200, "does not answer", f.NodeID)
	f.want("GET /networks?"+filter(`{"name":["ingress","canary"]}`), "", 200, "ingress")
	f.want("POST /containers/create?Env=canary", "", 502, "does not answer", "!canary")
	f.want("POST /secrets/create?Data=canary", `{"Name":"s","Data":"YQ=="}`, 201)
	if log := f.log.String(); strings.Contains(log, "canary") || !strings.Contains(log, "path=/containers/create") {
		t.Errorf("the log has a query, or no request:\n%s", log)
	}
}

// person returns a new certificate.
func (f *front) person(name string, readOnly bool) ca.Bundle {
	key, request, err := ca.NewRequest()
	r := must(f.client.Cluster().IssueCertificate(f.t.Context(), &holdfast.IssueCertificateRequest{
		Name: name, CSR: must(request, err), ReadOnly: readOnly, TTL: types.DurationProto(time.Hour),
	}))
	return ca.Bundle{Key: key, Chain: r.Certificate, Roots: r.Roots}
}

// as returns a client that calls an address with a certificate.
func (f front) as(addr string, b ca.Bundle) *front {
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM(b.Roots)
	if b.Chain != nil {
		config.Certificates = []tls.Certificate{must(tls.X509KeyPair(b.Chain, b.Key))}
	}
	f.base, f.http = "https://"+addr, &http.Client{Transport: &http.Transport{TLSClientConfig: config}}
	return &f
}

func TestRights(t *testing.T) {
	t.Parallel()
	addr := testcluster.ReservePort(t)
	_, engine := newEngine(t)
	f := start(t, manager.Config{Docker: manager.Docker{Listen: []string{"tcp://" + addr}, Engine: engine}})
	if mode := must(os.Stat(f.socket)).Mode().Perm(); mode != 0o660 {
		t.Errorf("the socket has mode %v", mode)
	}
	jane := f.person("jane", false)
	admin, viewer := f.as(addr, jane), f.as(strings.Replace(addr, "127.0.0.1", "localhost", 1), f.person("joe", true))
	admin.want("POST /services/create", service("web", "app:1"), 201)
	admin.want("POST /configs/create", `{"Name":"c","Data":"aGlkZGVu"}`, 201)
	admin.want("POST /secrets/create", `{"Name":"s","Data":"aGlkZGVu"}`, 201)
	admin.want("GET /secrets/s", "", 200, "!aGlkZGVu")
	if who := f.service("web").Meta.SpecActor; who != "jane" {
		t.Errorf("the history names %q", who)
	}
	for path, hidden := range map[string]string{"/configs": "aGlkZGVu", "/configs/c": "aGlkZGVu", "/swarm": "SWMTKN", "/info": "Containers", "/networks": `"local"`} {
		admin.want("GET "+path, "", 200, hidden)
		viewer.want("GET "+path, "", 200, "!"+hidden)
	}
	for _, line := range []string{"DELETE /services/web", "POST /networks/create", "GET /services/web/logs?stdout=1", "GET /swarm/unlockkey", "POST /swarm/unlock"} {
		viewer.want(line, "", 403, "joe may only read")
	}
	for _, line := range []string{"GET /containers/a/export", "POST /containers/create", "POST /networks/prune", "GET /networks/local"} {
		viewer.want(line, "", 404, "!engine:")
	}
	for _, line := range []string{
		"DELETE /services/web", "POST /containers/a/exec", "POST /exec/a/start", "HEAD /containers/a/archive", "PUT /containers/a/archive",
		"GET /containers/a/json", "GET /containers/a/top", "POST /containers/create",
	} {
		before := len(f.log.String())
		_ = must(viewer.open(line, "")).Body.Close()
		if !regexp.MustCompile(`"who":"joe".*"` + line + `","outcome":"PermissionDenied"`).MatchString(f.log.String()[before:]) {
			t.Errorf("the audit log lacks the refusal of %s: %s", line, f.log.String()[before:])
		}
	}
	node := must(ca.ParseBundle(must(os.ReadFile(filepath.Join(filepath.Dir(f.socket), "state", "certificate.pem")))))
	f.as(addr, node).want("GET /containers/json", "", 403)
	foreign := must(must(ca.NewRoot(time.Now())).NewBundle(ca.Identity{Name: "eve", Role: ca.Admin, Cluster: "c"}, ca.Life(time.Now(), time.Hour)))
	for _, b := range []ca.Bundle{{}, foreign} {
		b.Roots = jane.Roots
		if reply, err := f.as(addr, b).open("GET /_ping", ""); err == nil {
			t.Errorf("a stranger gets %s, %v", reply.Status, reply.Body.Close())
		}
	}
}

// A revocation ends what is open, and refuses what the manager answers without the cluster's state, too.
func TestRevoked(t *testing.T) {
	t.Parallel()
	addr := testcluster.ReservePort(t)
	_, engine := newEngine(t)
	f := start(t, manager.Config{Docker: manager.Docker{Listen: []string{"tcp://" + addr}, Engine: engine}})
	jane := f.person("jane", false)
	events := must(f.as(addr, jane).open("GET /events?"+filter(`{"type":["secret"]}`), ""))
	defer events.Body.Close()
	must(f.client.Access().RevokeCertificate(t.Context(), &holdfast.RevokeCertificateRequest{NameOrSerial: "jane"}))
	for _, line := range []string{"GET /_ping", "GET /services", "GET /containers/json"} {
		f.as(addr, jane).want(line, "", 403, "was revoked")
	}
	io.Copy(io.Discard, events.Body) //nolint:errcheck // it must only end
}

// Strangers at one address cannot take the port from others.
func TestHandshakesAreLimited(t *testing.T) {
	t.Parallel()
	addr := testcluster.ReservePort(t)
	f := start(t, manager.Config{
		Docker: manager.Docker{Listen: []string{"tcp://" + addr}}, Anonymous: receive.StrangerLimits{PerAddress: 3, Handshake: time.Hour},
	})
	closed, stranger := make(chan struct{}, 5), net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 2)}}
	for range cap(closed) {
		conn := must(stranger.Dial("tcp", addr))
		defer conn.Close()
		go func() {
			io.Copy(io.Discard, conn) //nolint:errcheck // it must only end
			closed <- struct{}{}
		}()
	}
	<-closed
	<-closed
	f.as(addr, f.person("jane", false)).want("GET /_ping", "", 200)
	if len(closed) > 0 {
		t.Error("a connection within the limit was closed")
	}
}
