package main

import (
	"net/http"
	"net/http/httptest"
	"os"

	"github.com/rogpeppe/go-internal/testscript"

	"holdfast/cmd/ctl/internal/registry/registrytest"
)

// registryKey is the key of a script's registry.
type registryKey struct{}

// scriptRegistry is a registry on loopback that requires a password.
type scriptRegistry struct {
	*registrytest.Registry
	server *httptest.Server
}

// cmdRegistry implements "registry COMMAND":
//
//	start                           start the registry, set $REGISTRY to its address, and log in below $DOCKER_CONFIG
//	push VARIABLE IMAGE PLATFORM…   push a new multi-platform image, and set the variable to its digest
//	expand FILE                     replace the variables in a file
//	stop                            stop the registry
func cmdRegistry(ts *testscript.TestScript, _ bool, args []string) {
	r := ts.Value(registryKey{}).(*scriptRegistry)
	switch args[0] {
	case "start":
		r.Registry = registrytest.New()
		r.server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
			if _, password, _ := req.BasicAuth(); password != "canary" {
				w.Header().Set("WWW-Authenticate", `Basic realm="test"`)
				w.WriteHeader(http.StatusUnauthorized)
				return
			}
			r.ServeHTTP(w, req)
		}))
		ts.Defer(r.server.Close)
		address := r.server.Listener.Addr().String()
		ts.Setenv("REGISTRY", address)
		ts.Setenv("DOCKER_CONFIG", ts.MkAbs("."))
		login := `{"auths": {"` + address + `": {"username": "u", "password": "canary"}}}`
		ts.Check(os.WriteFile(ts.MkAbs("config.json"), []byte(login), 0o600))
	case "push":
		digest, err := r.Push(args[2], registrytest.Index, args[3:]...)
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
