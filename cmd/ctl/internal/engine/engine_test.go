package engine_test

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/cmd/ctl/internal/engine"
	"holdfast/errkind"
)

// serve starts an HTTP server on a socket, until the test ends, and returns the engine that listens there.
func serve(t *testing.T, h http.HandlerFunc) *engine.Engine {
	t.Helper()
	dir, err := os.MkdirTemp("", "") // the path of a socket must be short
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := os.RemoveAll(dir); err != nil {
			t.Error(err)
		}
	})
	path := filepath.Join(dir, "s")
	l, err := net.Listen("unix", path)
	if err != nil {
		t.Fatal(err)
	}
	s := &http.Server{Handler: h, ReadHeaderTimeout: time.Minute}
	done := make(chan struct{})
	go func() {
		defer close(done)
		s.Serve(l) //nolint:errcheck // it returns after Close
	}()
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
		<-done
	})
	e, err := engine.New("unix://" + path)
	if err != nil {
		t.Fatal(err)
	}
	return e
}

func answer(t *testing.T, w http.ResponseWriter, text string) {
	if _, err := io.WriteString(w, text); err != nil {
		t.Error(err)
	}
}

func TestVolumes(t *testing.T) {
	e := serve(t, func(w http.ResponseWriter, _ *http.Request) {
		answer(t, w, `{"Volumes":[{"Name":"data"},{"Name":"logs"}]}`)
	})
	if names, err := e.Volumes(t.Context()); err != nil || !slices.Equal(names, []string{"data", "logs"}) {
		t.Errorf("got %v, %v", names, err)
	}
}

func TestJoin(t *testing.T) {
	var got string
	e := serve(t, func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if got = fmt.Sprint(r.Method, " ", r.URL.Path, " ", string(body), err); r.Method == http.MethodGet {
			answer(t, w, `{"Name":"x","Swarm":{"NodeID":"n1","LocalNodeState":"active","RemoteManagers":[{"NodeID":"m"}]}}`)
		}
	})
	if err := e.Join(t.Context(), "token", engine.Port([]string{"a:2377", "b:2"}), []string{"a:1", "b:2"}); err != nil {
		t.Fatal(err)
	}
	if want := `POST /swarm/join {"JoinToken":"token","ListenAddr":"0.0.0.0:2378","RemoteAddrs":["a:1","b:2"]}<nil>`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if s, err := e.Swarm(t.Context()); err != nil || s.NodeID != "n1" || s.LocalNodeState != "active" {
		t.Errorf("got %+v, %v", s, err)
	}
	if err := e.Leave(t.Context()); err != nil || got != "POST /swarm/leave <nil>" {
		t.Errorf("got %s, %v", got, err)
	}
}

func TestErrors(t *testing.T) {
	reply := func(code int, body string) *engine.Engine {
		return serve(t, func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(code)
			answer(t, w, body)
		})
	}
	missing, err := engine.New("unix://" + t.TempDir() + "/none")
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		engine *engine.Engine
		kind   errkind.Kind
		text   string
	}{
		{reply(503, `{"message":"This node is already part of a swarm"}`), errkind.Refused, "This node is already part of a swarm"},
		{reply(500, "oops"), errkind.Refused, "500"},
		{reply(200, "<html>"), errkind.Invalid, "is not a valid Docker Engine API response"},
		{missing, errkind.Invalid, "is not running"},
		{serve(t, func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }), errkind.DeadlineReached, "did not answer in time"},
	} {
		limit := time.Minute
		if c.kind == errkind.DeadlineReached {
			limit = time.Millisecond
		}
		ctx, cancel := context.WithTimeout(t.Context(), limit)
		_, err := c.engine.Swarm(ctx)
		cancel()
		if !errkind.Is(err, c.kind) || !strings.Contains(err.Error(), c.text) {
			t.Errorf("got %v, want %q", err, c.text)
		}
	}
	if _, err := engine.New("tcp://10.0.0.1:2375"); err == nil {
		t.Error("an engine on another machine was accepted")
	}
}
