package dockerapi_test

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"holdfast/api"
	"holdfast/client"
	"holdfast/manager"
	"holdfast/test/testcluster"
)

// front is a manager in this process, and a client of its Docker API.
type front struct {
	*manager.Running
	t      testing.TB
	socket string
	base   string // of URLs
	http   *http.Client
	client *client.Client
	log    *output // with the audit log
}

type output struct {
	sync.Mutex
	data bytes.Buffer
}

func (o *output) Write(p []byte) (int, error) {
	o.Lock()
	defer o.Unlock()
	return o.data.Write(p)
}

func (o *output) String() string {
	o.Lock()
	defer o.Unlock()
	return o.data.String()
}

// take returns what was written since the last call.
func (o *output) take() string {
	o.Lock()
	defer o.Unlock()
	return string(o.data.Next(o.data.Len()))
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// start starts a manager of a cluster with controllers.
func start(t testing.TB, cfg manager.Config) *front {
	t.Helper()
	dir := testcluster.ShortDir(t)
	f := &front{t: t, socket: filepath.Join(dir, "docker.sock"), base: "http://docker", log: &output{}}
	cfg.StateDir, cfg.Hostname, cfg.AuditLog = filepath.Join(dir, "state"), "vm", f.log
	cfg.Logger = slog.New(slog.NewTextHandler(f.log, &slog.HandlerOptions{Level: slog.LevelDebug}))
	cfg.Docker.Listen = append(cfg.Docker.Listen, "unix://"+f.socket)
	if cfg.Join == "" {
		must(manager.Init(cfg.StateDir, "127.0.0.1:0", cfg.Hostname, func(c *api.Cluster) { c.Spec.Controllers = true }))
	}
	f.Running = must(manager.Start(t.Context(), cfg))
	f.client = must(client.New(client.Options{Endpoints: []string{"unix://" + f.Control}}))
	f.http = &http.Client{Timeout: testcluster.Timeout, Transport: &http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) {
		return net.Dial("unix", f.socket)
	}}}
	t.Cleanup(func() {
		if closed, stopped := f.client.Close(), f.Stop(); closed != nil || stopped != nil || strings.Contains(f.log.String(), "panicked") {
			t.Errorf("%v, %v\n%s", closed, stopped, f.log)
		}
	})
	return f
}

// follower starts another manager.
func (f *front) follower() *front {
	return start(f.t, manager.Config{Join: f.Remote, Token: f.managerToken()})
}

func (f *front) managerToken() string {
	return must(client.Collect(f.client.Clusters(f.t.Context(), nil)))[0].RootCA.JoinTokens.Manager
}

// open sends a request such as "GET /services", with pairs of headers.
func (f *front) open(line, body string, headers ...string) (*http.Response, error) {
	method, path, _ := strings.Cut(line, " ")
	r, err := http.NewRequestWithContext(f.t.Context(), method, f.base+path, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	r.Header.Set("Content-Type", "application/json")
	for ; len(headers) > 0; headers = headers[2:] {
		r.Header.Set(headers[0], headers[1])
	}
	return f.http.Do(r)
}

// want checks the status of a request, and that its answer has some texts, but none of those that begin with "!".
func (f *front) want(line, body string, status int, texts ...string) string {
	f.t.Helper()
	reply := must(f.open(line, body))
	defer reply.Body.Close()
	got := string(must(io.ReadAll(reply.Body)))
	if reply.StatusCode != status {
		f.t.Fatalf("%s: status %d, want %d: %s", line, reply.StatusCode, status, got)
	}
	for _, text := range texts {
		if part, not := strings.CutPrefix(text, "!"); strings.Contains(got, part) == not {
			f.t.Errorf("%s: want %s, got %s", line, text, got)
		}
	}
	return got
}

// update returns the request that updates the object at a path, in its present version.
func (f *front) update(path string) string {
	f.t.Helper()
	var o struct{ Version struct{ Index json.Number } }
	if err := json.Unmarshal([]byte(f.want("GET "+path, "", 200)), &o); err != nil {
		f.t.Fatal(err)
	}
	return "POST " + path + "/update?version=" + o.Version.Index.String()
}

func filter(text string) string { return "filters=" + url.QueryEscape(text) }

// service returns the JSON of a service. more are further fields.
func service(name, image string, more ...string) string {
	return `{"Name":"` + name + `",` + strings.Join(append(more, `"TaskTemplate":{"ContainerSpec":{"Image":"`+image+`"}}`), ",") + "}"
}
