package httpapi_test

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"holdfast/client"
	"holdfast/holdfasttest"
	"holdfast/internal/model/id"
	"holdfast/manager"
	"holdfast/test/testcluster"
)

const (
	widgets = "/v1/resources/widget"
	door    = widgets + "/door"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// output collects the log and the audit log.
type output struct {
	mu   sync.Mutex
	data bytes.Buffer
}

func (o *output) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.data.Write(p)
}

func (o *output) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.data.String()
}

// caller calls the API.
type caller struct {
	t    *testing.T
	base string
	http *http.Client
}

// front is a real manager, and a caller at its socket.
type front struct {
	caller
	*manager.Running
	dir    string
	client *client.Client
	log    *output
}

func start(t *testing.T, cfg manager.Config) *front {
	t.Helper()
	f := &front{dir: holdfasttest.Dir(t), log: &output{}}
	socket := filepath.Join(f.dir, "http.sock")
	cfg.StateDir, cfg.AuditLog, cfg.Logger = filepath.Join(f.dir, "state"), f.log, slog.New(slog.NewTextHandler(f.log, nil))
	cfg.HTTP.Listen = append(cfg.HTTP.Listen, "unix://"+socket)
	f.Running = holdfasttest.Start(t, cfg)
	f.client = holdfasttest.Connect(t, f.Running)
	f.caller = dialing(t, func(ctx context.Context) (net.Conn, error) { return new(net.Dialer).DialContext(ctx, "unix", socket) })
	f.http.Timeout = testcluster.Timeout
	t.Cleanup(func() {
		if strings.Contains(f.log.String(), "panicked") {
			t.Error(f.log)
		}
	})
	return f
}

func dialing(t *testing.T, dial func(context.Context) (net.Conn, error)) caller {
	transport := &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) { return dial(ctx) }}
	t.Cleanup(transport.CloseIdleConnections)
	return caller{t, "http://localhost", &http.Client{Transport: transport}}
}

// follower starts another manager.
func (f *front) follower() *front {
	token := must(client.Collect(f.client.Clusters(f.t.Context(), nil)))[0].RootCA.JoinTokens.Manager
	return start(f.t, manager.Config{Join: f.Remote, Token: token})
}

// open sends a request such as "GET /v1/resources/widget". Headers are such as "If-Match: *".
func (c caller) open(line, body string, headers ...string) *http.Response {
	method, path, _ := strings.Cut(line, " ")
	r := must(http.NewRequestWithContext(c.t.Context(), method, c.base+path, strings.NewReader(body)))
	for _, h := range headers {
		name, value, _ := strings.Cut(h, ": ")
		r.Header.Add(name, value)
	}
	return must(c.http.Do(r))
}

type answer struct {
	t      *testing.T
	line   string
	status int
	header http.Header
	body   string
}

func (c caller) do(line, body string, headers ...string) answer {
	r := c.open(line, body, headers...)
	defer r.Body.Close()
	return answer{c.t, line, r.StatusCode, r.Header, string(must(io.ReadAll(r.Body)))}
}

// want checks the status, and that the body has some texts. A text that begins with ! must be absent.
func (a answer) want(status int, texts ...string) answer {
	a.t.Helper()
	isRight := a.status == status && (a.body == "" || json.Valid([]byte(a.body)))
	if status >= http.StatusBadRequest {
		isRight = isRight && a.header.Get("Content-Type") == "application/problem+json"
	}
	for _, text := range texts {
		text, isAbsent := strings.CutPrefix(text, "!")
		isRight = isRight && strings.Contains(a.body, text) != isAbsent
	}
	if !isRight {
		a.t.Errorf("%.200s: got %d %.1000s\nwant %d with %q", a.line, a.status, a.body, status, texts)
	}
	return a
}

func (a answer) version() string  { return strings.Trim(a.header.Get("ETag"), `"`) }
func (a answer) ifMatch() string  { return "If-Match: " + a.header.Get("ETag") }
func (a answer) revision() string { return a.header.Get("Holdfast-Revision") }

// newKey returns the header with a new idempotency key.
func (c caller) newKey() string {
	return "Idempotency-Key: " + c.do("GET "+widgets+"/missing", "").revision() + "." + id.New()
}

type event struct{ name, id, data string }

// String returns the name of an event, or the action and the name of its item.
func (e event) String() string {
	var change struct {
		Action string
		Item   struct{ Name string }
	}
	if e.name != "" || json.Unmarshal([]byte(e.data), &change) != nil {
		return e.name
	}
	return change.Action + " " + change.Item.Name
}

type watch struct {
	t *testing.T
	*bufio.Reader
	io.Closer
}

// watch watches widgets. The query may begin with further kinds.
func (c caller) watch(query string, headers ...string) watch {
	c.t.Helper()
	r := c.open("GET /v1/watch/widget"+query, "", headers...)
	c.t.Cleanup(func() { _ = r.Body.Close() })
	if r.StatusCode != http.StatusOK || r.Header.Get("Content-Type") != "text/event-stream; charset=utf-8" {
		c.t.Fatalf("%s: %s %s", query, r.Status, must(io.ReadAll(r.Body)))
	}
	return watch{c.t, bufio.NewReader(r.Body), r.Body}
}

func (w watch) next() (e event) {
	w.t.Helper()
	for {
		line, err := w.ReadString('\n')
		if err != nil {
			w.t.Fatalf("the watch has ended: %v", err)
		}
		switch field, value, _ := strings.Cut(strings.TrimSuffix(line, "\n"), ": "); field {
		case "":
			return e
		case "event":
			e.name = value
		case "id":
			e.id = value
		case "data":
			e.data = value
		}
	}
}

// want checks the next events, apart from progress.
func (w watch) want(wanted ...string) (all []event) {
	w.t.Helper()
	for _, want := range wanted {
		e := w.next()
		for e.name == "progress" {
			e = w.next()
		}
		if e.String() != want {
			w.t.Fatalf("after %v, got %#v, want %s", all, e, want)
		}
		all = append(all, e)
	}
	return all
}
