// Package page serves the web page of "ctl ui".
//
//	s, err := page.New(ctx, page.Config{Client: c, Clock: time.Now})
//	fmt.Println(s.URL(listener.Addr()))
//	err = s.Serve(ctx, listener)
//
// It keeps no copy of the cluster. It remembers only which stacks have drifted, the last errors of failed tasks, and the engines' latest
// answers while somebody looks at them. Each request reads what its view needs, with the user's rights, and renders a template. A watch
// only tells the script in the browser when to ask again.
//
// All views are in one folder, whose name is a secret token, and link to each other with relative addresses.
package page

import (
	"context"
	"crypto/rand"
	"embed"
	"errors"
	"html/template"
	"net"
	"net/http"
	"sync"
	"time"

	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/containers/diagnosis"
	"holdfast/internal/ca"
	"holdfast/internal/model/kinds"
	"holdfast/internal/wire/descriptors"
	"holdfast/internal/wire/fielddiff"
)

//go:embed static templates
var files embed.FS

// Config configures a Server.
type Config struct {
	Client      *client.Client
	Clock       func() time.Time
	User        *ca.Certificate // nil at a manager's socket
	Context     string          // the name of ctl's context; empty if a socket or an address was given
	TargetFlags []string        // that make ctl call the same cluster
}

// Server serves the page for one user.
type Server struct {
	cfg       Config
	token     string
	templates *template.Template
	differ    fielddiff.Differ
	changes   changes
	drifts    driftSurvey
	attempts  attempts
	lastWords lastWords
	usage     *inquiries[diagnosis.Usage]
	findings  *inquiries[[]diagnosis.Finding]
}

// New returns a server. It fails if no manager answers, or if the user may not read.
func New(ctx context.Context, cfg Config) (*Server, error) {
	limited, cancel := context.WithTimeout(client.ReadLocal(ctx), viewTimeout)
	defer cancel()
	if _, err := cfg.Client.Objects().List(limited, &holdfast.ListRequest{Kind: holdfast.Kind_KIND_CLUSTER, CountOnly: true}); err != nil {
		return nil, err
	}
	described, err := descriptors.New()
	if err != nil {
		return nil, err
	}
	s := &Server{cfg: cfg, token: rand.Text(), differ: fielddiff.New(described)}
	s.usage = newInquiries[diagnosis.Usage](s.changes.note)
	s.findings = newInquiries[[]diagnosis.Finding](s.changes.note)
	s.templates, err = template.New("").Funcs(functions(cfg.Clock)).ParseFS(files, "templates/*.html")
	return s, err
}

// URL returns the address of the overview.
func (s *Server) URL(listening net.Addr) string {
	return "http://" + listening.String() + "/" + s.token + "/"
}

// Serve serves until ctx ends.
func (s *Server) Serve(ctx context.Context, l net.Listener) error {
	defer s.usage.close()
	defer s.findings.close()

	var group sync.WaitGroup
	defer group.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	server := &http.Server{
		Handler: guard(s.token, s.routes()), ReadHeaderTimeout: time.Minute, BaseContext: func(net.Listener) context.Context { return ctx },
	}
	group.Go(func() { s.changes.watch(ctx, s.cfg.Client) })
	context.AfterFunc(ctx, func() { server.Close() }) //nolint:errcheck // Serve reports what matters
	if err := server.Serve(l); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

func (s *Server) routes() http.Handler {
	mux := http.NewServeMux()
	mux.Handle("GET /{$}", show(s, "overview", overview))
	mux.Handle("GET /services", show(s, "services", services))
	mux.Handle("GET /service", show(s, "service", service))
	mux.Handle("GET /task", show(s, "task", taskDetails))
	mux.Handle("GET /logs", show(s, "logs", logs))
	mux.Handle("GET /stacks", show(s, "stacks", stacks))
	mux.Handle("GET /stack", show(s, "stack", stack))
	mux.Handle("GET /compose", show(s, "compose", compose))
	mux.Handle("GET /nodes", show(s, "nodes", nodes))
	mux.Handle("GET /node", show(s, "node", node))
	mux.Handle("GET /networks", show(s, "objects", objects(kinds.Network(), "Networks", "Driver", "Subnets")))
	mux.Handle("GET /volumes", show(s, "volumes", volumes))
	mux.Handle("GET /secrets", show(s, "objects", objects(kinds.Secret(), "Secrets")))
	mux.Handle("GET /configs", show(s, "objects", objects(kinds.Config(), "Configs")))
	mux.Handle("GET /resources", show(s, "objects", objects(kinds.Resource(), "Resources", "Value", "Status")))
	mux.Handle("GET /resource", show(s, "resource", resourceDetails))
	mux.Handle("GET /compare", show(s, "compare", compare))
	mux.Handle("GET /changes", show(s, "changes", timeline))
	mux.Handle("GET /do", show(s, "confirm", preview))
	mux.Handle("POST /do", show(s, "confirm", perform))
	mux.HandleFunc("GET /changed", s.changes.await)
	mux.Handle("GET /static/{file}", http.FileServerFS(files))
	return mux
}
