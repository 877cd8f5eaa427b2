package registry

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"holdfast/internal/testsupport/registrytest"
)

// No test in this file opens a connection: one handler stands for all hosts.
func TestResolveWithRedirectedBlobs(t *testing.T) {
	r := registrytest.New()
	digest := push(t, r, "app:1", registrytest.Image, "linux/arm64")
	for _, tt := range []struct {
		registry string
		storage  string // the hosts that redirect to each other
		wantErr  string
	}{
		{"r.test", "cdn.test", ""},
		{"r.test", "10.0.0.2:9000", ""},
		{"r.test", "[fd00::2]:9000", ""},
		{"r.test", "cdn.test 10.0.0.2 192.168.0.2 last.test", ""},
		{"10.0.0.1:5000", "10.0.0.1:9000", ""},
		{"localhost:5000", "127.0.0.2:9000", ""},
		{"r.test", "127.0.0.2:9000", "denied"},
		{"r.test", "10.0.0.2 127.0.0.2", "denied"},
		{"r.test", "10.0.0.2 10.0.0.3 10.0.0.2", "too many redirects"},
		{"r.test", "10.0.0.2:403", "access denied"},
	} {
		hosts := strings.Fields(tt.registry + " " + tt.storage)
		c := &Config{Auths: map[string]entry{tt.registry: {RegistryToken: "good"}}}
		got := resolveWith(t.Context(), t, c, func(w http.ResponseWriter, req *http.Request) {
			isRegistry := req.URL.Host == tt.registry
			if !isRegistry && req.Header.Get("Authorization") != "" {
				t.Errorf("%s has got credentials", req.URL.Host)
			}
			_, later, _ := strings.Cut(" "+strings.Join(hosts, " ")+" ", " "+req.URL.Host+" ")
			switch next, _, _ := strings.Cut(later, " "); {
			case next != "" && strings.Contains(req.URL.Path, "/blobs/"):
				http.Redirect(w, req, "https://"+next+req.URL.Path+"?signature=canary", http.StatusTemporaryRedirect)
			case isRegistry:
				withTokens(r)(w, req)
			case req.URL.Port() == "403":
				w.WriteHeader(http.StatusForbidden)
			default:
				r.ServeHTTP(w, req)
			}
		}, tt.registry+"/app:1")[0]
		text, hasPlatform := fmt.Sprint(got.PlatformsErr), len(got.Platforms) == 1 && got.Platforms[0].Architecture == "arm64"
		isExplained := strings.Contains(text, tt.wantErr) && !strings.Contains(text, "canary")
		if got.Digest != digest || hasPlatform != (tt.wantErr == "") || !isExplained {
			t.Errorf("%v: got %+v, want the error %q", hosts, got, tt.wantErr)
		}
	}
}

func TestOnlyBlobsGoToPrivateAddresses(t *testing.T) {
	got := resolveWith(t.Context(), t, &Config{}, func(w http.ResponseWriter, req *http.Request) {
		if req.URL.Host != "r.test" {
			t.Errorf("%s was asked", req.URL.Host)
		} else if req.URL.Path != "/v2/" {
			http.Redirect(w, req, "https://10.0.0.2"+req.URL.Path, http.StatusFound)
		}
	}, "r.test/team/blobs/app:1")[0]
	if !strings.Contains(fmt.Sprint(got.Err), "denied") {
		t.Errorf("got %+v", got)
	}
	for _, host := range []string{"169.254.0.1", "[fe80::1]", "0.0.0.0"} {
		if (privateStorage{registry: "localhost"}).isStorage(&url.URL{Host: host}) {
			t.Errorf("%s counts as a storage server", host)
		}
	}
}
