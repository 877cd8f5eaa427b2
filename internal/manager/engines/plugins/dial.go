// Package plugins calls the managed plugins of Docker Engines that Swarm's managers call: secret drivers and CSI controllers.
//
//	d := &plugins.Dialer{Engine: "/var/run/docker.sock"}
//	value, err := plugins.NewSecrets(d.Dial).Get(ctx, secret, task)
//
// A plugin listens on a socket on the machine of its engine. A manager that does not have the plugin reaches it through one that has.
package plugins

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/distribution/reference"
	"google.golang.org/grpc"

	"holdfast/internal/cli/display"
	"holdfast/internal/model/clustervolume"
	"holdfast/internal/wire/connection"
)

// Capability is what a plugin is for, as in its manifest and in the description of a node.
type Capability string

// The capabilities that managers use.
const (
	SecretProvider Capability = "secretprovider"
	CSIController  Capability = "csicontroller"
)

const (
	// runDir has a directory for the socket of each plugin, whatever the engine's --exec-root is.
	runDir = "/run/docker/plugins"
	// dialTimeout is how long an engine or another manager may take to find a plugin.
	dialTimeout = 5 * time.Second
	// maxWords is the length at which the error of a plugin is cut off.
	maxWords = 500
)

// errMissing means that a machine has no engine, or that its engine does not have a plugin.
var errMissing = errors.New("the plugin is not installed")

// DialFunc connects to a plugin.
type DialFunc func(ctx context.Context, name string, c Capability) (net.Conn, error)

// Dialer connects to plugins.
type Dialer struct {
	// Engine is the path of the socket of this machine's engine. It may be empty.
	Engine string
	// Peers returns the addresses of the other managers, and Connect returns a connection to one. Both may be nil.
	Peers   func() []string
	Connect func(addr string) (grpc.ClientConnInterface, error)

	runDir string // replaces the usual directory in tests
}

// Dial connects to a plugin on this machine, or else on that of another manager. ctx limits only the time to connect.
func (d *Dialer) Dial(ctx context.Context, name string, c Capability) (net.Conn, error) {
	name = clustervolume.PluginName(name)
	conn, err := d.dialHere(ctx, name, c)
	if err == nil {
		return conn, nil
	}
	conn, elsewhere := d.dialElsewhere(ctx, name, c)
	switch {
	case elsewhere == nil:
		return conn, nil
	case !errors.Is(err, errMissing):
		return nil, err
	case !errors.Is(elsewhere, errMissing):
		return nil, elsewhere
	}
	return nil, fmt.Errorf("no manager can reach the plugin %s; install it in the Docker Engine on a manager's machine", name)
}

// description is the part of an engine's answer to GET /plugins/NAME/json that is needed to connect.
type description struct {
	ID      string `json:"Id"`
	Name    string
	Enabled bool
	Config  struct {
		Interface struct {
			Socket string
			Types  []string
		}
	}
}

// dialHere connects to a plugin of this machine's engine. The plugin's ID changes when it is installed again, so it is looked up each time.
func (d *Dialer) dialHere(ctx context.Context, name string, c Capability) (net.Conn, error) {
	if _, err := reference.ParseNormalizedNamed(name); err != nil {
		return nil, fmt.Errorf("%q is not the name of a plugin", name)
	}
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	p, err := d.describe(ctx, name)
	if err != nil {
		return nil, err
	}
	isType := func(t string) bool { return strings.HasPrefix(t, "docker."+string(c)+"/") }
	switch {
	case !slices.ContainsFunc(p.Config.Interface.Types, isType):
		return nil, fmt.Errorf("the plugin %s does not have the interface docker.%s", name, c)
	case !p.Enabled:
		return nil, fmt.Errorf("the plugin %s is disabled", name)
	}
	socket := filepath.Join(p.ID, p.Config.Interface.Socket)
	if !filepath.IsLocal(p.ID) || !filepath.IsLocal(p.Config.Interface.Socket) {
		return nil, fmt.Errorf("the socket of the plugin %s is outside its directory", name)
	}
	conn, err := (&net.Dialer{}).DialContext(ctx, "unix", filepath.Join(cmp.Or(d.runDir, runDir), socket))
	if err != nil {
		return nil, fmt.Errorf("cannot connect to the plugin %s: %w", name, err)
	}
	return conn, nil
}

func (d *Dialer) describe(ctx context.Context, name string) (p description, _ error) {
	if d.Engine == "" {
		return p, errMissing
	}
	r := &http.Request{Header: http.Header{}, URL: &url.URL{Scheme: "http", Host: "engine", Path: "/plugins/" + name + "/json"}}
	reply, err := connection.ToEngine(d.Engine).RoundTrip(r.WithContext(ctx))
	if errors.Is(err, fs.ErrNotExist) {
		return p, errMissing
	} else if err != nil {
		return p, fmt.Errorf("cannot ask the Docker Engine for the plugin %s: %w", name, err)
	}
	defer reply.Body.Close()
	if reply.StatusCode == http.StatusNotFound {
		return p, errMissing
	}
	if err := json.NewDecoder(reply.Body).Decode(&p); err != nil || reply.StatusCode != http.StatusOK {
		return p, fmt.Errorf("cannot ask the Docker Engine for the plugin %s: its answer has the status %s", name, reply.Status)
	}
	return p, nil
}

// words returns the error of a plugin as it may be stored and shown: on one line, not too long, and without the secrets that it got.
func words(text string, secrets map[string]string) string {
	for _, value := range secrets {
		value = strings.TrimSpace(value)
		if value != "" {
			text = strings.ReplaceAll(text, value, "(secret)")
		}
	}
	return display.CutBytes(strings.Join(strings.Fields(text), " "), maxWords, "…")
}
