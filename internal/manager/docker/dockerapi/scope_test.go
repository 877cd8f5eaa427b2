package dockerapi_test

import (
	"context"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/ca"
	"holdfast/internal/manager/docker/dockerapi"
	"holdfast/manager"
	"holdfast/test/testcluster"
)

// scoped returns a new certificate with a scope.
func (f *front) scoped(name string, s *api.ClientScope) ca.Bundle {
	key, request, err := ca.NewRequest()
	r := &holdfast.IssueScopedCertificateRequest{Name: name, CSR: must(request, err), Scope: s, TTL: types.DurationProto(time.Hour)}
	var issued *holdfast.IssueCertificateResponse
	testcluster.Wait(f.t, "a scoped certificate", func(ctx context.Context) (err error) { // it needs the newest format
		issued, err = f.client.Scopes().IssueScopedCertificate(ctx, r)
		return err
	})
	return ca.Bundle{Key: key, Chain: issued.Certificate, Roots: issued.Roots}
}

func deployerScope() *api.ClientScope {
	return &api.ClientScope{Stacks: []string{"shop"}, MaxReplicas: 5}
}

// stackService returns the JSON of the service web of a stack.
func stackService(stack, image string, more ...string) string {
	return service(stack+"_web", image, append(more, `"Labels":{"com.docker.stack.namespace":"`+stack+`"}`)...)
}

// countingEngine returns the socket of an engine that has every object, and the number of requests that it has got.
func countingEngine(t *testing.T) (socket string, requests *atomic.Int64) {
	path, requests := filepath.Join(testcluster.ShortDir(t), "engine.sock"), &atomic.Int64{}
	handle := func(w http.ResponseWriter, _ *http.Request) {
		requests.Add(1)
		must(io.WriteString(w, "{}"))
	}
	s := &httptest.Server{Listener: must(net.Listen("unix", path)), Config: &http.Server{Handler: http.HandlerFunc(handle)}}
	s.Start()
	t.Cleanup(s.Close)
	return "unix://" + path, requests
}

// verdict is what a route does with a caller.
type verdict string

const (
	served  verdict = "served"  // the answer may still be an error, such as for an object that does not exist
	refused verdict = "refused" // with status 403
	hidden  verdict = "hidden"  // refused with status 404, so that docker inspect goes on with other kinds of object
)

// access has the verdicts for an admin, a viewer, a scope of stacks, and a scope of kinds.
type access [4]verdict

func accessTable() map[string]access {
	var (
		readers   = access{served, served, served, refused}
		deployers = access{served, refused, served, refused}
		admins    = access{served, refused, refused, refused}
		engine    = access{served, hidden, hidden, refused}
	)
	return map[string]access{
		"GET /_ping":   readers,
		"GET /version": readers,
		"GET /info":    readers,
		"GET /events":  readers,

		"GET /swarm":           readers,
		"POST /swarm/update":   admins,
		"GET /swarm/unlockkey": admins,
		"POST /swarm/unlock":   admins,
		"POST /swarm/init":     admins,
		"POST /swarm/join":     admins,
		"POST /swarm/leave":    admins,

		"GET /nodes":                readers,
		"GET /nodes/{name}":         readers,
		"POST /nodes/{name}/update": admins,
		"DELETE /nodes/{name}":      admins,

		"GET /services":                readers,
		"GET /services/{name}":         readers,
		"POST /services/create":        admins,
		"POST /services/{name}/update": deployers,
		"DELETE /services/{name}":      admins,
		"GET /services/{name}/logs":    deployers,

		"GET /tasks":             readers,
		"GET /tasks/{name}":      readers,
		"GET /tasks/{name}/logs": deployers,

		"GET /secrets":                readers,
		"GET /secrets/{name}":         readers,
		"POST /secrets/create":        admins,
		"POST /secrets/{name}/update": deployers,
		"DELETE /secrets/{name}":      admins,

		"GET /configs":                readers,
		"GET /configs/{name}":         readers,
		"POST /configs/create":        admins,
		"POST /configs/{name}/update": deployers,
		"DELETE /configs/{name}":      admins,

		"GET /networks":           readers,
		"GET /networks/{$}":       readers,
		"GET /networks/{name}":    readers,
		"POST /networks/create":   admins,
		"DELETE /networks/{name}": admins,

		"GET /volumes":           readers,
		"GET /volumes/{name}":    readers,
		"POST /volumes/create":   admins,
		"PUT /volumes/{name}":    admins,
		"DELETE /volumes/{name}": admins,

		"GET /containers/{name}/json":    engine,
		"GET /containers/{name}/top":     engine,
		"GET /containers/{name}/stats":   engine,
		"GET /containers/{name}/archive": engine,
		"PUT /containers/{name}/archive": engine,
		"POST /containers/{name}/exec":   engine,
		"POST /exec/{name}/start":        engine,
		"POST /exec/{name}/resize":       engine,
		"GET /exec/{name}/json":          engine,

		"GET /distribution/{name...}": {served, hidden, refused, refused}, // see TestDeployerLooksUpImages

		"/": engine,
	}
}

// requestsFor returns requests that a route answers. They change nothing, because they have no body and name no object of the cluster.
func requestsFor(pattern string) []string {
	switch pattern {
	case "/":
		return []string{
			"GET /containers/json", "POST /containers/create", "GET /containers/a/export", "POST /images/create", "POST /networks/prune",
		}
	case "GET /events":
		return []string{"GET /events?since=1&until=2"}
	}
	return []string{strings.NewReplacer("{name}", "absent", "{name...}", "absent/json", "{$}", "").Replace(pattern)}
}

// answer is like open, and reads the reply.
func (f *front) answer(line, body string, headers ...string) (status int, text string) {
	reply := must(f.open(line, body, headers...))
	defer reply.Body.Close()
	return reply.StatusCode, string(must(io.ReadAll(reply.Body)))
}

func (f *front) verdict(line, body string) (v verdict, answer string) {
	status, answer := f.answer(line, body)
	switch {
	case status == http.StatusForbidden:
		return refused, answer
	case status == http.StatusNotFound && (strings.Contains(answer, "may only read") || strings.Contains(answer, "lacks the right")):
		return hidden, answer
	}
	return served, answer
}

// updateWith updates the object at a path, and again if a controller has written it meanwhile.
func (f *front) updateWith(path, spec string) (v verdict, answer string) {
	for {
		if v, answer = f.verdict(f.update(path), spec); !strings.Contains(answer, "out of sequence") {
			return v, answer
		}
	}
}

// Each route has a row in the table, and does what the row says. Only the requests of an admin reach the engine.
func TestAccessTable(t *testing.T) {
	t.Parallel()
	table := accessTable()
	for _, pattern := range dockerapi.Patterns() {
		if _, isListed := table[pattern]; !isListed {
			t.Errorf("the route %s has no row in accessTable", pattern)
		}
	}
	addr := testcluster.ReservePort(t)
	engine, requests := countingEngine(t)
	f := start(t, manager.Config{Docker: manager.Docker{Listen: []string{"tcp://" + addr}, Engine: engine}})
	callers := []struct {
		*front
		name string
	}{
		{f.as(addr, f.person("jane", false)), "the admin"},
		{f.as(addr, f.person("joe", true)), "the viewer"},
		{f.as(addr, f.scoped("ci", deployerScope())), "the deployer"},
		{f.as(addr, f.scoped("worker", &api.ClientScope{Kinds: []api.KindRight{{Kind: "job", Write: true}}})), "the program"},
	}
	for i, caller := range slices.Backward(callers) { // the admin is last, since a request of its events may arrive late at the engine
		for _, pattern := range slices.Sorted(maps.Keys(table)) {
			if !slices.Contains(dockerapi.Patterns(), pattern) {
				t.Fatalf("the row %s has no route", pattern)
			}
			for _, line := range requestsFor(pattern) {
				if got, answer := caller.verdict(line, ""); got != table[pattern][i] {
					t.Errorf("%s for %s is %s, want %s: %s", line, caller.name, got, table[pattern][i], answer)
				}
				if n := requests.Load(); i != 0 && n != 0 {
					t.Fatalf("%s for %s has reached the engine", line, caller.name)
				}
			}
		}
	}
	if requests.Load() == 0 {
		t.Error("the admin has not reached the engine either")
	}
}

// The routes that are open to a deployer serve only its own stack, and only the changes on the list.
func TestDeployerRoutes(t *testing.T) {
	t.Parallel()
	addr := testcluster.ReservePort(t)
	engine, requests := countingEngine(t)
	f := start(t, manager.Config{Docker: manager.Docker{Listen: []string{"tcp://" + addr}}})
	followerAddr := testcluster.ReservePort(t)
	start(t, manager.Config{
		Join: f.Remote, Token: f.managerToken(), Docker: manager.Docker{Listen: []string{"tcp://" + followerAddr}, Engine: engine},
	})
	const idle = `"Mode":{"Replicated":{"Replicas":0}}`
	certificate := f.scoped("ci", deployerScope())
	f.want("POST /configs/create", `{"Name":"c","Data":"aGlkZGVu"}`, 201)
	f.want("POST /services/create", stackService("shop", "app:1", idle), 201)
	f.want("POST /services/create", stackService("blog", "app:1", idle), 201)
	for i, ci := range []*front{f.as(addr, certificate), f.as(followerAddr, certificate)} {
		image := fmt.Sprint("app:v", i)
		_, answer := ci.updateWith("/services/shop_web", stackService("shop", image, idle))
		if got := f.service("shop_web").Spec.Task.GetContainer().Image; got != image {
			t.Errorf("the image is %s, want %s: %s", got, image, answer)
		}
		ci.want("GET /configs/c", "", 200, "!aGlkZGVu")
		ci.want("GET /swarm", "", 200, "!SWMTKN")
		for _, c := range []struct{ stack, spec, refusal string }{
			{"shop", stackService("shop", "other:1", idle), "container.image"},
			{"shop", stackService("shop", "app:1", `"Mode":{"Replicated":{"Replicas":6}}`), "replicas"},
			{"shop", stackService("shop", "app:1", idle, `"EndpointSpec":{"Ports":[{"TargetPort":80,"PublishedPort":443}]}`), "ports"},
			{"shop", service("shop_web", "app:1", idle), "lacks the right"},
			{"blog", stackService("blog", "app:2", idle), "the service blog_web"},
		} {
			if got, answer := ci.updateWith("/services/"+c.stack+"_web", c.spec); got != refused || !strings.Contains(answer, c.refusal) {
				t.Errorf("%s is %s, want a refusal with %q: %s", c.spec, got, c.refusal, answer)
			} else if strings.Contains(answer, "nothing was changed") { // docker may have updated other services before
				t.Errorf("%s: the refusal speaks for the whole command: %s", c.spec, answer)
			}
		}
		ci.want("GET /services/blog_web/logs?stdout=1", "", 200, "lacks the right to read the logs of the service blog_web")
		ci.want("GET /services/shop_web/logs?stdout=1", "", 200, "!lacks the right")
		for _, line := range []string{
			"POST /containers/shop_web.1/exec", "GET /containers/shop_web.1/archive?path=/", "PUT /containers/shop_web.1/archive?path=/",
			"GET /v1.41/volumes", "GET /v1.41/volumes/local",
		} {
			ci.want(line, "", 404, "the certificate of ci lacks the right")
		}
	}
	if n := requests.Load(); n != 0 {
		t.Errorf("%d requests have reached the engine", n)
	}
}

// docker swarm join-token must say why it gets no token. docker swarm ca and other clients still read the rest of the swarm.
func TestJoinTokensOfLimitedCertificates(t *testing.T) {
	t.Parallel()
	addr := testcluster.ReservePort(t)
	f := start(t, manager.Config{Docker: manager.Docker{Listen: []string{"tcp://" + addr}}})
	for name, c := range map[string]struct {
		certificate ca.Bundle
		getsTokens  bool
	}{
		"admin":     {f.person("jane", false), true},
		"read-only": {f.person("joe", true), false},
		"scoped":    {f.scoped("ci", deployerScope()), false},
	} {
		caller := f.as(addr, c.certificate)
		status, answer := caller.answer("GET /swarm", "", "User-Agent", "Docker-Client/28.5.2 (linux)")
		if status != http.StatusOK || !strings.Contains(answer, "BEGIN CERTIFICATE") {
			t.Errorf("%s: got status %d, want the CA's certificate", name, status)
		}
		hasTokens, hasReason := strings.Contains(answer, "SWMTKN"), strings.Count(answer, "may-not-read-join-tokens") == 2
		if hasTokens != c.getsTokens || hasReason == c.getsTokens {
			t.Errorf("%s: the answer has tokens: %t, and a reason instead: %t", name, hasTokens, hasReason)
		}
		caller.want("GET /swarm", "", 200, "BEGIN CERTIFICATE")
		caller.want("GET /info", "", 200, "BEGIN CERTIFICATE")
	}
}
