package plugins

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"time"

	"holdfast/api/holdfast"
	"holdfast/errkind"
)

// Server implements holdfast.PluginsServer. It connects other managers to the plugins on this machine.
type Server struct {
	holdfast.UnimplementedPluginsServer
	Dialer *Dialer
}

// Dial implements holdfast.PluginsServer.
func (s *Server) Dial(stream holdfast.Plugins_DialServer) error {
	r, err := stream.Recv()
	if err != nil {
		return err
	}
	c := Capability(r.Capability)
	if c != SecretProvider && c != CSIController {
		return errkind.Field("capability", "managers do not call plugins of the type %q", r.Capability)
	}
	conn, err := s.Dialer.dialHere(stream.Context(), r.Name, c)
	if errors.Is(err, errMissing) {
		return errkind.New(errkind.NotFound, "%v", err)
	} else if err != nil {
		return errkind.New(errkind.Refused, "%v", err)
	}
	defer conn.Close()
	if err := stream.Send(&holdfast.PluginResponse{}); err != nil {
		return err
	}
	// Nothing can wait for this goroutine: Recv returns only once this handler has.
	go receiveInto(conn, stream.Recv)
	sendFrom(conn, func(data []byte) error { return stream.Send(&holdfast.PluginResponse{Data: data}) })
	return nil
}

// receiveInto writes the data of messages to a connection until one of the two ends, and then closes the connection.
func receiveInto[M interface{ GetData() []byte }](conn net.Conn, receive func() (M, error)) {
	defer conn.Close()
	for {
		m, err := receive()
		if err == nil {
			_, err = conn.Write(m.GetData())
		}
		if err != nil {
			return
		}
	}
}

// sendFrom sends what it reads from a connection until one of the two ends.
func sendFrom(conn io.Reader, send func([]byte) error) {
	const size = 32 << 10
	for {
		data := make([]byte, size) // gRPC may keep a message after it was sent
		n, err := conn.Read(data)
		if n > 0 && send(data[:n]) != nil || err != nil {
			return
		}
	}
}

// dialElsewhere asks all other managers at once, so that one which is down delays nothing. It returns the first connection.
func (d *Dialer) dialElsewhere(ctx context.Context, name string, c Capability) (net.Conn, error) {
	if d.Peers == nil {
		return nil, errMissing
	}
	ctx, cancel := context.WithTimeout(ctx, dialTimeout+time.Second) // the other manager's own limit comes first, with its reason
	var attempts sync.WaitGroup
	defer attempts.Wait()
	defer cancel()
	peers := d.Peers()
	first, failures := make(chan net.Conn), make(chan error, len(peers))
	for _, addr := range peers {
		attempts.Go(func() {
			conn, err := d.dialThrough(ctx, addr, &holdfast.PluginRequest{Name: name, Capability: string(c)})
			if err != nil {
				failures <- err
				return
			}
			select {
			case first <- conn:
			case <-ctx.Done():
				failures <- errors.Join(ctx.Err(), conn.Close())
			}
		})
	}
	why := errMissing
	for range peers {
		select {
		case conn := <-first:
			return conn, nil
		case err := <-failures:
			err = errkind.FromStatus(err)
			if errkind.Is(err, errkind.Refused) { // that manager has found the plugin
				why = fmt.Errorf("on another manager's machine: %w", err)
			}
		}
	}
	return nil, why
}

// dialThrough connects to a plugin through another manager. The connection outlasts ctx.
func (d *Dialer) dialThrough(ctx context.Context, addr string, r *holdfast.PluginRequest) (net.Conn, error) {
	manager, err := d.Connect(addr)
	if err != nil {
		return nil, err
	}
	lasting, end := context.WithCancel(context.WithoutCancel(ctx))
	keep := context.AfterFunc(ctx, end)
	stream, err := holdfast.NewPluginsClient(manager).Dial(lasting)
	if err == nil {
		err = stream.Send(r)
		if err == nil || errors.Is(err, io.EOF) { // the reason for an EOF comes with the response
			_, err = stream.Recv()
		}
	}
	if !keep() || err != nil {
		end()
		return nil, cmp.Or(err, ctx.Err())
	}
	conn, inner := net.Pipe()
	t := &tunnel{Conn: conn, end: end}
	t.copying.Go(func() { receiveInto(inner, stream.Recv) })
	t.copying.Go(func() {
		defer end()
		sendFrom(inner, func(data []byte) error { return stream.Send(&holdfast.PluginRequest{Data: data}) })
	})
	return t, nil
}

// tunnel is a connection to a plugin through another manager.
type tunnel struct {
	net.Conn
	end     context.CancelFunc // of the stream
	copying sync.WaitGroup
}

// Close ends the stream, and waits until nothing is copied any more.
func (t *tunnel) Close() error {
	err := t.Conn.Close()
	t.end()
	t.copying.Wait()
	return err
}
