package client

import (
	"io"
	"net"
	"testing"
	"time"
)

func TestOnlyASlowUploadIsASignOfLife(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(err)
	defer listener.Close()
	near, err := dial(t.Context(), listener.Addr().String())
	must(err)
	defer near.Close()
	far, err := listener.Accept()
	must(err)
	defer far.Close()
	must(far.SetReadDeadline(time.Now().Add(time.Minute)))

	// A probe is acknowledged although nobody reads it.
	before := sendQueueOf(near)
	_, err = near.Write([]byte("probe"))
	must(err)
	if now := sendQueueOf(near); now.drainsSlowlySince(before) || now.drainsSlowlySince(now) {
		t.Errorf("a probe counts as an upload: %+v, and then %+v", before, now)
	}

	// An upload that is larger than the buffers advances only as it is read. If that is never noticed, the reader gets to its end.
	go func() {
		_, _ = near.Write(make([]byte, 32<<20))
		_ = near.Close()
	}()
	for !sendQueueOf(near).drainsSlowlySince(before) {
		before = sendQueueOf(near)
		_, err := io.ReadFull(far, make([]byte, 256))
		must(err)
	}
}
