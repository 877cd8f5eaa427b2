package receive

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"

	"holdfast/errkind"
	"holdfast/internal/manager/server/socket"
	"holdfast/internal/wire/codec"
)

// transport is the part of gRPC's transport stream that a call reads from. gRPC has no hook between the length of a
// message and its content, where memory must be bounded. If a version of gRPC lacks these methods, its own
// reader is used: see docs/adr/0014-grpc-stream.md.
type transport interface {
	ReadMessageHeader(header []byte) error
	Read(n int) (mem.BufferSlice, error)
	WriteStatus(s *status.Status) error
}

// call receives the messages of one call.
type call struct {
	*Receiver
	ctx     context.Context //nolint:containedctx // the call's own
	stream  transport       // nil if gRPC has none
	own     func(any) error // gRPC's own reader
	from    *peer.Peer      // nil if gRPC has none
	message int             // longest message that the peer may send
	single  bool            // the client sends one message only
	header  [5]byte
	release func()     // releases the memory of the last message
	lent    mem.Buffer // what the last message refers to, or nil
}

func (r *Receiver) newCall(ctx context.Context, single bool, own func(any) error) *call {
	c := &call{Receiver: r, ctx: ctx, own: own, message: r.limits.Message, single: single, release: func() {}}
	c.stream, _ = grpc.ServerTransportStreamFromContext(ctx).(transport)
	if p, ok := peer.FromContext(ctx); ok {
		c.from = p
		if _, ok := p.AuthInfo.(*stranger); ok {
			c.message = strangerMessage
		}
	}
	return c
}

// peer returns the name under which the call's memory is counted.
func (c *call) peer() string {
	if c.from == nil {
		return ""
	}
	if local, ok := c.from.AuthInfo.(socket.Peer); ok { // all connections of one user share its limits
		return local.User
	}
	return c.from.Addr.String()
}

// receive reads the next message into m. It returns io.EOF after the last one. All other errors are gRPC statuses.
func (c *call) receive(m any) error {
	c.release()
	c.release = func() {}
	if c.lent != nil { // the end of the call must not do this, because the handler may still be reading
		c.lent.Free()
		c.lent = nil
	}

	if c.stream == nil {
		return c.receiveWhole(m)
	}
	err := c.stream.ReadMessageHeader(c.header[:])
	if err == io.EOF && !c.single { //nolint:errorlint // gRPC returns it bare
		return io.EOF
	}
	if err == nil {
		err = c.next(m)
	}
	if err == nil {
		return nil
	}
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		err = errkind.New(errkind.Invalid, "the request ended before it was complete")
	}
	return errkind.Status(err).Err()
}

// receiveWhole lets gRPC read a message, up to the server's own limit, and checks it before it is decoded.
func (c *call) receiveWhole(m any) error {
	var raw codec.Raw
	if err := c.own(&raw); err != nil {
		return err
	}
	if len(raw) > c.message {
		return errkind.Status(c.tooLarge(fmt.Sprintf("request of %d bytes", len(raw)), c.message)).Err()
	}
	return errkind.Status(c.decode(mem.BufferSlice{mem.SliceBuffer(raw)}, m)).Err()
}

// next reads the message that follows the header into m.
func (c *call) next(m any) error {
	if c.header[0] != 0 {
		return status.Error(codes.Unimplemented, "compressed requests are not supported")
	}
	n := int64(binary.BigEndian.Uint32(c.header[1:]))
	if n > int64(c.message) {
		return c.tooLarge(fmt.Sprintf("request of %d bytes", n), c.message)
	}
	data, free, err := c.read(int(n))
	if err != nil {
		return err
	}
	defer free()
	return c.decode(data, m)
}

// read returns the n bytes of a message. They stay valid until free is called.
func (c *call) read(n int) (data mem.BufferSlice, free func(), err error) {
	if n <= Window {
		data, err = c.content(n)
		return data, data.Free, err
	}
	release, err := c.wait(c.receiving, n)
	if err != nil {
		return nil, nil, err
	}
	timer := time.AfterFunc(c.limits.Time, c.timeOut)
	data, err = c.content(n)
	if !timer.Stop() && err == nil {
		err = c.errTimeout() // the client has already got this error, so the request must not be handled
	}
	if err != nil {
		data.Free()
		release()
		return nil, nil, err
	}
	return data, func() {
		data.Free()
		release()
	}, nil
}

// content reads n bytes. If the call has only one message, it also waits for the end of the request, so that a client
// that does not finish holds no decoded request, which takes more memory.
func (c *call) content(n int) (mem.BufferSlice, error) {
	data, err := c.stream.Read(n)
	if err != nil || !c.single {
		return data, err
	}
	err = c.stream.ReadMessageHeader(c.header[:])
	if err == io.EOF { //nolint:errorlint // gRPC returns it bare
		return data, nil
	}
	data.Free()
	if err == nil {
		err = errkind.New(errkind.Invalid, "the method accepts only one request message, but more were sent")
	}
	return nil, err
}

// timeOut ends the call, and with it a read that is waiting for the rest of a message.
func (c *call) timeOut() {
	_ = c.stream.WriteStatus(errkind.Status(c.errTimeout())) // fails only if the connection is gone
}

func (c *call) errTimeout() error {
	return errkind.New(errkind.DeadlineReached, "the request was not received within %v", c.limits.Time).
		WithHint("nothing was done: try again, or send less at once")
}

func (c *call) decode(data mem.BufferSlice, m any) error {
	buf := data.MaterializeToBuffer(c.pool)
	defer buf.Free()
	size, err := c.sizes.Of(buf.ReadOnlyData(), m, c.limits.Decoded)
	if errors.Is(err, codec.ErrTooLarge) {
		return c.tooLarge(fmt.Sprintf("request of %d bytes has too many elements: its decoded size", data.Len()), c.limits.Decoded)
	}
	if text, ok := errors.AsType[*codec.TextError](err); ok {
		return errkind.Field(text.Field, "is not valid UTF-8")
	}
	if err == nil {
		if err = c.reserve(size); err != nil {
			return err
		}
		err = c.unmarshal(buf, m)
	}
	if err != nil {
		return errkind.New(errkind.Invalid, "the request cannot be decoded: %v", err)
	}
	return nil
}

// unmarshal lends buf to the message if that saves copying a container's input.
func (c *call) unmarshal(buf mem.Buffer, m any) error {
	if !codec.BorrowInput(buf.ReadOnlyData(), m) {
		return c.codec.Unmarshal(mem.BufferSlice{buf}, m)
	}
	buf.Ref()
	c.lent = buf
	return nil
}

// reserve takes memory for a decoded message. It is released when the next message is received, or the call ends.
func (c *call) reserve(size int) error {
	if size <= SmallDecoded {
		return nil
	}
	free, err := c.wait(c.decoded, size)
	if err != nil {
		return err
	}
	stop := context.AfterFunc(c.ctx, free)
	c.release = func() {
		if stop() {
			free()
		}
	}
	return nil
}

// wait takes n bytes from a budget. It gives up after the time limit.
func (c *call) wait(b *budget, n int) (free func(), err error) {
	ctx, cancel := context.WithTimeout(c.ctx, c.limits.Time)
	defer cancel()
	free, err = b.acquire(ctx, c.peer(), n)
	if err != nil && c.ctx.Err() == nil {
		if c.limits.NoMemory != nil {
			c.limits.NoMemory()
		}
		return nil, errkind.New(errkind.Limit, "too many large requests at once: no memory became free within %v", c.limits.Time).
			WithHint("nothing was done: try again later, or send fewer at once")
	}
	return free, err
}

func (c *call) tooLarge(what string, limit int) error {
	if c.limits.TooLarge != nil {
		c.limits.TooLarge()
	}
	most := fmt.Sprintf("%d KiB", limit>>10)
	if limit%(1<<20) == 0 {
		most = fmt.Sprintf("%d MiB", limit>>20)
	}
	return &errkind.Error{
		Kind: errkind.Limit, Max: most, Msg: fmt.Sprintf("%s is over the limit of %s", what, most), Hint: "split it into several requests",
	}
}
