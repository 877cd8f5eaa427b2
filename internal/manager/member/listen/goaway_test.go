package listen

import (
	"bytes"
	"errors"
	"io"
	"net"
	"slices"
	"testing"

	"golang.org/x/net/http2"
)

type recordingConn struct {
	net.Conn
	sent bytes.Buffer
}

func (c *recordingConn) Write(data []byte) (int, error) { return c.sent.Write(data) }

func frameTypes(t *testing.T, sent io.Reader) (types []http2.FrameType) {
	t.Helper()
	for framer := http2.NewFramer(nil, sent); ; {
		frame, err := framer.ReadFrame() // it also checks that nothing interrupts a block of headers
		if errors.Is(err, io.EOF) {
			return types
		}
		if err != nil {
			t.Fatal(err)
		}
		types = append(types, frame.Header().Type)
	}
}

// However the server divides its output, and whenever the client is dismissed, it gets the server's frames and one GOAWAY.
func TestDismissalGoesBetweenFrames(t *testing.T) {
	var output bytes.Buffer
	framer := http2.NewFramer(&output, nil)
	err := errors.Join(
		framer.WriteSettings(), framer.WriteHeaders(http2.HeadersFrameParam{StreamID: 1, BlockFragment: []byte("a")}),
		framer.WriteContinuation(1, false, []byte("b")), framer.WriteContinuation(1, true, []byte("c")),
		framer.WriteData(1, false, make([]byte, 30)), framer.WriteData(1, true, nil))
	if err != nil {
		t.Fatal(err)
	}
	want := frameTypes(t, bytes.NewReader(output.Bytes()))

	for size := 1; size <= output.Len(); size++ {
		writes := slices.Collect(slices.Chunk(output.Bytes(), size))
		for before := range len(writes) + 1 {
			client := &recordingConn{}
			conn := &dismissibleConn{Conn: client}
			writeAll(t, conn, writes[:before])
			conn.dismiss()
			writeAll(t, conn, writes[before:])

			got := frameTypes(t, &client.sent)
			if at := slices.Index(got, http2.FrameGoAway); at < 1 || !slices.Equal(slices.Concat(got[:at], got[at+1:]), want) {
				t.Fatalf("dismissed after %d writes of %d bytes: %v", before, size, got)
			}
		}
	}
}

func writeAll(t *testing.T, to io.Writer, writes [][]byte) {
	t.Helper()
	for _, data := range writes {
		if _, err := to.Write(data); err != nil {
			t.Fatal(err)
		}
	}
}
