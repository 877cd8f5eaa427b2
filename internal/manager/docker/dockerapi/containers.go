package dockerapi

import (
	"context"
	"encoding/base64"
	"errors"
	"io"
	"net/http"
	"net/url"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/wire/containers"
)

// forContainer returns a handler that reaches a task's container on any node. Containers of this manager's own engine, and names that
// belong to no task, are left to that engine.
func (s *Server) forContainer(handle func(context.Context, *request) error) func(context.Context, *request) error {
	return func(ctx context.Context, q *request) error {
		canFindTasks := !q.caller.IsViewer() && q.state.check() == nil
		if !canFindTasks || q.engineHas(ctx, "/containers/"+q.name+"/json") {
			return s.passOn(ctx, q)
		}
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		err := handle(ctx, q)
		if isNoTask(err) && q.status == 0 {
			return s.passOn(ctx, q)
		}
		return err
	}
}

func isNoTask(err error) bool {
	e, ok := errors.AsType[*errkind.Error](err)
	return ok && e.Kind == errkind.NotFound && e.Object == "container"
}

// engineHas reports whether this manager's own engine has an object.
func (q *request) engineHas(ctx context.Context, path string) bool {
	if q.engine == nil {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	r := &http.Request{Header: http.Header{}, URL: &url.URL{Scheme: "http", Host: "engine", Path: path}}
	reply, err := q.engine.transport.RoundTrip(r.WithContext(ctx))
	if err != nil {
		return false
	}
	defer reply.Body.Close()
	return reply.StatusCode != http.StatusNotFound
}

func (s *Server) open(ctx context.Context, begin *holdfast.ContainerBegin) (*containers.Stream, error) {
	return containers.Open(ctx, s.client.Containers(), begin, func(string) {}) // Docker's API has no place for notices
}

// download answers with the output of an operation.
func (s *Server) download(ctx context.Context, q *request, contentType string, begin *holdfast.ContainerBegin) error {
	begin.Container = q.name
	stream, err := s.open(ctx, begin)
	if err != nil {
		return err
	}
	if len(stream.PathStat) > 0 {
		q.w.Header().Set(containers.PathStatHeader, base64.StdEncoding.EncodeToString(stream.PathStat))
	}
	q.begin(http.StatusOK, contentType)
	_, err = stream.Wait(writerFunc(q.send), io.Discard)
	return err
}

// writerFunc is a function that writes all of its argument.
type writerFunc func([]byte) error

// Write implements io.Writer.
func (f writerFunc) Write(data []byte) (int, error) {
	if err := f(data); err != nil {
		return 0, err
	}
	return len(data), nil
}

func (s *Server) inspectContainer(ctx context.Context, q *request) error {
	return s.download(ctx, q, jsonType, inspection())
}

func inspection() *holdfast.ContainerBegin {
	return &holdfast.ContainerBegin{Operation: &holdfast.ContainerBegin_Inspect{Inspect: &holdfast.ContainerInspect{}}}
}

func (s *Server) top(ctx context.Context, q *request) error {
	top := &holdfast.ContainerTop{PsArgs: q.query.Get("ps_args")}
	return s.download(ctx, q, jsonType, &holdfast.ContainerBegin{Operation: &holdfast.ContainerBegin_Top{Top: top}})
}

func (s *Server) stats(ctx context.Context, q *request) error {
	stats := &holdfast.ContainerStats{Stream: !q.query.Has("stream") || q.flag("stream"), OneShot: q.flag("one-shot")}
	return s.download(ctx, q, jsonType, &holdfast.ContainerBegin{Operation: &holdfast.ContainerBegin_Stats{Stats: stats}})
}

// getArchive also answers HEAD.
func (s *Server) getArchive(ctx context.Context, q *request) error {
	path := &holdfast.ContainerPath{Path: q.query.Get("path")}
	if q.Method == http.MethodHead {
		return s.download(ctx, q, "", &holdfast.ContainerBegin{Operation: &holdfast.ContainerBegin_Stat{Stat: path}})
	}
	return s.download(ctx, q, "application/x-tar", &holdfast.ContainerBegin{Operation: &holdfast.ContainerBegin_CopyFrom{CopyFrom: path}})
}

func (s *Server) putArchive(ctx context.Context, q *request) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	to := &holdfast.ContainerCopyTo{
		Path: q.query.Get("path"), ReplaceOtherType: !q.flag("noOverwriteDirNonDir"), AsContainerUser: q.flag("copyUIDGID"),
	}
	stream, err := s.open(ctx, &holdfast.ContainerBegin{Container: q.name, Operation: &holdfast.ContainerBegin_CopyTo{CopyTo: to}})
	if err != nil {
		return err
	}
	if err := stream.SendInput(containers.InChunks(q.Body)); err != nil {
		return failure(http.StatusBadRequest, "could not read the archive: %v", err)
	}
	_, err = stream.Wait(io.Discard, io.Discard)
	return q.done(http.StatusOK, err)
}
