package client

import (
	"context"
	"slices"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/wire"
)

const (
	// maxTogetherBytes limits the writes that are sent together. A large write is sent alone: it would save little, be copied twice more,
	// and wait for the others.
	maxTogetherBytes = 1 << 20
	largeWrite       = 16 << 10
)

// writes sends the concurrent writes of one sender to an endpoint together.
type writes struct {
	gatherer[write]
	client *Client
	conn   *grpc.ClientConn
	// headers name the sender. They are nil if that is the client itself.
	headers metadata.MD
}

// write is a write that is sent with others.
type write struct {
	*holdfast.Write
	result holdfast.WriteResult
}

func newWrites(c *Client, conn *grpc.ClientConn, headers metadata.MD) *writes {
	w := &writes{client: c, conn: conn, headers: headers}
	w.carrier = w
	return w
}

// do makes the first attempt of a call, together with other writes if there are many. alone makes it in a call of its own.
func (ws *writes) do(ctx context.Context, l *call, method string, reply unmarshaler, alone func() error) error {
	if ws.first() {
		defer ws.land(1)
		return alone()
	}
	request := l.gathered(ctx, method, l.request, ws.headers)
	if request == nil {
		return alone()
	}

	w, err := ws.share(ctx, write{Write: request})
	switch {
	case err != nil && refusesTogether(err):
		return alone()
	case err != nil:
		return err
	case w.result.Alone:
		return alone()
	case w.result.Reason != "":
		return errkind.FromInfo(w.result.Reason, w.result.Error, w.result.Details)
	}
	return reply.Unmarshal(w.result.Reply)
}

// refusesTogether reports whether an error says that a call with several writes was not accepted. Then none of them was run,
// and each may succeed alone.
func refusesTogether(err error) bool {
	kind := errkind.Of(errkind.FromStatus(err))
	return kind == errkind.Limit || kind == errkind.Invalid || kind == errkind.NotAllowed
}

type unmarshaler interface{ Unmarshal(data []byte) error }

// gathered returns the call as a write that is sent with others, or nil if it is too large or has other headers. shared are those
// that the call of all writes has.
func (l *call) gathered(ctx context.Context, method string, args any, shared metadata.MD) *holdfast.Write {
	request, ok := args.(interface {
		Size() int
		Marshal() ([]byte, error)
	})
	if !ok || request.Size() > largeWrite {
		return nil
	}
	w := &holdfast.Write{Method: method, RequestID: l.requestID, Format: wire.KnownFormat}
	headers, _ := metadata.FromOutgoingContext(ctx)
	for key, values := range headers {
		if common, ok := shared[key]; ok && slices.Equal(values, common) {
			continue
		}
		if key != wire.Message || len(values) != 1 {
			return nil
		}
		w.Message = values[0]
	}
	data, err := request.Marshal()
	if err != nil {
		return nil // the call on its own returns the error
	}
	w.Request = data
	return w
}

// fit implements carrier.
func (*writes) fit(waiting []*passenger[write]) (n int) {
	for bytes := 0; n < len(waiting) && n < wire.MaxTogether && bytes < maxTogetherBytes; n++ {
		bytes += len(waiting[n].request.Request)
	}
	return n
}

// send implements carrier.
func (ws *writes) send(ctx context.Context, all []*passenger[write]) error {
	if ws.headers != nil {
		ctx = metadata.NewOutgoingContext(ctx, ws.headers)
	}
	request := &holdfast.SendRequest{Writes: make([]holdfast.Write, len(all))}
	for i, p := range all {
		request.Writes[i] = *p.request.Write
	}

	reply := &holdfast.SendResponse{}
	if err := ws.client.invoke(ws.client.expecting(ctx), ws.conn, holdfast.Writes_Send_FullMethodName, request, reply); err != nil {
		return err
	}
	if len(reply.Results) != len(all) {
		return errkind.New(errkind.UnknownOutcome, "the manager answered %d of %d writes", len(reply.Results), len(all))
	}
	for i, p := range all {
		p.request.result = reply.Results[i]
	}
	return nil
}
