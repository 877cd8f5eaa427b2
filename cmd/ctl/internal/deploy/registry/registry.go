// Package registry pins images to digests, and sends their credentials along.
//
// It finds the credentials for the registries of images where "docker login" has stored them: in the configuration file of
// Docker, or in a credential helper that this file names. It also uses them to ask registries for the digests of images.
//
//	c, err := registry.Load(env.Environ, env.Lookup)
//	…
//	auth, found, err := c.Auth(ctx, "registry.example.com/app:1")
package registry

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	helpers "github.com/docker/docker-credential-helpers/client"
	protocol "github.com/docker/docker-credential-helpers/credentials"

	"github.com/distribution/reference"

	"holdfast/errkind"
	"holdfast/internal/host/textfile"
)

// authVariable has credentials in the form of the file, as CI systems give them. They count before those of the file and of helpers.
const authVariable = "DOCKER_AUTH_CONFIG"

// Config is the part of Docker's configuration file that is about credentials.
type Config struct {
	Auths   map[string]entry  `json:"auths"`
	Store   string            `json:"credsStore"`
	Helpers map[string]string `json:"credHelpers"` // by registry

	given       map[string]entry // in DOCKER_AUTH_CONFIG
	path        string
	environment []string
	certsDirs   []string
}

// entry is what "docker login" stores for a registry if there is no credential helper.
type entry struct {
	Auth          string `json:"auth"` // base64 of USER:PASSWORD
	Username      string `json:"username"`
	Password      string `json:"password"`
	IdentityToken string `json:"identitytoken"`
	RegistryToken string `json:"registrytoken"`
}

// credentials are what an engine gets, in the form of its header X-Registry-Auth.
type credentials struct {
	Username      string `json:"username,omitempty"`
	Password      string `json:"password,omitempty"`
	ServerAddress string `json:"serveraddress,omitempty"`
	IdentityToken string `json:"identitytoken,omitempty"`
	RegistryToken string `json:"registrytoken,omitempty"`
}

// Load reads the configuration file: config.json in $DOCKER_CONFIG, or in ~/.docker. It is empty if there is no such file. environ is the
// environment of the credential helpers.
func Load(environ []string, lookup func(name string) (string, bool)) (*Config, error) {
	dir, _ := lookup("DOCKER_CONFIG")
	home, _ := lookup("HOME")
	profile, _ := lookup("USERPROFILE") // on Windows
	home = cmp.Or(home, profile)
	if dir == "" && home != "" {
		dir = filepath.Join(home, ".docker")
	}
	c := &Config{path: filepath.Join(dir, "config.json"), environment: environ, certsDirs: certsDirs(home, lookup)}
	if text, _ := lookup(authVariable); text != "" {
		var given Config
		if json.Unmarshal([]byte(text), &given) != nil { // the error would quote a part of the secret
			return nil, errkind.Field(authVariable, `must be JSON such as {"auths": {"REGISTRY": {"auth": "BASE64"}}}`)
		}
		c.given = given.Auths
	}
	if dir == "" {
		return c, nil
	}
	text, err := textfile.Read(c.path)
	if errors.Is(err, os.ErrNotExist) {
		return c, nil
	}
	if err == nil && strings.TrimSpace(text) != "" { // docker accepts an empty file
		err = json.Unmarshal([]byte(text), c)
	}
	if err != nil {
		return nil, errkind.New(errkind.Invalid, "cannot read the registry credentials: %v", err).On("file", c.path)
	}
	return c, nil
}

// Auth returns the credentials for the registry of an image as an engine takes them. If found is false, they are empty, and the engine
// pulls the image without any.
func (c *Config) Auth(ctx context.Context, image string) (auth string, found bool, err error) {
	named, err := reference.ParseNormalizedNamed(image)
	if err != nil {
		return "", false, errkind.Field("image", "%q: %v", image, err)
	}
	server := serverName(reference.Domain(named))
	stored, err := c.find(ctx, server)
	if err != nil {
		return "", false, err
	}
	found = stored != (credentials{})
	if found {
		stored.ServerAddress = server
	}
	data, err := json.Marshal(stored)
	return base64.URLEncoding.EncodeToString(data), found, err
}

// serverName returns the name under which "docker login" stores the credentials for a registry.
func serverName(domain string) string {
	if domain == "docker.io" {
		return "https://index.docker.io/v1/"
	}
	return domain
}

func (c *Config) find(ctx context.Context, server string) (credentials, error) {
	e, given := entryFor(c.given, server)
	source := authVariable
	if !given {
		helper, named := c.Helpers[server] // as in docker, an empty name selects the file instead of credsStore
		if !named {
			helper = c.Store
		}
		if helper != "" {
			return c.ask(ctx, helper, server)
		}
		e, _ = entryFor(c.Auths, server)
		source = c.path
	}
	found := credentials{Username: e.Username, Password: e.Password, IdentityToken: e.IdentityToken, RegistryToken: e.RegistryToken}
	if e.Auth == "" {
		return found, nil
	}
	pair, err := base64.StdEncoding.DecodeString(e.Auth)
	user, password, both := strings.Cut(string(pair), ":")
	if err != nil || !both { // do not show the value
		return credentials{}, errkind.New(errkind.Invalid, "the credentials for %s are malformed", server).On("file", source).
			WithHint("store them again: docker login")
	}
	found.Username, found.Password = user, strings.Trim(password, "\x00")
	return found, nil
}

func entryFor(auths map[string]entry, server string) (entry, bool) {
	e, ok := auths[server]
	for name, other := range auths { // older versions of Docker stored URLs
		if !ok && host(name) == host(server) {
			e, ok = other, true
		}
	}
	return e, ok
}

// host returns the host in the URL of a registry.
func host(server string) string {
	_, rest, isURL := strings.Cut(server, "://")
	if !isURL {
		rest = server
	}
	name, _, _ := strings.Cut(rest, "/")
	return name
}

// helperProgram is a credential helper that ends with its context, which those of the library do not.
type helperProgram struct{ *exec.Cmd }

// Input implements helpers.Program.
func (p helperProgram) Input(in io.Reader) { p.Stdin = in }

// Output implements helpers.Program. A helper that succeeds may leave an agent running that has inherited its output.
func (p helperProgram) Output() ([]byte, error) {
	out, err := p.Cmd.Output()
	if errors.Is(err, exec.ErrWaitDelay) {
		err = nil
	}
	return out, err
}

// ask gets the credentials for a registry from a credential helper.
func (c *Config) ask(ctx context.Context, helper, server string) (credentials, error) {
	program := "docker-credential-" + helper
	answer, err := helpers.Get(func(args ...string) helpers.Program {
		cmd := exec.CommandContext(ctx, program, args...)
		cmd.Env = c.environment
		cmd.WaitDelay = time.Second // a child of the helper may keep its output open after the helper was killed
		return helperProgram{cmd}
	}, server)
	if ctx.Err() != nil {
		return credentials{}, errkind.New(errkind.Invalid, "did not answer in time for %s", server).On("credential helper", program)
	}
	if _, malformed := errors.AsType[*json.SyntaxError](err); malformed { // the error would quote a part of the secret
		return credentials{}, errkind.New(errkind.Invalid, "the response for %s is not valid JSON", server).
			On("credential helper", program)
	}
	if protocol.IsErrCredentialsNotFound(err) {
		return credentials{}, nil
	}
	if err != nil {
		return credentials{}, errkind.New(errkind.Invalid, "cannot get the credentials for %s: %v", server, err).On("credential helper", program)
	}
	if answer.Username == "<token>" {
		return credentials{IdentityToken: answer.Secret}, nil
	}
	return credentials{Username: answer.Username, Password: answer.Secret}, nil
}
