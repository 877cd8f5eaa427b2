package containerapi

import (
	"bytes"
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/model/kinds"
	"holdfast/internal/wire/containers"
	"holdfast/manager/state/store"
)

const (
	// maxAnswer bounds the answers of an engine that the manager decodes.
	maxAnswer = 1 << 20
	// localTimeout is how long the engine on the manager's machine may take to say whether it has a container.
	localTimeout = 2 * time.Second
)

// engine makes requests about one container. The paths have no API version, so each engine uses its own.
type engine struct {
	transport http.RoundTripper
	container string
}

// runsTask reports whether the container exists on this engine, and belongs to a task. The ID alone is not enough, because another node has
// reported it, and could name any container.
func (e engine) runsTask(ctx context.Context, taskID string) bool {
	ctx, cancel := context.WithTimeout(ctx, localTimeout)
	defer cancel()
	var found struct {
		Config struct{ Labels map[string]string }
	}
	err := e.call(e.request(ctx, http.MethodGet, e.path("json"), nil), nil, &found)
	return err == nil && found.Config.Labels["com.docker.swarm.task.id"] == taskID
}

// perform carries out the operation of a call.
func (e engine) perform(ctx context.Context, peer *stream, call *entry) (err error) {
	get := func(resource string, query url.Values) error {
		return e.download(e.request(ctx, http.MethodGet, e.path(resource), query), peer)
	}
	switch b := call.begin; {
	case b.GetExec() != nil:
		call.exit, err = e.exec(ctx, b.GetExec(), peer)
	case b.GetStat() != nil:
		err = e.download(e.request(ctx, http.MethodHead, e.path("archive"), url.Values{"path": {b.GetStat().Path}}), peer)
	case b.GetCopyFrom() != nil:
		err = get("archive", url.Values{"path": {b.GetCopyFrom().Path}})
	case b.GetCopyTo() != nil:
		err = e.upload(ctx, b.GetCopyTo(), peer)
	case b.GetTop() != nil:
		err = get("top", url.Values{"ps_args": {b.GetTop().PsArgs}})
	case b.GetStats() != nil:
		o := b.GetStats()
		err = get("stats", url.Values{"stream": {strconv.FormatBool(o.Stream)}, "one-shot": {strconv.FormatBool(o.OneShot)}})
	default:
		err = e.inspect(ctx, call, peer)
	}
	return errkind.Naming(err, store.Tasks.Noun(), kinds.Task().Name(call.task))
}

func (e engine) download(r *http.Request, peer *stream) error {
	reply, err := e.do(r)
	if err != nil {
		return err
	}
	defer reply.Body.Close()
	stat, err := base64.StdEncoding.DecodeString(reply.Header.Get(containers.PathStatHeader))
	if err != nil {
		return errAnswer(err)
	}
	if err := peer.begin(stat); err != nil {
		return err
	}
	var body io.Reader = reply.Body
	if len(stat) > 0 { // nobody waits for a part of an archive, and few large messages cost less than many small ones
		body = containers.InChunks(body)
	}
	return broken(peer.sendOutput(body))
}

func (e engine) upload(ctx context.Context, o *holdfast.ContainerCopyTo, peer *stream) error {
	if err := peer.begin(nil); err != nil {
		return err
	}
	r := e.request(ctx, http.MethodPut, e.path("archive"), url.Values{
		"path": {o.Path}, "noOverwriteDirNonDir": {strconv.FormatBool(!o.ReplaceOtherType)},
		"copyUIDGID": {strconv.FormatBool(o.AsContainerUser)},
	})
	archive := peer.input()
	defer archive.Close()
	// A request does not end while it waits for its body.
	defer context.AfterFunc(ctx, func() { archive.Close() })() //nolint:errcheck,gosec // closing a pipe cannot fail
	r.Body, r.ContentLength = archive, -1
	r.Header.Set("Content-Type", "application/x-tar")
	return e.call(r, nil, nil)
}

func (e engine) path(resource string) string { return "/containers/" + e.container + "/" + resource }

func (e engine) request(ctx context.Context, method, path string, query url.Values) *http.Request {
	at := &url.URL{Scheme: "http", Host: "engine", Path: path, RawQuery: query.Encode()}
	return (&http.Request{Method: method, URL: at, Header: http.Header{}}).WithContext(ctx)
}

func setJSON(r *http.Request, body any) error {
	data, err := json.Marshal(body)
	r.Body, r.ContentLength = io.NopCloser(bytes.NewReader(data)), int64(len(data))
	r.Header.Set("Content-Type", "application/json")
	return err
}

// call sends a request with a JSON body, and decodes the answer. body and answer may be nil.
func (e engine) call(r *http.Request, body, answer any) error {
	if body != nil {
		if err := setJSON(r, body); err != nil {
			return err
		}
	}
	reply, err := e.do(r)
	if err != nil {
		return err
	}
	defer reply.Body.Close()
	data, err := io.ReadAll(io.LimitReader(reply.Body, maxAnswer))
	if err != nil || answer == nil {
		return broken(err)
	}
	if err := json.Unmarshal(data, answer); err != nil {
		return errAnswer(err)
	}
	return nil
}

// do sends a request, and turns a refusal of the engine into an error.
func (e engine) do(r *http.Request) (*http.Response, error) {
	reply, err := e.transport.RoundTrip(r)
	if err != nil {
		return nil, broken(err)
	}
	if reply.StatusCode < http.StatusMultipleChoices {
		return reply, nil
	}
	defer reply.Body.Close()
	var refusal struct{ Message string }
	if json.NewDecoder(io.LimitReader(reply.Body, maxAnswer)).Decode(&refusal) != nil { // the answer to HEAD has no body
		refusal.Message = "the engine answered " + reply.Status
		if path := r.URL.Query().Get("path"); path != "" && reply.StatusCode == http.StatusNotFound {
			refusal.Message = "the container has no file " + path
		}
	}
	kind := map[int]errkind.Kind{
		http.StatusBadRequest: errkind.Invalid, http.StatusNotFound: errkind.NotFound, http.StatusForbidden: errkind.NotAllowed,
	}[reply.StatusCode]
	return nil, errkind.New(cmp.Or(kind, errkind.Refused), "%.2000s", refusal.Message)
}

// broken describes an error of the connection to the engine. It returns nil and errors that have a kind unchanged.
func broken(err error) error {
	if err == nil || errkind.Of(err) != errkind.Internal {
		return err
	}
	return errkind.New(errkind.UnknownOutcome, "the connection to the engine was lost: %v", err)
}

func errAnswer(err error) error {
	return errkind.New(errkind.Refused, "the engine's answer is not valid: %v", err)
}
