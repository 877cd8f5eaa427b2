package access

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc/status"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/ca"
	"holdfast/internal/manager/server/call"
	"holdfast/internal/model/scope"
	"holdfast/manager/state/store"
)

// maxRefusals is how many refusals the audit log records in one second. Without a limit, strangers could fill the disk.
const maxRefusals = 100

// Audit is a manager's audit log. It counts the refusals of the present second.
type Audit struct {
	log    *slog.Logger // nil: none
	logger *slog.Logger // the manager's own
	clock  func() time.Time
	// Store has the objects that calls have changed. It must be set before the first write.
	Store *store.MemoryStore

	mu       sync.Mutex
	second   int64
	refusals int
	dropped  int // since the last line about them
}

// NewAudit returns an audit log that writes to out, which may be nil.
func NewAudit(out io.Writer, logger *slog.Logger, clock func() time.Time) *Audit {
	a := &Audit{logger: logger, clock: clock}
	if out != nil {
		a.log = slog.New(slog.NewJSONHandler(auditWriter{out, logger}, nil))
	}
	return a
}

// Handled records a call that this manager has handled, also in its own log. Of an error that has only the code, since the text may quote
// the request.
func (a *Audit) Handled(e call.Event) {
	a.Record(e)
	if (e.Request != "" || e.Revision != 0) && a.logger.Enabled(context.Background(), slog.LevelDebug) {
		a.logger.Debug("handled a write", "request", e.Request, "method", strings.TrimPrefix(e.Method, "/"), "who", e.Caller.String(),
			"outcome", errkind.Status(e.Err).Code().String(), "revision", e.Revision)
	}
}

// Refused records a call that was refused before it was read.
func (a *Audit) Refused(from net.Addr, method string, err error) {
	host, _, _ := net.SplitHostPort(from.String())
	a.Record(call.Event{Caller: call.Caller{Addr: host}, Method: method, Message: err.Error(), Err: err})
}

// Record writes a line about a call to the audit log. The data of secrets is never in it, since it names objects only.
func (a *Audit) Record(e call.Event) {
	if a.log == nil {
		return
	}
	attrs := []any{
		"who", e.Caller.String(), "role", string(e.Caller.Role), "from", e.Caller.Addr, "method", strings.TrimPrefix(e.Method, "/"),
		"outcome", status.Code(errkind.Status(e.Err).Err()).String(),
	}
	if errkind.Is(e.Err, errkind.NotAllowed) {
		dropped, ok := a.refuse(a.clock())
		if !ok {
			return
		}
		if dropped > 0 {
			attrs = append(attrs, "dropped", dropped)
		}
		if refusal, ok := errors.AsType[*errkind.Error](e.Err); ok && e.Caller.Role == ca.Scoped { // it has names, but no values
			attrs = append(attrs, "refusal", refusal.Msg)
		}
	}
	if serial := e.Caller.Proof.Serial; serial != "" {
		attrs = append(attrs, "serial", serial)
	}
	if all := certificatesIn(e.Reply); len(all) > 0 {
		attrs = append(attrs, "certificates", all)
	}
	if e.Request != "" {
		attrs = append(attrs, "request", e.Request)
	}
	if e.Revision > 0 {
		attrs = append(attrs, "revision", e.Revision, "objects", a.changed(e.Revision))
	}
	if e.Message != "" {
		attrs = append(attrs, "message", e.Message)
	}
	if e.Container != nil {
		attrs = append(attrs, "container", e.Container)
	}
	a.log.Info("call", attrs...)
}

// certificate is a person's certificate in the audit log.
type certificate struct {
	Name    string    `json:"name"`
	Role    ca.Role   `json:"role"`
	Serial  string    `json:"serial"`
	Expires time.Time `json:"expires"`
	Scope   string    `json:"scope,omitempty"`
}

// certificatesIn returns the certificates that a call has issued or revoked.
func certificatesIn(reply any) (all []certificate) {
	switch r := reply.(type) {
	case *holdfast.IssueCertificateResponse:
		if c, err := ca.Describe(r.Certificate); err == nil {
			all = append(all, certificate{c.Owner.Name, c.Owner.Role, c.Serial(), c.Valid.Until.UTC(), scope.Describe(scope.Decode(c.Scope()))})
		}
	case *holdfast.RevokeCertificateResponse:
		for _, c := range r.Revoked {
			role := ca.Admin
			if c.ReadOnly {
				role = ca.Viewer
			} else if c.Scope != nil {
				role = ca.Scoped
			}
			all = append(all, certificate{c.Name, role, c.Serial, store.Time(c.Expiry).UTC(), scope.Describe(c.Scope)})
		}
	}
	return all
}

// refuse reports whether another refusal may be recorded, and how many were dropped since the last one.
func (a *Audit) refuse(now time.Time) (dropped int, ok bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if second := now.Unix(); second != a.second {
		a.second, a.refusals = second, 0
	}
	a.refusals++
	if a.refusals > maxRefusals {
		a.dropped++
		return 0, false
	}
	dropped, a.dropped = a.dropped, 0
	return dropped, true
}

// changed names the objects that a revision has changed.
func (a *Audit) changed(revision uint64) []string {
	r, _ := a.Store.Log().Get(revision)
	names := make([]string, 0, len(r.Changes))
	for _, c := range r.Changes {
		k, o := store.KindOf(c.Object()), c.Object()
		action := strings.ToLower(strings.TrimPrefix(c.Action().String(), "STORE_ACTION_"))
		names = append(names, fmt.Sprintf("%s %s %s %s", action, k.Noun, o.GetID(), k.Name(o)))
	}
	return names
}

// auditWriter reports a line that cannot be written, which slog does not.
type auditWriter struct {
	io.Writer
	errors *slog.Logger
}

// Write implements io.Writer.
func (w auditWriter) Write(line []byte) (int, error) {
	n, err := w.Writer.Write(line)
	if err != nil {
		w.errors.Error("could not write to the audit log", "err", err, "line", string(line))
	}
	return n, err
}
