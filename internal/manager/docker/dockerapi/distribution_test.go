package dockerapi_test

import (
	"encoding/base64"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"

	"holdfast/manager"
	"holdfast/test/testcluster"
)

// lookupEngine returns the socket of an engine that finds every image but those with the tag "absent", and a log of its requests.
func lookupEngine(t *testing.T) (socket string, requests *output) {
	path, requests := filepath.Join(testcluster.ShortDir(t), "engine.sock"), &output{}
	handle := func(w http.ResponseWriter, r *http.Request) {
		must(fmt.Fprintf(requests, "%s %s %s", r.Method, r.URL, r.Header.Get("X-Registry-Auth")))
		if strings.Contains(r.URL.Path, ":absent") {
			http.Error(w, `{"message":"manifest unknown"}`, http.StatusNotFound)
			return
		}
		must(io.WriteString(w, `{"Descriptor":{"digest":"sha256:found"}}`))
	}
	s := &httptest.Server{Listener: must(net.Listen("unix", path)), Config: &http.Server{Handler: http.HandlerFunc(handle)}}
	s.Start()
	t.Cleanup(s.Close)
	return "unix://" + path, requests
}

// docker pins digests with these lookups. A deployer gets them for the repositories of its stack, with its own credentials only.
func TestDeployerLooksUpImages(t *testing.T) {
	t.Parallel()
	addr := testcluster.ReservePort(t)
	engine, requests := lookupEngine(t)
	f := start(t, manager.Config{Docker: manager.Docker{Listen: []string{"tcp://" + addr}, Engine: engine}})
	login := func(password string) string {
		return base64.URLEncoding.EncodeToString([]byte(`{"password":"` + password + `"}`))
	}
	for stack, image := range map[string]string{"shop": "r.test/team/app:1", "blog": "r.test/blog:1"} {
		status, answer := f.answer("POST /services/create", stackService(stack, image), "X-Registry-Auth", login("stored"))
		if status != http.StatusCreated {
			t.Fatal(answer)
		}
	}
	ci := f.as(addr, f.scoped("ci", deployerScope()))
	const own = "/v1.41/distribution/r.test/team/app"
	pinned := own + "@sha256:" + strings.Repeat("ab", 32) + "/json"
	for _, c := range []struct {
		line, auth string
		status     int
		answer     string
		toEngine   string
	}{
		{"GET " + own + ":2/json", "", 200, "sha256:found", "GET " + own + ":2/json "},
		{"GET " + own + ":2/json?a=b", login("own"), 200, "sha256:found", "GET " + own + ":2/json " + login("own")},
		{"GET " + pinned, "", 200, "sha256:found", "GET " + pinned + " "},
		{"GET " + own + ":absent/json", "", 404, "manifest unknown", "GET " + own + ":absent/json "},
		{"GET " + own + "/below:1/json", "", 403, "lacks the right to look up", ""},
		{"GET " + own + "%2F..%2Fother:1/json", "", 403, "lacks the right to look up", ""},
		{"GET /distribution/r.test/blog:1/json", "", 403, "lacks the right to look up", ""},
		{"GET /distribution/r.test:81/team/app:1/json", "", 403, "lacks the right to look up", ""},
		{"GET /distribution/other.test/team/app:1/json", "", 403, "lacks the right to look up", ""},
		{"GET " + own + ":2/other", "", 404, "lacks the right", ""},
		{"POST " + own + ":2/json", "", 404, "lacks the right", ""},
	} {
		status, answer := ci.answer(c.line, "", "X-Registry-Auth", c.auth)
		if status != c.status || !strings.Contains(answer, c.answer) {
			t.Errorf("%s: got %d %s, want %d with %q", c.line, status, answer, c.status, c.answer)
		}
		if got := requests.take(); got != c.toEngine {
			t.Errorf("%s: the engine has got %q, want %q", c.line, got, c.toEngine)
		}
	}
	if !strings.Contains(f.log.String(), "look up the image r.test/blog:1") {
		t.Error("the audit log lacks the refusal")
	}
}
