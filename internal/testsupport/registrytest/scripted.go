package registrytest

import (
	"net/http"
	"net/http/httptest"
	"os"

	"github.com/rogpeppe/go-internal/testscript"
)

// Scripted is the registry of one test script. It listens on loopback, and requires a password. The zero value is ready to use.
type Scripted struct {
	registry *Registry
	server   *httptest.Server
}

// Command implements "registry COMMAND" for testscript:
//
//	start                           start the registry, set $REGISTRY to its address, and log in below $DOCKER_CONFIG
//	push VARIABLE IMAGE PLATFORM…   push a new multi-platform image, and set the variable to its digest
//	expand FILE                     replace the variables in a file
//	stop                            stop the registry
func (r *Scripted) Command(ts *testscript.TestScript, _ bool, args []string) {
	switch args[0] {
	case "start":
		r.registry = New()
		r.server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
			if _, password, _ := req.BasicAuth(); password != "canary" {
				w.Header().Set("WWW-Authenticate", `Basic realm="test"`)
				w.WriteHeader(http.StatusUnauthorized)
				return
			}
			r.registry.ServeHTTP(w, req)
		}))
		ts.Defer(r.server.Close)
		address := r.server.Listener.Addr().String()
		ts.Setenv("REGISTRY", address)
		ts.Setenv("DOCKER_CONFIG", ts.MkAbs("."))
		login := `{"auths": {"` + address + `": {"username": "u", "password": "canary"}}}`
		ts.Check(os.WriteFile(ts.MkAbs("config.json"), []byte(login), 0o600))
	case "push":
		digest, err := r.registry.Push(args[2], Index, args[3:]...)
		ts.Check(err)
		ts.Setenv(args[1], digest)
	case "expand":
		ts.Check(os.WriteFile(ts.MkAbs(args[1]), []byte(os.Expand(ts.ReadFile(args[1]), ts.Getenv)), 0o600))
	case "stop":
		r.server.Close()
	default:
		ts.Fatalf("unknown %q", args[0])
	}
}
