package tlsbatch

import (
	"bytes"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"os"
	"testing"
	"testing/synctest"
	"time"
)

// counted counts the calls that would be system calls. It delivers at most limit bytes at once, if that is set.
type counted struct {
	net.Conn
	reads, writes, limit int
}

func (c *counted) Read(into []byte) (int, error) {
	c.reads++
	if c.limit > 0 {
		into = into[:min(len(into), c.limit)]
	}
	return c.Conn.Read(into)
}

func (c *counted) Write(data []byte) (int, error) {
	c.writes++
	return c.Conn.Write(data)
}

type end struct {
	*tls.Conn
	below *counted
}

func (e end) Read(into []byte) (int, error)  { return Read(e.Conn, into) }
func (e end) Write(data []byte) (int, error) { return Write(e.Conn, data) }

func connect(t *testing.T) (client, server end) {
	public, private, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	certificate, err := x509.CreateCertificate(rand.Reader, &x509.Certificate{}, &x509.Certificate{}, public, private)
	if err != nil {
		t.Fatal(err)
	}
	config := &tls.Config{
		Certificates:       []tls.Certificate{{Certificate: [][]byte{certificate}, PrivateKey: private}},
		InsecureSkipVerify: true, SessionTicketsDisabled: true, DynamicRecordSizingDisabled: true,
	}

	a, b := net.Pipe()
	t.Cleanup(func() { a.Close() }) //nolint:errcheck // a pipe does not fail
	client.below, server.below = &counted{Conn: a}, &counted{Conn: b}
	client.Conn, server.Conn = tls.Client(Wrap(client.below), config), tls.Server(Wrap(server.below), config)

	done := make(chan error)
	go func() { done <- server.Handshake() }()
	if err := errors.Join(client.Handshake(), <-done); err != nil {
		t.Fatal(err)
	}
	return client, server
}

// transfer sends random data. It would deadlock if either end kept some of it back.
func transfer(t *testing.T, from, to end, size int) {
	t.Helper()
	sent, received := make([]byte, size), make([]byte, size+1)
	rand.Read(sent)
	done := make(chan error)
	go func() {
		_, err := from.Write(sent)
		done <- err
	}()

	n, err := io.ReadAtLeast(to, received, size)
	if err := errors.Join(err, <-done); err != nil || !bytes.Equal(received[:n], sent) {
		t.Fatalf("%d of %d bytes arrived, or others: %v", n, size, err)
	}
}

func TestEverythingArrivesAtOnce(t *testing.T) {
	// The limits cut records at all kinds of places.
	for _, limit := range []int{0, 3, 1000, recordSize + 23, 50_000} {
		synctest.Test(t, func(t *testing.T) {
			client, server := connect(t)
			server.below.limit = limit
			for _, size := range []int{1, recordSize, recordSize + 1, 1, 2 * recordSize, bufferSize, 300_000, 5} {
				transfer(t, client, server, size)
			}
		})
	}
}

func TestLargeTransfersNeedFewCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client, server := connect(t)
		client.below.writes, server.below.reads = 0, 0
		transfer(t, client, server, 64*recordSize)
		if client.below.writes > 8 || server.below.reads > 16 {
			t.Errorf("64 records took %d writes and %d reads", client.below.writes, server.below.reads)
		}
	})
}

func TestSmallTransfersNeedNoBuffers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client, server := connect(t)
		transfer(t, client, server, 1000)
		if socketOf(client.Conn).held != nil || socketOf(server.Conn).received != nil {
			t.Error("a buffer was allocated")
		}
	})
}

func TestDeadlinesAndTheEndAreReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client, server := connect(t)
		transfer(t, client, server, 4*recordSize)

		err := server.SetReadDeadline(time.Now().Add(time.Second))
		if _, late := server.Read(make([]byte, 1)); err != nil || !errors.Is(late, os.ErrDeadlineExceeded) {
			t.Errorf("after the deadline: got %v, %v", late, err)
		}

		go client.Close() //nolint:errcheck // the other end checks it
		err = server.SetReadDeadline(time.Time{})
		if _, end := server.Read(make([]byte, 1)); err != nil || !errors.Is(end, io.EOF) {
			t.Errorf("at the end: got %v, %v", end, err)
		}
	})
}

func TestCloseEndsABlockedWriteAtOnce(t *testing.T) {
	for _, size := range []int{2 * recordSize, 2 * bufferSize} {
		synctest.Test(t, func(t *testing.T) {
			client, _ := connect(t)
			done := make(chan error)
			go func() {
				_, err := client.Write(make([]byte, size))
				done <- err
			}()
			synctest.Wait()

			start := time.Now()
			closed := client.Close()
			if err := <-done; closed != nil || err == nil || time.Since(start) > 0 {
				t.Errorf("after %v, Close has returned %v and Write %v", time.Since(start), closed, err)
			}
		})
	}
}
