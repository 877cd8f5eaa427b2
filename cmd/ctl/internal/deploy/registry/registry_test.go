package registry_test

import (
	"encoding/base64"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"holdfast/cmd/ctl/internal/deploy/registry"
)

const config = `{
	"auths": {
		"https://index.docker.io/v1/": {"auth": "aHViOnB3OjE="},
		"r.example:5000": {"auth": "dTpw", "identitytoken": "t"},
		"http://old.example/v1/": {"username": "o", "password": "p"},
		"bad.example": {"auth": "c2VjcmV0"}
	},
	"credHelpers": {"helped.example": "test", "none.example": "test", "failing.example": "test", "token.example": "test", "missing.example": "nowhere"}
}`

// helper is a credential helper.
const helper = `#!/bin/sh
read server
case "$1 $server" in
"get helped.example") echo '{"ServerURL":"x","Username":"h","Secret":"'$SECRET'"}' ;;
"get token.example") echo '{"Username":"<token>","Secret":"i"}' ;;
"get none.example") echo 'credentials not found in native keychain'; exit 1 ;;
*) echo 'the keychain is locked'; exit 1 ;;
esac
`

func TestAuth(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{"config.json": config, "docker-credential-test": helper} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o700); err != nil { //nolint:gosec // one is a program
			t.Fatal(err)
		}
	}
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	c, err := registry.Load([]string{"SECRET=s", "PATH=" + os.Getenv("PATH")}, lookup(map[string]string{"DOCKER_CONFIG": dir}))
	if err != nil {
		t.Fatal(err)
	}
	for image, want := range map[string]string{
		"nginx":               `{"username":"hub","password":"pw:1","serveraddress":"https://index.docker.io/v1/"}`,
		"docker.io/me/app:2":  `{"username":"hub","password":"pw:1","serveraddress":"https://index.docker.io/v1/"}`,
		"r.example:5000/app":  `{"username":"u","password":"p","serveraddress":"r.example:5000","identitytoken":"t"}`,
		"old.example/a/b":     `{"username":"o","password":"p","serveraddress":"old.example"}`,
		"helped.example/app":  `{"username":"h","password":"s","serveraddress":"helped.example"}`,
		"token.example/app":   `{"serveraddress":"token.example","identitytoken":"i"}`,
		"none.example/app":    `{}`,
		"unknown.example/app": `{}`,
		"failing.example/app": "error: credential helper docker-credential-test: cannot get the credentials for failing.example: " +
			"error getting credentials - err: exit status 1, out: `the keychain is locked`",
		"missing.example/app":      "error: credential helper docker-credential-nowhere: cannot get the credentials for missing.example: ",
		"bad.example/app":          "error: file " + dir + "/config.json: the credentials for bad.example are malformed",
		"not an image":             "error: image: ",
		"r.example:5000/app@sha25": "error: image: ",
	} {
		auth, found, err := c.Auth(t.Context(), image)
		got, decodeErr := base64.URLEncoding.DecodeString(auth)
		if decodeErr != nil {
			t.Fatal(decodeErr)
		}
		if text, fails := strings.CutPrefix(want, "error: "); fails {
			if err == nil || !strings.HasPrefix(err.Error(), text) || strings.Contains(err.Error(), "secret") {
				t.Errorf("%s: got %v, want %s", image, err, text)
			}
			continue
		}
		if err != nil || string(got) != want || found != (want != "{}") {
			t.Errorf("%s: got %s, %v, %v, want %s", image, got, found, err, want)
		}
	}
}

func lookup(variables map[string]string) func(string) (string, bool) {
	return func(name string) (string, bool) {
		value, ok := variables[name]
		return value, ok
	}
}

func TestLoad(t *testing.T) {
	home := t.TempDir()
	for _, variables := range []map[string]string{{}, {"HOME": home}} {
		if _, err := registry.Load(nil, lookup(variables)); err != nil {
			t.Errorf("no file: %v", err)
		}
	}
	if err := os.Mkdir(home+"/.docker", 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(home+"/.docker/config.json", []byte("{"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := registry.Load(nil, lookup(map[string]string{"HOME": home})); err == nil || !strings.Contains(err.Error(), home+"/.docker/config.json") {
		t.Errorf("a damaged file: %v", err)
	}
}

func TestAuthConfigVariable(t *testing.T) {
	load := func(value string) (*registry.Config, error) {
		return registry.Load(nil, func(name string) (string, bool) { return map[string]string{"DOCKER_AUTH_CONFIG": value}[name], true })
	}
	c, err := load(`{"auths": {"https://ci.example": {"auth": "amFuZTpoaWRkZW4="}}}`)
	if err != nil {
		t.Fatal(err)
	}
	c.Store = "missing" // a helper is not asked
	auth, found, err := c.Auth(t.Context(), "ci.example/app")
	if text, _ := base64.URLEncoding.DecodeString(auth); !found || err != nil || !strings.Contains(string(text), `"password":"hidden"`) {
		t.Errorf("got %s, %v", text, err)
	}
	if _, err := load(`{"auths": hidden}`); err == nil || strings.Contains(err.Error(), "hidden") {
		t.Errorf("got %v", err)
	}
}

func TestEmptySettings(t *testing.T) {
	for _, c := range []struct {
		name, config string
		found        bool
	}{
		{"an empty file", "", false},
		{"only white space", " \r\n", false},
		{
			"an empty helper selects the file instead of credsStore",
			`{"credsStore": "nowhere", "credHelpers": {"r.example": ""}, "auths": {"r.example": {"auth": "dTpw"}}}`, true,
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir := t.TempDir()
			if err := os.WriteFile(filepath.Join(dir, "config.json"), []byte(c.config), 0o600); err != nil {
				t.Fatal(err)
			}
			loaded, err := registry.Load(nil, lookup(map[string]string{"DOCKER_CONFIG": dir}))
			if err != nil {
				t.Fatal(err)
			}
			if _, found, err := loaded.Auth(t.Context(), "r.example/app"); err != nil || found != c.found {
				t.Errorf("got %v, %v", found, err)
			}
		})
	}
}
