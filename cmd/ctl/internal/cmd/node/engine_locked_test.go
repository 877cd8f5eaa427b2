package node

import (
	"encoding/json"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"holdfast/cmd/ctl/internal/engine"
	"holdfast/errkind"
)

// A locked engine does not report its node ID. The hint must say to unlock it, and not to leave the swarm.
func TestOnlyALockedEngineIsToldToUnlock(t *testing.T) {
	for state, c := range map[string]struct{ want, not string }{
		"locked": {"docker swarm unlock", "leave"},
		"error":  {"docker swarm leave --force", "unlock"},
	} {
		t.Run(state, func(t *testing.T) {
			host := engineInState(t, state)
			e, err := engine.New(host)
			if err != nil {
				t.Fatal(err)
			}
			_, err = memberOf(t.Context(), nil, e, host)
			if hint := errkind.Hint(err); !errkind.Is(err, errkind.Refused) || !strings.Contains(hint, c.want) || strings.Contains(hint, c.not) {
				t.Errorf("got %v, with the hint %q", err, hint)
			}
		})
	}
}

// engineInState returns the address of an engine that reports only a state.
func engineInState(t *testing.T, state string) string {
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
	l, err := net.Listen("unix", filepath.Join(dir, "s"))
	if err != nil {
		t.Fatal(err)
	}
	s := &httptest.Server{Listener: l, Config: &http.Server{ReadHeaderTimeout: time.Minute}}
	s.Config.Handler = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if err := json.NewEncoder(w).Encode(map[string]engine.Swarm{"Swarm": {LocalNodeState: state}}); err != nil {
			t.Error(err)
		}
	})
	s.Start()
	t.Cleanup(s.Close)
	return "unix://" + l.Addr().String()
}
