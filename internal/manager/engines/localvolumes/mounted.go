package localvolumes

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/engines/relay"
	"holdfast/internal/manager/engines/relay/volumecall"
)

// copyBuffer is the most that a copy between two connections holds.
const copyBuffer = 256 << 10

// mounted is a relay that has volumes of a node. Its methods take the position of a volume.
type mounted struct {
	host    *host
	relay   *relay.Relay
	volumes []holdfast.NodeVolume
	unmount context.CancelFunc
}

// mount starts a relay with some volumes, which stays until the context until ends.
func (o *operation) mount(ctx, until context.Context, h *host, mounts []*api.Mount) (*mounted, error) {
	m := &mounted{host: h}
	for _, mount := range mounts {
		m.volumes = append(m.volumes, holdfast.NodeVolume{NodeID: h.node.ID, Name: mount.Source})
	}

	until, m.unmount = context.WithCancel(until)
	defer context.AfterFunc(ctx, m.unmount)() // only while it starts
	var err error
	m.relay, err = o.Relays.Mount(until, h.engine, mounts)
	return m, h.blame(err)
}

// exchange is a request that has been sent.
type exchange struct {
	*mounted
	request volumecall.Request
	conn    net.Conn
	in      *bufio.Reader
	close   context.CancelFunc
}

func (m *mounted) send(ctx context.Context, request volumecall.Request) (*exchange, error) {
	conn, err := m.relay.Dial(ctx)
	if err != nil {
		return nil, m.host.blame(err)
	}

	// A connection to a node that has fallen silent would block forever. The relay ends with the engine's session.
	ctx, cancel := context.WithCancel(ctx)
	stop := context.AfterFunc(m.relay.Context(), cancel)
	context.AfterFunc(ctx, func() {
		stop()
		conn.Close() //nolint:errcheck,gosec // only the result counts
	})

	e := &exchange{mounted: m, request: request, conn: conn, in: volumecall.NewReader(conn), close: cancel}
	if err := volumecall.Write(conn, request); err != nil {
		cancel()
		return nil, m.errLost()
	}
	return e, nil
}

func (m *mounted) errLost() error {
	return m.host.blame(errkind.New(errkind.Refused, "the connection to its relay was lost").WithHint("check the node, and try again"))
}

func (e *exchange) result() (volumecall.Result, error) {
	r, err := volumecall.Read[volumecall.Result](e.in)
	switch name := e.volumes[e.request.Volume].Name; {
	case err != nil:
		return r, e.errLost()
	case r.IsBadArchive:
		return r, errkind.New(errkind.Invalid, "%s", r.Error).On("volume", name)
	case r.Error != "":
		return r, errkind.New(errkind.Refused, "cannot %s it on node %s: %s", e.request.Action, e.host.name, r.Error).On("volume", name)
	}
	return r, nil
}

// do carries out an action that has no archive.
func (m *mounted) do(ctx context.Context, action string, volume int) (volumecall.Result, error) {
	e, err := m.send(ctx, volumecall.Request{Action: action, Volume: volume})
	if err != nil {
		return volumecall.Result{}, err
	}
	defer e.close()
	return e.result()
}

// packing is the archive of a volume. It ends with io.EOF only if the relay has packed all of it.
type packing struct {
	*exchange
	frames volumecall.FrameReader
	packed volumecall.Result // set at the end
	end    error
}

// pack returns the archive of a volume. The caller must close it.
func (m *mounted) pack(ctx context.Context, volume int, live bool) (*packing, error) {
	e, err := m.send(ctx, volumecall.Request{Action: volumecall.Pack, Volume: volume, Live: live})
	if err != nil {
		return nil, err
	}
	return &packing{exchange: e, frames: volumecall.FrameReader{From: e.in}}, nil
}

// Read implements io.Reader.
func (p *packing) Read(buffer []byte) (n int, err error) {
	if p.end != nil {
		return 0, p.end
	}

	n, err = p.frames.Read(buffer)
	switch {
	case errors.Is(err, io.EOF):
		p.packed, p.end = p.result()
		if p.end == nil {
			p.end = io.EOF
		}
	case err != nil:
		p.end = p.errLost()
	}
	return n, p.end
}

// unpack fills a volume from an archive. It may return while a read of the archive is blocked, so the caller must close that.
func (m *mounted) unpack(ctx context.Context, volume int, archive io.Reader) (volumecall.Result, error) {
	e, err := m.send(ctx, volumecall.Request{Action: volumecall.Unpack, Volume: volume})
	if err != nil {
		return volumecall.Result{}, err
	}
	defer e.close()

	fed := make(chan error, 1)
	go func() {
		err := e.feed(archive)
		fed <- err
		if err != nil {
			e.close()
		}
	}()

	// The relay refuses a bad archive at once, but accepts one only after its end.
	r, err := e.result()
	if err == nil {
		return r, <-fed
	}
	select {
	case readErr := <-fed:
		if readErr != nil {
			return r, readErr
		}
	default:
	}
	return r, err
}

// feed sends an archive, and its end. It returns only the errors of the archive, since the result shows all others.
func (e *exchange) feed(archive io.Reader) error {
	for buffer := make([]byte, copyBuffer); ; {
		n, err := archive.Read(buffer)
		if _, lost := e.conn.Write(buffer[:n]); lost != nil {
			return nil //nolint:nilerr // see above
		}
		if err == io.EOF { // a wrapped EOF is a failure
			break
		}
		if err != nil {
			return err
		}
	}

	if conn, ok := e.conn.(interface{ CloseWrite() error }); ok {
		conn.CloseWrite() //nolint:errcheck,gosec // see above
	}
	return nil
}
