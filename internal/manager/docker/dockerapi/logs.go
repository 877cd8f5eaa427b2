package dockerapi

import (
	"context"
	"encoding/binary"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"

	"holdfast/api"
	"holdfast/internal/model/convert"
	"holdfast/manager/state/store"
)

const (
	// sinceMultiplexed is the first version whose content type says whether logs have frames.
	sinceMultiplexed convert.Version = 42
	// errorStream is the stream of a frame that clients show as the error of the request.
	errorStream = 3
	// logTime has a fixed width.
	logTime = "2006-01-02T15:04:05.000000000Z07:00 "
)

func (s *Server) serviceLogs(ctx context.Context, q *request) error {
	o, err := resolve[*api.Service](ctx, s, q.name)
	if err != nil {
		return err
	}
	return s.logs(ctx, q, &api.LogSelector{ServiceIDs: []string{o.ID}}, &o.Spec.Task)
}

func (s *Server) taskLogs(ctx context.Context, q *request) error {
	o, err := resolve[*api.Task](ctx, s, q.name)
	if err != nil {
		return err
	}
	return s.logs(ctx, q, &api.LogSelector{TaskIDs: []string{o.ID}}, &o.Spec)
}

func (s *Server) logs(ctx context.Context, q *request, of *api.LogSelector, spec *api.TaskSpec) error {
	options, err := q.logOptions()
	if err != nil {
		return err
	}
	f := logFormat{frames: !spec.GetContainer().GetTty(), timestamps: q.flag("timestamps"), details: q.flag("details")}
	if f.frames && q.version >= sinceMultiplexed {
		q.begin(http.StatusOK, "application/vnd.docker.multiplexed-stream")
	} else {
		q.begin(http.StatusOK, "application/vnd.docker.raw-stream")
	}
	if err := q.send(nil); err != nil {
		return err
	}
	var out []byte
	for r, err := range s.client.ReadLogs(ctx, &api.SubscribeLogsRequest{Selector: of, Options: options}) {
		if err != nil {
			return q.send(f.frame(nil, errorStream, []byte("Error grabbing logs: "+translate(err).Message+"\n")))
		}
		out = out[:0]
		for i := range r.Messages {
			out = f.frame(out, byte(r.Messages[i].Stream), f.line(&r.Messages[i]))
		}
		if err := q.send(out); err != nil {
			return err
		}
	}
	return nil
}

func (q *request) logOptions() (*api.LogSubscriptionOptions, error) {
	o := &api.LogSubscriptionOptions{Follow: q.flag("follow")}
	if q.flag("stdout") {
		o.Streams = append(o.Streams, api.LogStreamStdout)
	}
	if q.flag("stderr") {
		o.Streams = append(o.Streams, api.LogStreamStderr)
	}
	if len(o.Streams) == 0 {
		return nil, failure(statusEngineFault, "Bad parameters: you must choose at least one stream: stdout or stderr")
	}
	if tail := q.query.Get("tail"); tail != "" && tail != "all" {
		n, err := strconv.ParseInt(tail, 10, 32)
		if err != nil || n < 0 {
			return nil, failure(statusEngineFault, `tail value must be a positive integer or "all"`)
		}
		o.Tail = -n - 1
	}
	since, err := parseTime("since", q.query.Get("since"))
	if since.Unix() > 0 {
		o.Since = store.Timestamp(since)
	}
	return o, err
}

// logFormat says how lines are sent.
type logFormat struct{ frames, timestamps, details bool }

func (f logFormat) frame(out []byte, stream byte, line []byte) []byte {
	if f.frames {
		out = binary.BigEndian.AppendUint32(append(out, stream, 0, 0, 0), uint32(len(line)))
	}
	return append(out, line...)
}

func (f logFormat) line(m *api.LogMessage) (line []byte) {
	if f.timestamps {
		line = store.Time(m.Timestamp).UTC().AppendFormat(line, logTime)
	}
	if f.details {
		details := map[string]string{}
		for _, a := range m.Attrs {
			details[a.Key] = a.Value
		}
		details["com.docker.swarm.node.id"] = m.Context.NodeID
		details["com.docker.swarm.service.id"] = m.Context.ServiceID
		details["com.docker.swarm.task.id"] = m.Context.TaskID
		for _, key := range slices.Sorted(maps.Keys(details)) {
			line = append(line, url.QueryEscape(key)+"="+url.QueryEscape(details[key])+","...)
		}
		line[len(line)-1] = ' '
	}
	return append(line, m.Data...)
}
