package httpapi_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/holdfasttest"
	"holdfast/internal/ca"
	"holdfast/internal/manager/handlers/httpapi"
	"holdfast/manager"
	"holdfast/test/testcluster"
)

// secured is a follower that also listens on TCP, so its writes are forwarded.
type secured struct {
	*front
	leader *front
	addr   string
}

func startSecured(t *testing.T) secured {
	leader, addr := start(t, manager.Config{}), testcluster.ReservePort(t)
	token := must(client.Collect(leader.client.Clusters(t.Context(), nil)))[0].RootCA.JoinTokens.Manager
	cfg := manager.Config{Join: leader.Remote, Token: token, HTTP: manager.HTTP{Listen: []string{"tcp://" + addr}}}
	return secured{start(t, cfg), leader, addr}
}

func (s secured) person(name string, readOnly bool) ca.Bundle {
	key, request, err := ca.NewRequest()
	r := must(s.client.Cluster().IssueCertificate(s.t.Context(), &holdfast.IssueCertificateRequest{
		Name: name, CSR: must(request, err), ReadOnly: readOnly, TTL: types.DurationProto(time.Hour),
	}))
	return ca.Bundle{Key: key, Chain: r.Certificate, Roots: r.Roots}
}

func (s secured) scoped(name string, scope *api.ClientScope) ca.Bundle {
	key, request, err := ca.NewRequest()
	r := &holdfast.IssueScopedCertificateRequest{Name: name, CSR: must(request, err), Scope: scope, TTL: types.DurationProto(time.Hour)}
	var issued *holdfast.IssueCertificateResponse
	testcluster.Wait(s.t, "a scoped certificate", func(ctx context.Context) (err error) { // it needs the newest format
		issued, err = s.client.Scopes().IssueScopedCertificate(ctx, r)
		return err
	})
	return ca.Bundle{Key: key, Chain: issued.Certificate, Roots: issued.Roots}
}

func (s secured) program(name string, rights ...api.KindRight) caller {
	return s.as(s.scoped(name, &api.ClientScope{Kinds: rights}))
}

func (s secured) as(b ca.Bundle) caller {
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM(b.Roots)
	if b.Chain != nil {
		config.Certificates = []tls.Certificate{must(tls.X509KeyPair(b.Chain, b.Key))}
	}
	return caller{s.t, "https://" + s.addr, &http.Client{Timeout: testcluster.Timeout, Transport: &http.Transport{TLSClientConfig: config}}}
}

// right is what an endpoint needs.
type right int

const (
	noAccess right = iota
	mayConnect
	mayList // the list may still leave out the item
	mayRead
	mayWrite
	mayAdminister
)

// needs returns the right that each endpoint needs for the item widget/door, and a body for it.
func needs() map[string]struct {
	right
	body string
} {
	return map[string]struct {
		right
		body string
	}{
		"GET /v1/openapi.json":               {mayConnect, ""},
		"GET /v1/resources/{kind}":           {mayList, ""},
		"GET /v1/watch/{kind}":               {mayList, ""},
		"GET /v1/resources/{kind}/{name}":    {mayRead, ""},
		"GET /v1/history/{kind}/{name}":      {mayRead, ""},
		"PUT /v1/resources/{kind}/{name}":    {mayWrite, `{"value": 1}`},
		"PATCH /v1/resources/{kind}/{name}":  {mayWrite, `{"labels": {"a": "b"}}`},
		"DELETE /v1/resources/{kind}/{name}": {mayWrite, ""},
		"POST /v1/renew/{kind}/{name}":       {mayWrite, ""},
		"GET /v1/kinds":                      {mayConnect, ""},
		"GET /v1/indexes/{kind}":             {mayList, ""},
		"PUT /v1/indexes/{kind}/{name}":      {mayAdminister, `{"unique": true}`},
		"DELETE /v1/indexes/{kind}/{name}":   {mayAdminister, ""},
		"GET /v1/schemas/{kind}":             {mayList, ""},
		"PUT /v1/schemas/{kind}":             {mayAdminister, `{"title": "other"}`},
		"DELETE /v1/schemas/{kind}":          {mayAdminister, ""},
		"DELETE /v1/resources/{kind}":        {mayWrite, ""},
		"POST /v1/sessions":                  {mayWrite, `{"ttl": "1h", "election": "door"}`},
		"POST /v1/sessions/{id}/renew":       {mayWrite, ""},
		"DELETE /v1/sessions/{id}":           {mayWrite, ""},
		"POST /v1/transactions":              {mayWrite, `{"writes": [{"op": "delete", "kind": "widget", "name": "door"}]}`},
	}
}

// prepare creates what an endpoint needs beside the item widget/door, and returns the request for it. That item also serves as a session.
func (s secured) prepare(endpoint string) string {
	switch {
	case strings.Contains(endpoint, "schemas"):
		s.do("PUT /v1/schemas/widget", "true").want(204)
	case strings.Contains(endpoint, "indexes"):
		s.do("DELETE /v1/indexes/widget/door", "")
		s.do("PUT /v1/indexes/widget/door", `{"unique": false}`).want(204)
	case endpoint == "POST /v1/sessions":
		s.do("DELETE /v1/resources/leader?all=true", "").want(200)
	case endpoint == "DELETE /v1/resources/{kind}":
		endpoint += "?prefix=door"
	}

	request := &holdfast.GetRequest{Kind: holdfast.Kind_KIND_RESOURCE, ResourceKind: "widget", Name: "door"}
	id := must(s.client.Objects().Get(s.t.Context(), request)).Object.GetResource().ID
	return strings.NewReplacer("{kind}", "widget", "{name}", "door", "{id}", id).Replace(endpoint)
}

// checkRights calls every endpoint.
func (s secured) checkRights(name string, c caller, has right, headers ...string) {
	s.t.Helper()
	for endpoint := range httpapi.Endpoints() {
		need, isListed := needs()[endpoint]
		if !isListed {
			s.t.Fatalf("add %s to needs", endpoint)
		}
		before := s.do("PUT "+door, `{"value": "canary", "ttl": "1h"}`)
		r := c.open(s.prepare(endpoint), need.body, headers...)
		var body []byte
		if r.Header.Get("Content-Type") != "text/event-stream; charset=utf-8" {
			body = must(io.ReadAll(r.Body))
		}
		_ = r.Body.Close()
		isAllowed := has >= need.right
		isHidden := has < mayRead && strings.Contains(endpoint, "{id}") && r.StatusCode == http.StatusNotFound
		isRight := (isAllowed && r.StatusCode < 300) || (!isAllowed && r.StatusCode == http.StatusForbidden) || isHidden
		if isLeak := has < mayRead && strings.Contains(string(body), "canary"); !isRight || isLeak {
			s.t.Errorf("%s: %s: %s %.300s", name, endpoint, r.Status, body)
		}
		if allowed := r.Header.Get("Access-Control-Allow-Origin"); allowed != "" {
			s.t.Errorf("%s: %s allows the origin %s", name, endpoint, allowed)
		}
		if !isAllowed {
			s.do("GET "+door, "").want(200, before.body)
		}
	}
}

func TestRights(t *testing.T) {
	t.Parallel()
	s := startSecured(t)
	node := must(ca.ParseBundle(must(os.ReadFile(filepath.Join(s.dir, "state", "certificate.pem")))))
	election := api.KindRight{Kind: "leader", NamePrefix: "door", Write: true}
	revoked := s.person("eve", false)
	must(s.client.Access().RevokeCertificate(t.Context(), &holdfast.RevokeCertificateRequest{NameOrSerial: "eve"}))
	for name, c := range map[string]struct {
		caller
		right
	}{
		"local user":     {s.caller, mayAdminister},
		"admin":          {s.as(s.person("jane", false)), mayAdminister},
		"viewer":         {s.as(s.person("joe", true)), mayRead},
		"deployer":       {s.as(s.scoped("ci", &api.ClientScope{Stacks: []string{"shop"}, MaxReplicas: 1})), mayRead},
		"writer":         {s.program("writer", api.KindRight{Kind: "widget", NamePrefix: "do", Write: true}, election), mayWrite},
		"reader":         {s.program("reader", api.KindRight{Kind: "widget"}), mayRead},
		"another prefix": {s.program("prefix", api.KindRight{Kind: "widget", NamePrefix: "gate", Write: true}), mayList},
		"another kind":   {s.program("kind", api.KindRight{Kind: "gadget", Write: true}), mayConnect},
		"manager":        {s.as(node), noAccess},
		"revoked":        {s.as(revoked), noAccess},
	} {
		// Headers of gRPC must not get through.
		s.checkRights(name, c.caller, c.right, "forwarded_cert_ou: "+string(ca.Admin), "Holdfast-Scope: ")
	}
	audit := s.log.String() + s.leader.log.String()
	for who, line := range map[string]string{"joe": "Objects/Txn", "reader": "Objects/Txn", "eve": "PUT " + door} {
		if !regexp.MustCompile(`"who":"` + who + `".*` + line + `","outcome":"PermissionDenied"`).MatchString(audit) {
			t.Errorf("the audit log lacks the refusal of %s", who)
		}
	}
	s.do("GET /v1/history/widget/door", "").want(200, `"actor":"jane"`, `"actor":"writer"`)

	eve := ca.Identity{Name: "eve", Role: ca.Admin, Cluster: "c"}
	foreign := must(must(ca.NewRoot(time.Now())).NewBundle(eve, ca.Life(time.Now(), time.Hour)))
	for _, b := range []ca.Bundle{{}, foreign} {
		b.Roots = node.Roots
		if r, err := s.as(b).http.Get("https://" + s.addr + "/v1/openapi.json"); err == nil {
			t.Errorf("a stranger gets %s, %v", r.Status, r.Body.Close())
		}
	}
	if mode := must(os.Stat(filepath.Join(s.dir, "http.sock"))).Mode().Perm(); mode != 0o660 {
		t.Errorf("the socket has mode %v", mode)
	}
}

// A program learns nothing about other items, not even whether they exist.
func TestScopeHidesItems(t *testing.T) {
	t.Parallel()
	s := startSecured(t)
	app := s.program("app", api.KindRight{Kind: "widget", NamePrefix: "own-", Write: true})
	app.do("PUT "+widgets+"/own-1", `{"value": 1}`).want(201) // with the kind
	key := s.newKey()
	refusals := func() (all string) {
		for _, header := range []string{"If-Match: *", "If-None-Match: *", `If-Match: "1"`, "Accept: */*"} {
			for method, body := range map[string]string{"PUT": `{"value": 1}`, "PATCH": "{}", "DELETE": ""} {
				app.do(method+" "+door, body, header).want(403)
			}
			all += app.do("PUT "+door, `{"value": 1}`, header).body
		}
		return all + app.do("POST /v1/transactions", `{"preconditions": [{"kind": "widget", "name": "door", "exists": true}],
			"writes": [{"op": "delete", "kind": "widget", "name": "own-1"}]}`).want(403).body
	}
	before := refusals()
	s.do("PUT "+door, `{"value": 1}`).want(201)
	if after := refusals(); after != before {
		t.Errorf("without the item:\n%swith it:\n%s", before, after)
	}
	s.do("PUT "+widgets+"/own-2", `{"value": 1}`, key).want(201)
	app.do("PUT "+widgets+"/own-2", `{"value": 1}`, key).want(422) // the key of somebody else
	app.watch("?initial=true").want("reset", "present own-1", "present own-2", "synced")
}

// The writes of a caller are sent to the leader in batches. No write may get the name or the rights of another caller that way.
func TestBatchesKeepTheirCallers(t *testing.T) {
	t.Parallel()
	s := startSecured(t)
	callers := map[string]caller{
		"jane": s.as(s.person("jane", false)), "joe": s.as(s.person("joe", true)),
		"app": s.program("app", api.KindRight{Kind: "widget", NamePrefix: "app-", Write: true}),
	}
	var writers sync.WaitGroup
	for name, c := range callers {
		for i := range 16 {
			writers.Go(func() {
				for round := range 4 {
					item := fmt.Sprintf("widget/%s-%d-%d", name, i, round)
					if name != "jane" {
						c.do(fmt.Sprintf("PUT %s/other-%s-%d", widgets, name, i), `{"value": 1}`).want(403, name)
					}
					if name != "joe" {
						c.do("PUT /v1/resources/"+item, `{"value": 1}`, "Holdfast-Message: "+item).want(201)
						s.do("GET /v1/history/"+item, "").want(200, `"actor":"`+name+`"`, `"message":"`+item+`"`)
					}
				}
			})
		}
	}
	writers.Wait()
}

func TestRevocationEndsWatches(t *testing.T) {
	t.Parallel()
	s := startSecured(t)
	w := s.as(s.person("jane", false)).watch("")
	w.want("synced")
	must(s.client.Access().RevokeCertificate(t.Context(), &holdfast.RevokeCertificateRequest{NameOrSerial: "jane"}))
	s.do("PUT "+door, `{"value": "canary"}`).want(201)
	began := time.Now()
	if rest, _ := io.ReadAll(w); strings.Contains(string(rest), "canary") || time.Since(began) > testcluster.Timeout/2 {
		t.Errorf("the watch has gone on with %s", rest)
	}
}

// These are the headers that browsers add, and that a page cannot remove.
func TestWebPagesAreRefused(t *testing.T) {
	t.Parallel()
	s := startSecured(t)
	admin := s.as(s.person("jane", false))
	for _, header := range []string{
		"Origin: https://example.com", "Origin: null", "Origin: " + admin.base, "Referer: https://example.com/",
		"Sec-Fetch-Site: cross-site", "Sec-Fetch-Site: same-site", "Sec-Fetch-Site: same-origin",
	} {
		s.checkRights(header, admin, noAccess, header)
	}
	admin.do("OPTIONS "+door, "", "Origin: https://example.com", "Access-Control-Request-Method: PUT").want(403)
	for _, media := range []string{"text/plain; charset=UTF-8", "application/x-www-form-urlencoded", "multipart/form-data; boundary=x"} {
		admin.do("POST /v1/transactions", needs()["POST /v1/transactions"].body, "Content-Type: "+media).want(415, "--json")
		admin.do("POST /v1/renew/widget/door", "", "Content-Type: "+media).want(415)
	}
	admin.do("GET "+door, "", "Sec-Fetch-Site: none").want(200)
}

func TestWrongSettings(t *testing.T) {
	t.Parallel()
	for want, settings := range map[string]manager.HTTP{
		"Config.HTTP.Listen: is required for Config.HTTP.Group": {Group: "0"},
		"is neither unix://PATH nor tcp://HOST:PORT":            {Listen: []string{"http://127.0.0.1:0"}},
	} {
		m, err := manager.Start(t.Context(), manager.Config{StateDir: holdfasttest.Dir(t), HTTP: settings, Logger: slog.New(slog.DiscardHandler)})
		if err == nil {
			t.Errorf("%+v is accepted; %v", settings, m.Stop())
		} else if !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
