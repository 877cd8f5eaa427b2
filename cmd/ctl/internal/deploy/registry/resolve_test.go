package registry

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/distribution/reference"
	"github.com/google/go-containerregistry/pkg/v1/types"

	"holdfast/internal/testsupport/registrytest"
)

// resolveWith looks up images in a handler. No test in this file opens a connection.
func resolveWith(ctx context.Context, t *testing.T, c *Config, h http.HandlerFunc, images ...string) []Answer {
	t.Helper()
	return c.Resolve(ctx, registrytest.Transport{Handler: h}, parseAll(t, images...))
}

func parseAll(t *testing.T, images ...string) (all []reference.Named) {
	t.Helper()
	for _, image := range images {
		named, err := reference.ParseNormalizedNamed(image)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, named)
	}
	return all
}

func push(t *testing.T, r *registrytest.Registry, tagged string, format types.MediaType, platforms ...string) string {
	t.Helper()
	digest, err := r.Push(tagged, format, platforms...)
	if err != nil {
		t.Fatal(err)
	}
	return digest
}

func TestResolvePlatforms(t *testing.T) {
	for _, tt := range []struct {
		name         string
		format       types.MediaType
		pushed, want string
	}{
		{"index", registrytest.Index, "linux/amd64 linux/arm64/v8 windows/amd64", "linux/amd64 linux/arm64 windows/amd64"},
		{"manifest list", registrytest.List, "linux/s390x linux/amd64", "linux/s390x linux/amd64"},
		{"arm has no architecture", registrytest.Index, "linux/arm/v6 linux/arm/v7", "linux/ linux/"},
		{"attestation", registrytest.Index, "linux/amd64 unknown/unknown", "linux/amd64 unknown/unknown"},
		{"single image", registrytest.Image, "linux/arm64", "linux/arm64"},
		{"single OCI image", registrytest.OCIImage, "linux/arm64", ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			r := registrytest.New()
			digest := push(t, r, "library/a:1", tt.format, strings.Fields(tt.pushed)...)
			push(t, r, "library/a:2", registrytest.Image, "plan9/386")
			images := []string{"a:1", "r.test/library/a:1", "localhost/library/a:1", "a@" + digest, "a:2@" + digest}
			for i, answer := range resolveWith(t.Context(), t, &Config{}, r.ServeHTTP, images...) {
				var got []string
				for _, p := range answer.Platforms {
					got = append(got, p.Os+"/"+p.Architecture)
				}
				if answer.Err != nil || answer.Digest != digest || strings.Join(got, " ") != tt.want {
					t.Errorf("%s: got %s %q, %v; want %s %q", images[i], answer.Digest, got, answer.Err, digest, tt.want)
				}
			}
		})
	}
}

// withTokens lets clients in that have fetched a token with the password or the identity token "canary".
func withTokens(next http.Handler) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		_, password, _ := r.BasicAuth()
		switch {
		case r.URL.Path == "/token" && (password == "canary" || r.FormValue("refresh_token") == "canary"):
			fmt.Fprint(w, `{"token": "good", "access_token": "good"}`) //nolint:errcheck // a recorder does not fail
		case r.Header.Get("Authorization") == "Bearer good":
			next.ServeHTTP(w, r)
		default:
			w.Header().Set("WWW-Authenticate", `Bearer realm="https://auth.test/token",service="test"`)
			http.Error(w, "wrong: "+password, http.StatusUnauthorized)
		}
	}
}

func TestResolveCredentials(t *testing.T) {
	r := registrytest.New()
	digest := push(t, r, "team/app:1", registrytest.Index, "linux/amd64")
	dir := t.TempDir()
	script := "#!/bin/sh\necho '{\"Username\": \"u\", \"Secret\": \"canary\"}'\n"
	if err := os.WriteFile(filepath.Join(dir, "docker-credential-good"), []byte(script), 0o700); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", dir)
	password := entry{Username: "u", Password: "canary"}
	for _, tt := range []struct {
		name, image string
		config      Config
		wantErr     string
	}{
		{"password", "r.test/team/app:1", Config{Auths: map[string]entry{"r.test": password}}, ""},
		{"Docker Hub", "team/app:1", Config{Auths: map[string]entry{"https://index.docker.io/v1/": password}}, ""},
		{"identity token", "r.test/team/app:1", Config{Auths: map[string]entry{"r.test": {IdentityToken: "canary"}}}, ""},
		{"registry token", "r.test/team/app:1", Config{Auths: map[string]entry{"r.test": {RegistryToken: "good"}}}, ""},
		{"helper", "r.test/team/app:1", Config{Store: "good"}, ""},
		{"missing helper", "r.test/team/app:1", Config{Store: "missing"}, "docker-credential-missing"},
		{"another registry's", "r.test/team/app:1", Config{Auths: map[string]entry{"other.test": password}}, "access denied"},
		{"wrong", "r.test/team/app:1", Config{Auths: map[string]entry{"r.test": {Username: "u", Password: "canary2"}}}, "access denied"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			got := resolveWith(t.Context(), t, &tt.config, withTokens(r), tt.image)[0]
			text := fmt.Sprint(got.Err)
			if (got.Digest == digest) != (tt.wantErr == "") || !strings.Contains(text, tt.wantErr) || strings.Contains(text, "canary") {
				t.Errorf("got %q, %v; want the error %q", got.Digest, got.Err, tt.wantErr)
			}
		})
	}
	if got := resolveWith(t.Context(), t, &Config{Store: "missing"}, r.ServeHTTP, "team/app:1")[0]; got.Digest != digest {
		t.Errorf("a public image with a missing helper: %v", got.Err)
	}
}

// The child of the helper reads a pipe, so it keeps the helper's output open until the test ends.
func TestResolveWithStuckHelper(t *testing.T) {
	dir := t.TempDir()
	pipe := filepath.Join(dir, "pipe")
	if err := exec.Command("mkfifo", pipe).Run(); err != nil {
		t.Fatal(err)
	}
	held, err := os.OpenFile(pipe, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer held.Close()
	script := "#!/bin/sh\n(read line) <" + pipe + " &\nwait\n"
	if err := os.WriteFile(filepath.Join(dir, "docker-credential-stuck"), []byte(script), 0o700); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", dir)
	ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
	defer cancel()
	got := resolveWith(ctx, t, &Config{Store: "stuck"}, http.NotFound, "r.test/app:1")[0]
	if !strings.Contains(fmt.Sprint(got.Err), "docker-credential-stuck: did not answer in time") {
		t.Errorf("got %v", got.Err)
	}
}

func TestResolveFailures(t *testing.T) {
	for _, tt := range []struct {
		name   string
		status int
		body   string
		want   string
	}{
		{"unknown tag", http.StatusNotFound, `{"errors": [{"code": "MANIFEST_UNKNOWN", "message": "canary"}]}`, "no such image"},
		{"rate limit", http.StatusTooManyRequests, "canary", "HTTP status 429 Too Many Requests"},
		{"login page", http.StatusOK, "<html>canary</html>", "the response is not an image manifest in a supported format"},
		{"no token", http.StatusUnauthorized, `{"refresh_token": "canary"}`, "no token in bearer response"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				got := resolveWith(t.Context(), t, &Config{}, func(w http.ResponseWriter, r *http.Request) {
					if r.URL.Path != "/token" {
						w.Header().Set("WWW-Authenticate", `Bearer realm="https://r.test/token"`)
						w.WriteHeader(tt.status)
					}
					fmt.Fprint(w, tt.body) //nolint:errcheck // a recorder does not fail
				}, "r.test/app:1")[0]
				if want := "registry r.test: " + tt.want; fmt.Sprint(got.Err) != want || got.Digest != "" {
					t.Errorf("got %q, %v; want %s", got.Digest, got.Err, want)
				}
			})
		})
	}
}

func TestResolveIsBounded(t *testing.T) {
	for _, tt := range []struct {
		name          string
		delay         time.Duration // of each manifest in the slow registries
		timeout, took time.Duration
		wantErr       string
	}{
		{"silent", time.Hour, time.Minute, patience, "no answer within 5s"},
		{"short timeout", time.Hour, time.Second, time.Second, "a longer --timeout may help"},
		{"slow but working", 3 * time.Second, time.Minute, 15 * time.Second, "<nil>"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := registrytest.New()
				digest := push(t, r, "app:1", registrytest.Index, "linux/amd64")
				var images []string
				for range 5 * parallelLookups {
					images = append(images, "slow1.test/app:1", "slow2.test/app:1")
				}
				ctx, cancel := context.WithTimeout(t.Context(), tt.timeout)
				defer cancel()
				start := time.Now()
				answers := resolveWith(ctx, t, &Config{}, func(w http.ResponseWriter, req *http.Request) {
					if req.URL.Host != "fast.test" && req.URL.Path != "/v2/" {
						select {
						case <-time.After(tt.delay):
						case <-req.Context().Done():
						}
					}
					r.ServeHTTP(w, req)
				}, append(images, "fast.test/app:1")...)
				if took := time.Since(start); took < tt.took || took > tt.took+time.Second/2 {
					t.Errorf("took %v, want %v", took, tt.took)
				}
				for i, image := range images {
					if !strings.HasSuffix(fmt.Sprint(answers[i].Err), tt.wantErr) {
						t.Fatalf("%s: %v, want %s", image, answers[i].Err, tt.wantErr)
					}
				}
				if last := answers[len(images)]; last.Digest != digest {
					t.Errorf("the registry that works: %v", last.Err)
				}
			})
		})
	}
}

// withoutTLS is a transport to registries that speak only plain HTTP.
type withoutTLS struct{ http.RoundTripper }

func (w withoutTLS) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.URL.Scheme == "https" {
		return nil, errors.New("no TLS")
	}
	return w.RoundTripper.RoundTrip(r)
}

func TestResolveOverPlainHTTP(t *testing.T) {
	r := registrytest.New()
	push(t, r, "app:1", registrytest.Index, "linux/amd64")
	for _, tt := range []struct {
		host  string
		login bool
		want  string
	}{
		{"127.0.0.2:5000", true, "<nil>"},
		{"localhost", true, "<nil>"},
		{"r.localhost:5000", false, "<nil>"}, // go-containerregistry treats it like a private address
		{"r.localhost:5000", true, "credentials are not sent over plain HTTP"},
		{"r.test", false, "no TLS"},
	} {
		c := &Config{}
		if tt.login {
			c.Auths = map[string]entry{tt.host: {Username: "u", Password: "p"}}
		}
		transport := withoutTLS{registrytest.Transport{Handler: r}}
		if got := c.Resolve(t.Context(), transport, parseAll(t, tt.host+"/app:1"))[0]; !strings.HasSuffix(fmt.Sprint(got.Err), tt.want) {
			t.Errorf("%s, with credentials %v: %v, want %s", tt.host, tt.login, got.Err, tt.want)
		}
	}
}

func TestResolveIgnoresParametersOfContentType(t *testing.T) {
	for format, platforms := range map[types.MediaType]int{
		registrytest.Index: 1, registrytest.List: 1, registrytest.Image: 1, registrytest.OCIImage: 0,
	} {
		for _, parameters := range []string{"; charset=utf-8", " ;a=b;c"} {
			r := registrytest.New()
			digest := push(t, r, "app:1", format, "linux/amd64")
			got := resolveWith(t.Context(), t, &Config{}, func(w http.ResponseWriter, req *http.Request) {
				plain := httptest.NewRecorder()
				r.ServeHTTP(plain, req)
				w.Header().Set("Content-Type", plain.Header().Get("Content-Type")+parameters)
				plain.Body.WriteTo(w) //nolint:errcheck // a recorder does not fail
			}, "r.test/app:1")[0]
			if got.Digest != digest || len(got.Platforms) != platforms {
				t.Errorf("%s%s: got %+v", format, parameters, got)
			}
		}
	}
}

func TestResolveWithTokenServiceAtPrivateAddress(t *testing.T) {
	r := registrytest.New()
	digest := push(t, r, "app:1", registrytest.Index, "linux/amd64")
	for _, tt := range []struct{ registry, realm, wantErr string }{
		{"127.0.0.1:5000", "https://127.0.0.1:5000/token", ""},
		{"127.0.0.1:5000", "https://127.0.0.1:5001/token", ""},
		{"127.0.0.1:5000", "https://127.0.0.1/token", ""},
		{"127.0.0.1", "https://127.0.0.1:5001/token", ""},
		{"[::1]:5000", "https://[::1]:5001/token", ""},
		{"127.0.0.1:5000", "http://127.0.0.1:5001/token", "not allowed for a secure registry"},
		{"127.0.0.1:5000", "https://127.0.0.10:5001/token", "private or link-local"},
		{"127.0.0.1:5000", "https://127.0.0.1:5001@127.0.0.2/token", "private or link-local"},
		{"r.test", "https://127.0.0.1:5001/token", "private or link-local"},
	} {
		c := &Config{Auths: map[string]entry{tt.registry: {Username: "u", Password: "p"}}}
		got := resolveWith(t.Context(), t, c, func(w http.ResponseWriter, req *http.Request) {
			switch _, password, _ := req.BasicAuth(); {
			case "https://"+req.Host+req.URL.Path == tt.realm && req.URL.Host == req.Host && password == "p":
				fmt.Fprint(w, `{"token": "good"}`) //nolint:errcheck // a recorder does not fail
			case req.Header.Get("Authorization") == "Bearer good":
				r.ServeHTTP(w, req)
			default:
				w.Header().Set("WWW-Authenticate", `Bearer realm="`+tt.realm+`",service="test"`)
				w.WriteHeader(http.StatusUnauthorized)
			}
		}, tt.registry+"/app:1")[0]
		if (got.Digest == digest) != (tt.wantErr == "") || !strings.Contains(fmt.Sprint(got.Err), tt.wantErr) {
			t.Errorf("%s with the realm %s: got %q, %v", tt.registry, tt.realm, got.Digest, got.Err)
		}
	}
}
