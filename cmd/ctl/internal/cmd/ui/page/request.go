package page

import (
	"bytes"
	"context"
	"errors"
	"html/template"
	"io"
	"mime"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/errkind"
	"holdfast/internal/ca"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/scope"
)

const (
	leaderWait  = 3 * time.Second // an election takes less
	viewTimeout = 15 * time.Second
)

// request is one request for a view. The exported fields are those of the frame around it.
type request struct {
	Title    string
	Target   target
	Section  string // the entry of the menu
	Stale    string // why the view may be out of date
	Follows  bool   // a Docker swarm
	Viewer   bool
	Count    uint64        // of the watch
	Still    bool          // the view is not refreshed
	Pause    time.Duration // between two refreshes, if that is longer than usual
	At       time.Time
	Content  template.HTML
	server   *Server
	client   *client.Client
	form     url.Values
	cluster  *api.Cluster
	grants   *api.ClientGrants // of a viewer; may be nil
	noLeader bool
	status   int
	location string // where to go instead
	download *download
}

// target says which cluster the user looks at. All clusters have the same name, so only the ID tells them apart.
type target struct {
	Context   string // empty if ctl uses none
	ClusterID string // empty if the cluster cannot be read
}

// download is a text file that is sent instead of a view.
type download struct{ name, text string }

// show returns the handler of a view: read returns the data for the template with the name.
func show[T any](s *Server, name string, read func(context.Context, *request) (T, error)) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithTimeout(r.Context(), viewTimeout)
		defer cancel()
		q := &request{server: s, client: s.cfg.Client, At: s.cfg.Clock(), status: http.StatusOK}
		q.Viewer = s.cfg.User != nil && s.cfg.User.Owner.Role != ca.Admin && s.cfg.User.Owner.Role.IsUser()
		if q.Viewer {
			q.grants = scope.Decode(s.cfg.User.Scope()).Allow
		}
		q.Target.Context = s.cfg.Context
		q.Count, _ = s.changes.now()
		var data T
		ctx, err := q.begin(ctx, r)
		if err == nil {
			data, err = read(ctx, q)
		}
		q.Still = q.Still || r.Method == http.MethodPost
		if err != nil {
			q.Title, q.status = "Error", statusOf(err)
			q.render(w, "error", failure{Text: err.Error(), Hint: errkind.Hint(err), NotFound: q.status == http.StatusNotFound})
			return
		}
		q.render(w, name, data)
	})
}

// begin reads the form and the cluster, and returns the context for further reads.
func (q *request) begin(ctx context.Context, r *http.Request) (context.Context, error) {
	if err := r.ParseForm(); err != nil {
		return ctx, errkind.New(errkind.Invalid, "the request cannot be read: %v", err)
	}
	q.form = r.Form
	err := q.readCluster(ctx)
	if errkind.Is(err, errkind.NoLeader) || errkind.Is(err, errkind.DeadlineReached) {
		ctx = client.ReadLocal(ctx)
		if err := q.readCluster(ctx); err != nil {
			return ctx, err
		}
		q.noLeader, q.Stale = true, "The managers have no leader. This page shows one manager's copy of the state, which may be out of date."
		return ctx, nil
	}
	if err == nil && q.Follows {
		q.Stale = q.followerStale(ctx)
	}
	return ctx, err
}

func (q *request) readCluster(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, leaderWait)
	defer cancel()
	found, err := command.FindAs[*api.Cluster](ctx, q.client, kinds.Cluster(), holdfast.Selector{})
	q.cluster = new(api.Cluster)
	if len(found) > 0 {
		q.cluster = found[0]
	}
	q.Follows, q.Target.ClusterID = q.cluster.Follows != "", q.cluster.ID
	return err
}

// followerStale returns why the copy of a swarm may be out of date, or "".
func (q *request) followerStale(ctx context.Context) string {
	status, err := q.client.Cluster().Status(ctx, &holdfast.StatusRequest{})
	switch {
	case err != nil:
		return "It is not known whether the follower is still connected to the swarm: " + err.Error()
	case !status.Following.GetMember():
		return "The follower is not connected to the swarm, so this may be out of date."
	}
	return ""
}

// mayGoBack reports whether the user can roll back and restore now.
func (q *request) mayGoBack() bool { return !q.Viewer && q.Stale == "" }

// mayChange reports whether the user can make the other changes, too. A followed swarm takes those only from docker.
func (q *request) mayChange() bool { return q.mayGoBack() && !q.Follows }

// number returns a parameter, or 0 if it is missing.
func (q *request) number(name string) (uint64, error) {
	if q.form.Get(name) == "" {
		return 0, nil
	}
	n, err := strconv.ParseUint(q.form.Get(name), 10, 63)
	if err != nil {
		return 0, errkind.Field(name, "%q is not a non-negative integer", q.form.Get(name))
	}
	return n, nil
}

// required returns a parameter, and fails if it is missing.
func (q *request) required(name string) (string, error) {
	if q.form.Get(name) == "" {
		return "", errkind.Field(name, "is missing")
	}
	return q.form.Get(name), nil
}

// resolve returns the object that a parameter names.
func resolve[T kinds.Object](ctx context.Context, q *request, k *kinds.Kind, parameter string) (none T, _ error) {
	name, err := q.required(parameter)
	if err != nil {
		return none, err
	}
	return command.ResolveAs[T](ctx, q.client, k, name)
}

type failure struct {
	Text, Hint string
	NotFound   bool
}

// statusOf returns the HTTP status for an error. With one from 500 up, the script keeps what the page has shown before.
func statusOf(err error) int {
	switch errkind.Of(err) {
	case errkind.Invalid, errkind.Limit, errkind.OutOfRange:
		return http.StatusBadRequest
	case errkind.NotFound:
		return http.StatusNotFound
	case errkind.NotAllowed, errkind.Unauthenticated:
		return http.StatusForbidden
	case errkind.Exists, errkind.OutOfSequence, errkind.Refused:
		return http.StatusConflict
	}
	return http.StatusServiceUnavailable
}

func (q *request) render(w http.ResponseWriter, name string, data any) {
	if q.location != "" {
		w.Header().Set("Location", q.location) // http.Redirect would resolve it against the path without the token
		w.WriteHeader(http.StatusSeeOther)
		return
	}
	if d := q.download; d != nil {
		w.Header().Set("Content-Type", "text/plain; charset=utf-8")
		w.Header().Set("Content-Disposition", mime.FormatMediaType("attachment", map[string]string{"filename": d.name}))
		io.WriteString(w, d.text) //nolint:errcheck // the browser has left
		return
	}
	var content, page bytes.Buffer
	err := q.server.templates.ExecuteTemplate(&content, name+".html", data)
	q.Content = template.HTML(content.String()) //nolint:gosec // a template has escaped it
	if err = errors.Join(err, q.server.templates.ExecuteTemplate(&page, "frame.html", q)); err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.WriteHeader(q.status)
	page.WriteTo(w) //nolint:errcheck // the browser has left
}
