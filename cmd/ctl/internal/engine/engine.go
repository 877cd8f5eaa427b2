// Package engine talks to the Docker Engine of this machine: it lets it join a swarm, and leave it.
//
//	e, err := engine.New("unix:///var/run/docker.sock")
//	…
//	err = e.Join(ctx, token, 2377, []string{"10.0.0.1:2377"})
package engine

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"
	"syscall"

	"holdfast/errkind"
	"holdfast/internal/cli"
	"holdfast/internal/wire/connection"
)

// Default is the socket of an engine that was installed as usual.
const Default = "unix:///var/run/docker.sock"

// DefaultPIDFile exists while that engine runs.
const DefaultPIDFile = "/var/run/docker.pid"

const defaultPort = 2377

// Engine is a Docker Engine.
type Engine struct {
	host string
	http http.Client
}

// New returns the engine that listens on unix://PATH.
func New(host string) (*Engine, error) {
	path, ok := strings.CutPrefix(host, "unix://")
	if !ok || path == "" {
		return nil, &cli.UsageError{
			Msg:  fmt.Sprintf("--host %s: must be unix://PATH", host),
			Hint: "for an engine on another machine, run this command on that machine",
		}
	}
	e := &Engine{host: host}
	e.http.Transport = connection.ToEngine(path)
	return e, nil
}

// Swarm is the part that an engine has in a swarm.
type Swarm struct {
	NodeID           string
	LocalNodeState   string // inactive, pending, active, error or locked
	ControlAvailable bool   // it is a manager
	Error            string
}

// Info is what an engine says about itself.
type Info struct {
	Name  string // its hostname
	Swarm Swarm
}

// Info asks the engine about itself.
func (e *Engine) Info(ctx context.Context) (info Info, _ error) {
	err := e.call(ctx, http.MethodGet, "/info", nil, &info)
	return info, err
}

// Swarm returns the engine's part in a swarm.
func (e *Engine) Swarm(ctx context.Context) (Swarm, error) {
	info, err := e.Info(ctx)
	return info.Swarm, err
}

// Join lets the engine join through one of the managers at the given addresses. It listens on port whenever it is a manager.
func (e *Engine) Join(ctx context.Context, token string, port uint16, managers []string) error {
	return e.call(ctx, http.MethodPost, "/swarm/join", map[string]any{
		"ListenAddr": fmt.Sprint("0.0.0.0:", port), "RemoteAddrs": managers, "JoinToken": token,
	}, nil)
}

// Leave lets the engine leave its swarm. It ends the containers that it runs for it.
func (e *Engine) Leave(ctx context.Context) error {
	return e.call(ctx, http.MethodPost, "/swarm/leave?force=true", nil, nil) // a manager engine has no vote that could be missed
}

// Volumes returns the names of the engine's volumes.
func (e *Engine) Volumes(ctx context.Context) (names []string, _ error) {
	var reply struct{ Volumes []struct{ Name string } }
	err := e.call(ctx, http.MethodGet, "/volumes", nil, &reply)
	for _, v := range reply.Volumes {
		names = append(names, v.Name)
	}
	return names, err
}

// Port returns a port for an engine to listen on that no manager has: engines and managerd have the same default.
func Port(managers []string) uint16 {
	port := uint16(defaultPort)
	for slices.ContainsFunc(managers, func(addr string) bool { return strings.HasSuffix(addr, fmt.Sprint(":", port)) }) {
		port++
	}
	return port
}

// call makes a request, and decodes the reply into result.
func (e *Engine) call(ctx context.Context, method, path string, request, result any) error {
	var body io.Reader
	if request != nil {
		data, err := json.Marshal(request)
		if err != nil {
			return err
		}
		body = bytes.NewReader(data)
	}
	r, err := http.NewRequestWithContext(ctx, method, "http://engine"+path, body)
	if err != nil {
		return err
	}
	r.Header.Set("Content-Type", "application/json")
	reply, err := e.http.Do(r)
	if err != nil {
		return e.unreachable(err)
	}
	defer reply.Body.Close()
	const most = 16 << 20
	data, err := io.ReadAll(io.LimitReader(reply.Body, most))
	if err != nil {
		return e.unreachable(err)
	}
	if reply.StatusCode >= http.StatusBadRequest {
		var failure struct{ Message string }
		if json.Unmarshal(data, &failure) != nil || failure.Message == "" {
			failure.Message = reply.Status
		}
		return errkind.New(errkind.Refused, "%s", failure.Message).On("engine", e.host)
	}
	if result == nil {
		return nil
	}
	if err := json.Unmarshal(data, result); err != nil {
		return errkind.New(errkind.Invalid, "the response is not a valid Docker Engine API response: %v", err).On("engine", e.host)
	}
	return nil
}

// unreachable says in plain words why the engine did not answer.
func (e *Engine) unreachable(err error) error {
	var failed *errkind.Error
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		failed = errkind.New(errkind.DeadlineReached, "did not answer in time").WithHint("to wait longer, increase --timeout")
	case errors.Is(err, context.Canceled):
		failed = errkind.New(errkind.Canceled, "canceled")
	case errors.Is(err, os.ErrPermission):
		failed = errkind.New(errkind.NotAllowed, "cannot connect to the socket: permission denied").
			WithHint("run ctl as root, or as a member of the docker group")
	case errors.Is(err, os.ErrNotExist), errors.Is(err, syscall.ECONNREFUSED):
		failed = errkind.New(errkind.Invalid, "is not running: nothing is listening on the socket").
			WithHint("start Docker, for example with \"systemctl start docker\", or specify its socket with --host")
	default:
		failed = errkind.New(errkind.Invalid, "the request failed: %v", err)
	}
	failed.Err = err
	return failed.On("engine", e.host)
}
