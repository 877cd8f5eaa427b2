package rawio_test

import (
	"bytes"
	"crypto/rand"
	"errors"
	"io"
	"net"
	"syscall"
	"testing"

	"golang.org/x/net/nettest"

	"holdfast/internal/manager/member/rawio"
)

func pair() (a, b net.Conn, err error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, nil, err
	}
	if a, err = net.Dial("tcp", l.Addr().String()); err == nil {
		b, err = l.Accept()
	}
	return a, b, errors.Join(err, l.Close())
}

func TestBehavesLikeAConn(t *testing.T) {
	nettest.TestConn(t, func() (net.Conn, net.Conn, func(), error) {
		a, b, err := pair()
		return rawio.Wrap(a), rawio.Wrap(b), func() { _, _ = a.Close(), b.Close() }, err
	})
}

func TestWriteLargerThanTheBuffers(t *testing.T) {
	a, b, err := pair()
	if err != nil {
		t.Fatal(err)
	}
	sent := make([]byte, 16<<20)
	rand.Read(sent)
	written := make(chan error, 1)
	go func() {
		_, err := rawio.Wrap(a).Write(sent)
		written <- errors.Join(err, a.Close())
	}()
	var got bytes.Buffer
	_, err = got.ReadFrom(rawio.Wrap(b))
	if err = errors.Join(err, <-written, b.Close()); err != nil || !bytes.Equal(got.Bytes(), sent) {
		t.Errorf("received %d of %d bytes: %v", got.Len(), len(sent), err)
	}
}

// A reset must not look like the end of the data.
func TestReset(t *testing.T) {
	a, b, err := pair()
	if err == nil {
		tcp, _ := a.(*net.TCPConn)
		err = errors.Join(tcp.SetLinger(0), a.Close())
	}
	if err != nil {
		t.Fatal(err)
	}
	if _, err := io.ReadFull(rawio.Wrap(b), make([]byte, 1)); !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("read: %v", err)
	}
	if _, err := rawio.Wrap(b).Write([]byte{1}); !errors.Is(err, syscall.EPIPE) {
		t.Errorf("write: %v", err)
	}
	if err := b.Close(); err != nil {
		t.Error(err)
	}
}
