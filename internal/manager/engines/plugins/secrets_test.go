package plugins

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"holdfast/api"
)

// serve answers the requests at a socket with a function of their paths.
func serve(t *testing.T, socket string, answer func(path string) (status int, body string)) {
	t.Helper()
	l, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		status, body := answer(r.URL.Path)
		w.WriteHeader(status)
		fmt.Fprint(w, body) //nolint:errcheck,gosec // the client notices
	}))
	if err := s.Listener.Close(); err != nil {
		t.Fatal(err)
	}
	s.Listener = l
	s.Start()
	t.Cleanup(s.Close)
}

func TestSecrets(t *testing.T) {
	const plugin = `{"Id": "id", "Enabled": %v, "Config": {"Interface": {"Socket": %q, "Types": ["docker.%s/1.0"]}}}`
	good := fmt.Sprintf(plugin, true, "s", SecretProvider)
	for name, c := range map[string]struct{ plugin, answer, want string }{
		"a value":          {good, `{"Value": "aGlkZGVu"}`, "hidden"},
		"an error":         {good, `{"Err": "no\naccess to hidden", "Value": "aGlkZGVu"}`, "no access to (secret)"},
		"no value":         {good, `{}`, "the driver's value has 0 bytes"},
		"not JSON":         {good, `hidden`, "the driver's answer is not valid JSON"},
		"a long error":     {good, `{"Err": "` + strings.Repeat("x", 600) + `"}`, strings.Repeat("x", maxWords) + "…"},
		"missing":          {"", "", "no manager can reach the plugin vault:latest"},
		"disabled":         {fmt.Sprintf(plugin, false, "s", SecretProvider), "", "the plugin vault:latest is disabled"},
		"of another type":  {fmt.Sprintf(plugin, true, "s", CSIController), "", "the plugin vault:latest does not have the interface"},
		"socket elsewhere": {fmt.Sprintf(plugin, true, "../engine", SecretProvider), "", "the socket of the plugin vault:latest is outside"},
	} {
		dir, err := os.MkdirTemp("", "hf") //nolint:usetesting // the path of a socket must be short
		if err = errors.Join(err, os.Mkdir(filepath.Join(dir, "id"), 0o700)); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			if err := os.RemoveAll(dir); err != nil {
				t.Error(err)
			}
		})
		d := &Dialer{Engine: filepath.Join(dir, "engine"), runDir: dir}
		serve(t, d.Engine, func(path string) (int, string) {
			if c.plugin == "" || path != "/plugins/vault:latest/json" {
				return http.StatusNotFound, "{}"
			}
			return http.StatusOK, c.plugin
		})
		serve(t, filepath.Join(dir, "id", "s"), func(string) (int, string) { return http.StatusOK, c.answer })
		secret := &api.Secret{Spec: api.SecretSpec{Driver: &api.Driver{Name: "vault"}}}
		got, err := NewSecrets(d.Dial).Get(t.Context(), secret, &api.Task{})
		if err != nil {
			got = []byte(err.Error())
		}
		if !strings.HasPrefix(string(got), c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
