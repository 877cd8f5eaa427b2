package containerapi

import (
	"context"
	"log/slog"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/manager/server/call"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state/store"
)

// entry is a call as the audit log shows it. It never contains input, output or environment variables.
type entry struct {
	record  func(call.Event)
	event   call.Event
	invalid error // why the caller's message is not accepted

	begin *holdfast.ContainerBegin
	task  *api.Task // nil for an operation on volumes
	node  string    // the name of the task's node

	subject []slog.Attr // describes an operation on volumes

	phase   string
	started time.Time
	exit    *holdfast.ContainerExit // nil until a command has ended

	secret func(id string) *api.Secret // returns nil for one that was removed
}

func (s *Server) newEntry(ctx context.Context, b *holdfast.ContainerBegin, t *api.Task) *entry {
	e := &entry{record: s.cfg.Audit, begin: b, task: t, node: nodeName(s.cfg.Root(), t.GetNodeID()), started: time.Now()}
	e.secret = func(id string) *api.Secret { return store.Secrets.Get(s.cfg.Root(), id) }
	e.event = call.Event{Caller: call.CallerFrom(ctx), Method: holdfast.Containers_Open_FullMethodName, Container: e}
	if message, err := call.MessageOf(ctx); err != nil {
		e.invalid = err
	} else {
		e.event.Message = message
	}
	return e
}

// during records an operation before it starts and after it ends. The first line remains even if the manager is killed in between.
func (e *entry) during(operation func() error) error {
	e.phase = "begin"
	e.record(e.event)
	err := operation()
	e.end(err)
	return err
}

func (e *entry) end(err error) {
	e.phase, e.event.Err = "end", err
	e.record(e.event)
}

// LogValue implements slog.LogValuer.
func (e *entry) LogValue() slog.Value {
	attrs := append([]slog.Attr{slog.String("phase", e.phase)}, e.subject...)
	if e.task != nil {
		attrs = append(attrs, slog.String("task", kinds.Task().Name(e.task)), slog.String("node", e.node))
	}
	add := func(operation string, more ...slog.Attr) {
		attrs = append(append(attrs, slog.String("operation", operation)), more...)
	}
	switch b := e.begin; {
	case b.GetVolumes() != nil:
	case b.GetExec() != nil:
		add("exec", slog.Any("command", b.GetExec().Command), slog.String("user", b.GetExec().User))
	case b.GetStat() != nil:
		add("stat", slog.String("path", b.GetStat().Path))
	case b.GetCopyFrom() != nil:
		add("copy from", slog.String("path", b.GetCopyFrom().Path))
	case b.GetCopyTo() != nil:
		add("copy to", slog.String("path", b.GetCopyTo().Path))
	case b.GetTop() != nil:
		add("top")
	case b.GetStats() != nil:
		add("stats")
	default:
		add("inspect")
	}
	if e.phase == "end" {
		attrs = append(attrs, slog.Float64("seconds", time.Since(e.started).Round(time.Millisecond).Seconds()))
	}
	if e.exit != nil && !e.exit.Detached {
		attrs = append(attrs, slog.Int("exit_code", int(e.exit.Code)))
	}
	return slog.GroupValue(attrs...)
}
