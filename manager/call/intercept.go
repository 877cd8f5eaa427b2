package call

import (
	"context"
	"crypto/sha256"
	"fmt"
	"log/slog"
	"runtime/debug"
	"time"
	"unicode/utf8"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"holdfast/api/holdfast"
	"holdfast/ca"
	"holdfast/errkind"
	"holdfast/internal/wire"
	"holdfast/manager/state"
)

const maxMessageText = 1 << 10 // of the holdfast-message header

// Forwarder passes a call on to the leader. caller holds the headers that say who made the call.
type Forwarder interface {
	Forward(ctx context.Context, caller metadata.MD, method string, request any) (any, error)
}

// Interceptor handles every call before its service does. It checks who may call the method, forwards calls to the
// leader, turns errors into statuses, and sets the trailers.
type Interceptor struct {
	Methods  map[string]Method       // by full name; methods that are not listed are denied
	Cluster  string                  // ID of this cluster, sent as the Cluster trailer
	Blocked  func(ca.Identity) error // returns why a certificate is refused although it is valid, or nil
	Leads    func() bool             // reports whether this manager is the leader
	Forward  Forwarder
	Position func() (incarnation, revision uint64) // of the state that Blocked looks at, and for the Revision trailer
	Calls    *Drain
	Logger   *slog.Logger
	// ForViewer returns a reply without what viewers may not see.
	ForViewer func(reply any) (any, error)
	Handled   func(method string, err error, took time.Duration) // called after each call that is no stream; may be nil
	Streaming func(method string) (ended func(error))            // called when a stream begins; may be nil
	Audit     func(Event)                                        // called for each write that this manager has handled, each secret that it has revealed, and each refusal; may be nil
}

// Event is a call for the audit log.
type Event struct {
	Caller   Caller
	Method   string
	Request  string // its ID, if it has a valid one
	Message  string // the caller's reason
	Revision uint64 // of the change; 0 if there was none
	Err      error  // the outcome
}

// Unary is a grpc.UnaryServerInterceptor.
func (i *Interceptor) Unary(ctx context.Context, request any, info *grpc.UnaryServerInfo, handle grpc.UnaryHandler,
) (reply any, err error) {
	i.Calls.begin()
	defer i.Calls.end()
	if i.Handled != nil {
		began := time.Now()
		defer func() { i.Handled(info.FullMethod, err, time.Since(began)) }()
	}
	defer func() {
		if p := recover(); p != nil {
			reply, err = nil, i.panicked(info.FullMethod, p)
		}
		if err != nil {
			reply, err = nil, errkind.Status(err).Err()
		}
	}()
	if err := grpc.SetTrailer(ctx, metadata.Pairs(wire.Cluster, i.Cluster)); err != nil {
		return nil, err
	}
	class, caller, err := i.admit(ctx, info.FullMethod)
	if err != nil {
		return nil, err
	}
	ctx = WithCaller(ctx, caller)
	if (class == Writing || class == LeaderOnly) && !i.Leads() {
		return i.Forward.Forward(ctx, caller.metadata(), info.FullMethod, request)
	}
	if class == LeaderFirst && !i.Leads() && !readsLocal(ctx) {
		reply, err := i.Forward.Forward(ctx, caller.metadata(), info.FullMethod, request)
		if !errkind.Is(err, errkind.NoLeader) && !errkind.Is(err, errkind.UnknownOutcome) {
			return reply, err
		}
	}
	if class == Writing || class == Revealing {
		reply, err = i.write(ctx, Event{Caller: caller, Method: info.FullMethod}, request, handle)
	} else {
		reply, err = handle(ctx, request)
	}
	if err == nil && caller.Role == ca.Viewer {
		reply, err = i.ForViewer(reply)
	}
	if class != Internal {
		if trailerErr := grpc.SetTrailer(ctx, metadata.Pairs(wire.Revision, wire.FormatRevision(i.Position()))); trailerErr != nil {
			return nil, trailerErr
		}
	}
	return reply, err
}

// write handles a call that changes something or reveals a secret, and reports it to the audit log.
func (i *Interceptor) write(ctx context.Context, e Event, request any, handle grpc.UnaryHandler) (reply any, err error) {
	e.Err = errkind.New(errkind.Internal, "panic")
	defer func() { i.audit(e) }()
	if ctx, err = withRequest(ctx, &e, request); err == nil {
		reply, err = handle(ctx, request)
	}
	e.Err = err
	return reply, err
}

func (i *Interceptor) audit(e Event) {
	if i.Audit != nil {
		i.Audit(e)
	}
}

// Part handles a write that arrived in one call with others, as if it had arrived alone. Its headers are in ctx, which comes
// from that call. Once the outcome is known, the caller completes the event and passes it to Report.
func (i *Interceptor) Part(ctx context.Context, method string, request any, handle grpc.UnaryHandler) (reply any, e *Event) {
	e = &Event{Caller: CallerFrom(ctx), Method: method}
	defer func() {
		if p := recover(); p != nil {
			reply, e.Err = nil, i.panicked(method, p)
		}
	}()
	if e.Err = authorize(e.Caller, method, i.Methods[method].Callers); e.Err != nil {
		return nil, e
	}
	if ctx, e.Err = withRequest(ctx, e, request); e.Err == nil {
		reply, e.Err = handle(ctx, request)
	}
	return reply, e
}

// Report passes the event of a Part to the audit log.
func (i *Interceptor) Report(e *Event) { i.audit(*e) }

func (i *Interceptor) panicked(method string, p any) error {
	i.Logger.Error("call panicked", "method", method, "panic", p, "stack", string(debug.Stack()))
	return errkind.New(errkind.Internal, "internal error of this manager; its log has the details")
}

// readsLocal reports whether the caller asks for the state of this manager, however old it is.
func readsLocal(ctx context.Context) bool {
	fresh, err := wire.ParseFreshness(wire.Incoming(ctx, wire.Read))
	return err == nil && fresh.Mode == wire.Local
}

// Stream is a grpc.StreamServerInterceptor.
func (i *Interceptor) Stream(srv any, stream grpc.ServerStream, info *grpc.StreamServerInfo, handle grpc.StreamHandler,
) (err error) {
	if i.Streaming != nil {
		ended := i.Streaming(info.FullMethod)
		defer func() { ended(err) }()
	}
	defer func() {
		if p := recover(); p != nil {
			err = i.panicked(info.FullMethod, p)
		}
		if err != nil {
			err = errkind.Status(err).Err()
		}
	}()
	stream.SetTrailer(metadata.Pairs(wire.Cluster, i.Cluster))
	class, caller, err := i.admit(stream.Context(), info.FullMethod)
	if err != nil {
		return err
	}
	if caller.Cluster != "" || caller.via.Cluster != "" {
		ctx := WithCaller(stream.Context(), caller)
		if !caller.expires.IsZero() {
			var cancel context.CancelFunc
			ctx, cancel = context.WithDeadline(ctx, caller.expires)
			defer cancel()
		}
		stream = &peerStream{stream, ctx, i, caller, class, 0}
	}
	if class != Internal {
		defer func() { stream.SetTrailer(metadata.Pairs(wire.Revision, wire.FormatRevision(i.Position()))) }()
	}
	if class == Revealing {
		return i.reveal(srv, stream, Event{Caller: caller, Method: info.FullMethod}, handle)
	}
	return handle(srv, stream)
}

// reveal handles a stream that reveals secrets, and reports it to the audit log.
func (i *Interceptor) reveal(srv any, stream grpc.ServerStream, e Event, handle grpc.StreamHandler) (err error) {
	e.Err = errkind.New(errkind.Internal, "panic")
	defer func() { i.audit(e) }()
	if e.Message, err = messageOf(stream.Context()); err == nil {
		err = handle(srv, stream)
	}
	e.Err = err
	return err
}

// peerStream is a stream to somebody with a certificate. It ends when a person's certificate expires, and sends nothing more
// to or through a node that was removed.
type peerStream struct {
	grpc.ServerStream
	ctx    context.Context
	i      *Interceptor
	caller Caller
	class  Class
	at     uint64 // revision at which the caller was accepted for a message
}

// Context implements grpc.ServerStream.
func (s *peerStream) Context() context.Context { return s.ctx }

// SendMsg implements grpc.ServerStream.
func (s *peerStream) SendMsg(reply any) (err error) {
	if _, at := s.i.Position(); at != s.at { // a watch sends many messages for one revision
		if err := s.i.accept(s.caller, s.class); err != nil {
			return err
		}
		s.at = at
	}
	if s.caller.Role == ca.Viewer {
		if reply, err = s.i.ForViewer(reply); err != nil {
			return err
		}
	}
	return s.ServerStream.SendMsg(reply)
}

// admit returns the class of a method, and who calls it. It fails if the caller may not call the method, or expects
// another cluster.
func (i *Interceptor) admit(ctx context.Context, method string) (Class, Caller, error) {
	m := i.Methods[method]
	if m.Class == Denied {
		return m.Class, Caller{}, errkind.New(errkind.NotAllowed, "%s may not be called", method)
	}
	caller, err := i.callerOf(ctx, m.Class)
	if err == nil {
		err = authorize(caller, method, m.Callers)
	}
	if err != nil {
		i.audit(Event{Caller: caller, Method: method, Err: err})
		return m.Class, caller, err
	}
	if expected := wire.Incoming(ctx, wire.Cluster); expected != "" && expected != i.Cluster {
		return m.Class, caller, errkind.New(errkind.Refused, "this manager belongs to cluster %s, and the caller expects cluster %s", i.Cluster, expected).
			WithHint("use only the addresses of managers of one cluster")
	}
	return m.Class, caller, nil
}

// callerOf returns who makes a call. If another manager forwards the call, that is who called the other manager. It
// fails if the certificate of either is not accepted here.
func (i *Interceptor) callerOf(ctx context.Context, class Class) (Caller, error) {
	c, err := peerOf(ctx)
	if err == nil && c.Role == ca.Manager && wire.Incoming(ctx, wire.Forwarded) != "" {
		if err = i.valid(c.Identity); err != nil {
			return c, err // the audit log names who has called, not whom it claims to call for
		}
		via := c.Identity
		c, err = forwardedCaller(ctx)
		c.via = via
	}
	if err == nil {
		err = i.accept(c, class)
	}
	return c, err
}

// accept fails if the certificate of a caller is not accepted, or that of the manager which forwards its call.
func (i *Interceptor) accept(c Caller, class Class) error {
	if err := i.valid(c.via); err != nil {
		return err
	}
	if c.Cluster == i.Cluster && (class == Internal || class == Serving) { // raft's transport and the dispatcher refuse removed nodes
		return nil
	}
	return i.valid(c.Identity)
}

// valid fails for a certificate of another cluster, and for one that is blocked.
func (i *Interceptor) valid(c ca.Identity) error {
	switch c.Cluster {
	case "": // no certificate
		return nil
	case i.Cluster:
		return i.Blocked(c)
	}
	return errkind.New(errkind.NotAllowed, "the certificate of %s is for cluster %s, and this is cluster %s", c.Name, c.Cluster, i.Cluster)
}

// authorize fails unless a caller may call a method.
func authorize(c Caller, method string, allowed Callers) error {
	switch {
	case !c.expires.IsZero() && !time.Now().Before(c.expires):
		return errkind.New(errkind.NotAllowed, "the certificate of %s has expired", c.Name).
			WithHint("make a new one on a manager: ctl cluster client-cert %s", c.Name)
	case allowed&setOf(c.Role) != 0:
		return nil
	case c.Role == "":
		return errkind.New(errkind.NotAllowed, "%s may not be called without a certificate", method).
			WithHint("make one on a manager: ctl cluster client-cert NAME")
	}
	return errkind.New(errkind.NotAllowed, "%s may not be called by %s, whose role is %s", method, c.Name, c.Role)
}

// withRequest adds the request's ID, digest, caller and message to the context. The store keeps them with the
// transaction, and sets the event's revision.
func withRequest(ctx context.Context, e *Event, request any) (context.Context, error) {
	var err error
	if e.Message, err = messageOf(ctx); err != nil {
		return nil, err
	}
	r := state.Request{
		ID: wire.Incoming(ctx, wire.RequestID), Caller: e.Caller.String(), Message: e.Message, Origin: holdfast.Origin_ORIGIN_GRPC,
		Done: func(revision uint64) { e.Revision = revision },
	}
	if e.Caller.docker {
		r.Origin = holdfast.Origin_ORIGIN_DOCKER
	}
	if r.ID != "" {
		if _, err := wire.ParseRequestID(r.ID); err != nil {
			return nil, err
		}
		e.Request = r.ID
		m, ok := request.(interface{ Marshal() ([]byte, error) })
		if !ok {
			return nil, fmt.Errorf("request of type %T cannot be encoded, so a retry of it cannot be recognized", request)
		}
		data, err := m.Marshal()
		if err != nil {
			return nil, fmt.Errorf("encode request: %w", err)
		}
		h := sha256.New()
		h.Write([]byte(e.Method))
		h.Write([]byte{0})
		h.Write(data)
		r.Digest = h.Sum(nil)
	}
	return state.WithRequest(ctx, r), nil
}

// messageOf returns the reason that the caller gives.
func messageOf(ctx context.Context) (string, error) {
	text := wire.UnescapeText(wire.Incoming(ctx, wire.Message))
	switch {
	case len(text) > maxMessageText:
		return text, errkind.Field(wire.Message, "is longer than %d bytes", maxMessageText)
	case !utf8.ValidString(text):
		return text, errkind.Field(wire.Message, "is not UTF-8")
	}
	return text, nil
}
