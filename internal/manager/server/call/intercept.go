package call

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"log/slog"
	"runtime/debug"
	"strconv"
	"sync"
	"time"
	"unicode/utf8"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/ca"
	"holdfast/internal/model/hidden"
	"holdfast/internal/wire"
	"holdfast/manager/state"
)

const (
	maxMessageText = 1 << 10   // of the holdfast-message header
	maxKeptBuffer  = 256 << 10 // or one large request would keep its memory for as long as writes go on
)

// Forwarder passes a call on to the leader. caller holds the headers that say who made the call.
type Forwarder interface {
	Forward(ctx context.Context, caller metadata.MD, method string, request any) (any, error)
}

// Interceptor handles every call before its service does. It checks who may call the method, forwards calls to the
// leader, turns errors into statuses, and sets the trailers.
type Interceptor struct {
	Methods map[string]Method       // by full name; methods that are not listed are denied
	Cluster string                  // ID of this cluster, sent as the Cluster trailer
	NodeID  string                  // of this manager, sent as the Node trailer
	Blocked func(ca.Identity) error // returns why a certificate is refused although it is valid, or nil
	// EngineRole returns ManagerEngine or ca.Worker for a node that is or was a manager engine, and else "". It may be nil.
	EngineRole func(nodeID string) ca.Role
	// Removed reports whether a node was removed from the cluster. It may be nil.
	Removed func(nodeID string) bool
	// Outdated returns why a certificate is refused that was accepted when its connection was made, or nil. It may be nil itself.
	Outdated func(ca.Identity, ca.Proof) error
	Leads    func() bool // reports whether this manager is the leader
	// HasLeader reports whether some manager leads. It may be nil.
	HasLeader func() bool
	// WithLeader returns a child of ctx that ends soon after the present leader is lost. It may be nil.
	WithLeader func(context.Context) (context.Context, context.CancelFunc)
	Forward    Forwarder
	Position   func() (incarnation, revision uint64) // of the state that Blocked looks at, and for the Revision trailer
	Format     func() uint32                         // of the cluster, for the ClusterFormat trailer; may be nil
	Calls      *Drain
	Logger     *slog.Logger
	// CheckChanges fails unless a caller with a scope may make the changes of a transaction. If it is nil, such callers cannot write.
	CheckChanges func(Caller, []state.Change) error
	// Sees reports whether a caller with a scope may read an object. If it is nil, no error of their writes names another object.
	Sees func(Caller, state.Object) bool
	// ForViewer returns a reply without what a viewer may not see. The request is nil for a stream.
	ForViewer func(viewer Caller, request, reply any) (any, error)
	Handled   func(method string, err error, took time.Duration) // called after each call that is no stream; may be nil
	Streaming func(method string) (ended func(error))            // called when a stream begins; may be nil

	// Audit is called for each write that this manager has handled, each secret that it has revealed, and each refusal. It may be nil.
	Audit func(Event)

	connections connections
	buffers     sync.Pool // of *[]byte, for encoded requests
}

// Event is a call for the audit log.
type Event struct {
	Caller   Caller
	Method   string
	Request  string // its ID, if it has a valid one
	Message  string // the caller's reason
	Revision uint64 // of the change; 0 if there was none
	Err      error  // the outcome
	Reply    any    // of a write that has succeeded; it may have secrets
	// Container describes an operation on a container. It is nil for all other calls.
	Container slog.LogValuer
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
	trailer := metadata.MD{wire.Cluster: {i.Cluster}} // set once, since gRPC copies all trailers each time
	defer func() {
		if trailerErr := grpc.SetTrailer(ctx, trailer); trailerErr != nil {
			reply, err = nil, trailerErr
		}
	}()
	class, caller, err := i.admit(ctx, info.FullMethod)
	if err != nil {
		return nil, err
	}
	ctx = WithCaller(ctx, caller)
	// A client names the cluster in all calls after its first reply, so it gets this once.
	if i.Format != nil && wire.Incoming(ctx, wire.Cluster) == "" {
		trailer[wire.ClusterFormat] = []string{strconv.FormatUint(uint64(i.Format()), 10)}
	}
	if caller.Role == ManagerEngine || caller.via.Role == ManagerEngine {
		i.awaitLeader(ctx)
	}
	var noLeader error
	if class.forwarded(ctx) && !i.Leads() {
		reply, noLeader = i.Forward.Forward(ctx, caller.metadata(), info.FullMethod, request)
		if !class.fallsBack(noLeader) {
			return reply, noLeader
		}
	}
	reply, err = i.handleHere(ctx, class, Event{Caller: caller, Method: info.FullMethod}, request, handle)
	if noLeader != nil && errkind.Is(err, errkind.NoLeader) {
		err = noLeader // it names the managers that are missing
	}
	if err == nil && caller.IsViewer() {
		reply, err = i.ForViewer(caller, request, reply)
	}
	if class != Internal {
		trailer[wire.Revision] = []string{wire.FormatRevision(i.Position())}
		i.describeLocalRead(ctx, trailer)
	}
	return reply, err
}

// describeLocalRead adds to the metadata of a reply which manager answers a local read, and whether its state may be stale.
func (i *Interceptor) describeLocalRead(ctx context.Context, md metadata.MD) {
	if !readsLocal(ctx) {
		return
	}
	md.Set(wire.Node, i.NodeID)
	if i.HasLeader != nil && !i.HasLeader() {
		md.Set(wire.Stale, "true")
	}
}

// awaitLeader waits a moment while an election is under way. A manager engine repeats no call, and after a failed Join it reports an
// error until it is restarted.
func (i *Interceptor) awaitLeader(ctx context.Context) {
	const patience, pause = 4 * time.Second, 20 * time.Millisecond
	for end := time.Now().Add(patience); i.HasLeader != nil && !i.HasLeader() && ctx.Err() == nil && time.Now().Before(end); {
		time.Sleep(pause)
	}
}

// handleHere handles a call that is not forwarded.
func (i *Interceptor) handleHere(ctx context.Context, class Class, e Event, request any, handle grpc.UnaryHandler) (any, error) {
	// A leader that is cut off learns no outcome. Once it has stepped down, the caller had better ask the next one.
	if needsLead := class == Writing || class == WritingFirst || class == LeaderOnly; needsLead && i.WithLeader != nil {
		var cancel context.CancelFunc
		ctx, cancel = i.WithLeader(ctx)
		defer cancel()
	}
	if class == Writing || class == WritingFirst || class == Revealing {
		return i.write(ctx, e, request, handle)
	}
	reply, err := handle(ctx, request)
	i.Refused(ctx, e.Method, err)
	return reply, err
}

// Refused reports it to the audit log if a handler has refused a part of a call because of the caller's scope.
func (i *Interceptor) Refused(ctx context.Context, method string, err error) {
	if err == nil {
		return
	}
	if caller := CallerFrom(ctx); caller.Role == ca.Scoped && errkind.Is(err, errkind.NotAllowed) {
		i.audit(Event{Caller: caller, Method: method, Err: err})
	}
}

// write handles a call that changes something or reveals a secret, and reports it to the audit log.
func (i *Interceptor) write(ctx context.Context, e Event, request any, handle grpc.UnaryHandler) (reply any, err error) {
	e.Err = errkind.New(errkind.Internal, "panic")
	defer func() { i.audit(e) }()
	if ctx, err = i.withRequest(ctx, &e, request); err == nil {
		reply, err = handle(ctx, request)
	}
	e.Err = err
	if err == nil {
		e.Reply = reply
	}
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
	e.Err = authorize(e.Caller, method, i.Methods[method].Callers)
	if e.Err != nil {
		return nil, e
	}
	ctx, e.Err = i.withRequest(ctx, e, request)
	if e.Err == nil {
		reply, e.Err = handle(ctx, request)
	}
	if e.Err == nil && e.Caller.IsViewer() {
		reply, e.Err = i.ForViewer(e.Caller, request, reply)
	}
	return reply, e
}

// Report passes the event of a Part to the audit log.
func (i *Interceptor) Report(e *Event) { i.audit(*e) }

func (i *Interceptor) panicked(method string, p any) error {
	i.Logger.Error("call panicked", "method", method, "panic", p, "stack", string(debug.Stack()))
	return errkind.New(errkind.Internal, "internal error; see the manager's log for details")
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
		if !caller.expires().IsZero() {
			var finish func(error) error
			ctx, finish = i.guard(ctx, caller, info.FullMethod)
			defer func() { err = finish(err) }()
		}
		stream = &peerStream{stream, ctx, i, caller, caller.IsViewer(), info.FullMethod, 0}
	} else {
		stream = localStream{stream, WithCaller(stream.Context(), caller)}
	}
	if class != Internal {
		if err := stream.SetHeader(i.streamMetadata(stream.Context())); err != nil {
			return err
		}
		defer func() { stream.SetTrailer(i.streamMetadata(stream.Context())) }()
	}
	if class == Revealing {
		return i.reveal(srv, stream, Event{Caller: caller, Method: info.FullMethod}, handle)
	}
	err = handle(srv, stream)
	i.Refused(stream.Context(), info.FullMethod, err)
	return err
}

// streamMetadata returns what the header and the trailer of a stream say about this manager's state.
func (i *Interceptor) streamMetadata(ctx context.Context) metadata.MD {
	md := metadata.Pairs(wire.Revision, wire.FormatRevision(i.Position()))
	i.describeLocalRead(ctx, md)
	return md
}

// reveal handles a stream that reveals secrets, and reports it to the audit log.
func (i *Interceptor) reveal(srv any, stream grpc.ServerStream, e Event, handle grpc.StreamHandler) (err error) {
	e.Err = errkind.New(errkind.Internal, "panic")
	defer func() { i.audit(e) }()
	if e.Message, err = MessageOf(stream.Context()); err == nil {
		err = handle(srv, stream)
	}
	e.Err = err
	return err
}

// localStream is a stream to somebody without a certificate, such as a user of the control socket.
type localStream struct {
	grpc.ServerStream
	ctx context.Context
}

// Context implements grpc.ServerStream.
func (s localStream) Context() context.Context { return s.ctx }

// peerStream is a stream to somebody with a certificate. It sends nothing more to or through
// somebody whose certificate is no longer accepted.
type peerStream struct {
	grpc.ServerStream
	ctx      context.Context
	i        *Interceptor
	caller   Caller
	isViewer bool
	method   string
	at       uint64 // revision at which the caller was accepted for a message
}

// Context implements grpc.ServerStream.
func (s *peerStream) Context() context.Context { return s.ctx }

// SendMsg implements grpc.ServerStream.
func (s *peerStream) SendMsg(reply any) (err error) {
	if _, at := s.i.Position(); at != s.at { // a watch sends many messages for one revision
		if err := s.i.recheck(s.caller, s.method); err != nil {
			return err
		}
		s.at = at
	}
	if s.isViewer {
		if reply, err = s.i.ForViewer(s.caller, nil, reply); err != nil {
			return err
		}
	}
	return s.ServerStream.SendMsg(reply)
}

// withRequest adds the request's ID, digest, caller and message to the context. The store keeps them with the
// transaction, and sets the event's revision.
func (i *Interceptor) withRequest(ctx context.Context, e *Event, request any) (context.Context, error) {
	var err error
	if e.Message, err = MessageOf(ctx); err != nil {
		return nil, err
	}
	r := state.Request{
		ID: wire.Incoming(ctx, wire.RequestID), Caller: e.Caller.String(), Message: e.Message, Origin: holdfast.Origin_ORIGIN_GRPC,
		IsRetry: wire.Incoming(ctx, wire.Retry) == "true",
		Done:    func(revision uint64) { e.Revision = revision },
	}
	if err := i.readFormat(ctx, e.Method, &r); err != nil {
		return nil, err
	}
	if e.Caller.docker {
		r.Origin = holdfast.Origin_ORIGIN_DOCKER
	}
	if caller := e.Caller; caller.Role == ca.Scoped {
		if i.CheckChanges == nil {
			return nil, errkind.New(errkind.NotAllowed, "this server accepts no writes with a scoped certificate")
		}
		r.Check = func(changes []state.Change) error { return i.CheckChanges(caller, changes) }
		r.Sees = func(o state.Object) bool { return i.Sees != nil && i.Sees(caller, o) }
	}
	if r.ID != "" {
		if _, err := wire.ParseRequestID(r.ID); err != nil {
			return nil, err
		}
		e.Request = r.ID
	}

	if r.Digest, err = i.inspect(e, request, r.Check == nil); err != nil {
		return nil, err
	}
	return state.WithRequest(ctx, r), nil
}

// inspect does what needs the encoded request. It returns the digest, or nil for a request without an ID.
func (i *Interceptor) inspect(e *Event, request any, hasNoScope bool) (digest []byte, err error) {
	m, ok := request.(interface {
		Size() int
		MarshalToSizedBuffer(buffer []byte) (int, error)
	})
	if !ok {
		return nil, fmt.Errorf("request of type %T cannot be encoded, so a retry of it cannot be recognized", request)
	}

	buffer, _ := i.buffers.Get().(*[]byte)
	size := m.Size()
	if buffer == nil || len(*buffer) < size {
		buffer = new(make([]byte, size))
	}
	if size <= maxKeptBuffer {
		defer i.buffers.Put(buffer)
	}
	data := (*buffer)[:size]
	if _, err := m.MarshalToSizedBuffer(data); err != nil {
		return nil, fmt.Errorf("encode request: %w", err)
	}

	// An admin may write back what a viewer has read. A scope can change none of these values, and its own refusal says more. Searching
	// the bytes first spares all other writes the slower check.
	if hasNoScope && bytes.Contains(data, []byte(hidden.Mark)) {
		if err := hidden.Check(request); err != nil {
			return nil, err
		}
	}
	if e.Request == "" {
		return nil, nil
	}
	return digestOf(e, data), nil
}

// digestOf returns the digest by which the store recognizes the retry of an encoded request.
func digestOf(e *Event, request []byte) []byte {
	h := sha256.New()
	if e.Caller.Role == ca.Scoped { // so that it cannot get the outcome of somebody else's request
		h.Write([]byte(e.Caller.Proof.Scope + " " + e.Caller.Name + "\x00"))
	}
	h.Write([]byte(e.Method))
	h.Write([]byte{0})
	h.Write(request)
	return h.Sum(nil)
}

// MessageOf returns the reason that the caller gives.
func MessageOf(ctx context.Context) (string, error) {
	text := wire.UnescapeText(wire.Incoming(ctx, wire.Message))
	switch {
	case len(text) > maxMessageText:
		return text, errkind.Field(wire.Message, "is longer than %d bytes", maxMessageText)
	case !utf8.ValidString(text):
		return text, errkind.Field(wire.Message, "is not UTF-8")
	}
	return text, nil
}
