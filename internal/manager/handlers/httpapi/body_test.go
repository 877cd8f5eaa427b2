package httpapi_test

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"holdfast/internal/manager/handlers/httpapi"
)

func head(line string, headers ...string) string {
	return line + " HTTP/1.1\r\nHost: localhost\r\n" + strings.Join(headers, "\r\n") + "\r\n\r\n"
}

func length(bytes int) string { return fmt.Sprint("Content-Length: ", bytes) }

func statusFrom(conn net.Conn) int {
	r := must(http.ReadResponse(bufio.NewReader(conn), nil))
	defer r.Body.Close()
	return r.StatusCode
}

// Python's client sends its whole body before it reads. It never sees an answer if the connection is closed before that.
func TestRefusalsAwaitTheBody(t *testing.T) {
	inBubble(t, func(t *testing.T, b *bubble) {
		const chunked = "Transfer-Encoding: chunked"
		allowed, large := strings.Repeat(" ", httpapi.MaxBody), strings.Repeat(" ", 2*httpapi.MaxBody)
		chunks := fmt.Sprintf("%x\r\n%s\r\n0\r\n\r\n", len(large), large)

		for name, c := range map[string]struct {
			head, body string
			status     int
		}{
			"a large body":         {head("PUT "+door, length(len(large))), large, 413},
			"a large chunked body": {head("PUT "+door, chunked), chunks, 413},
			"a refused caller":     {head("PUT "+door, length(len(allowed)), "Origin: null"), allowed, 403},
			"an unknown path":      {head("PUT /v1/other", length(len(allowed))), allowed, 404},
			"another method":       {head("POST "+door, length(len(allowed))), allowed, 405},
			"an invalid header":    {head("PUT "+door, chunked, "If-Match: ,"), chunks, 400},
			"a form":               {head("POST /v1/transactions", length(len(allowed)), "Content-Type: text/plain"), allowed, 415},
		} {
			conn := b.stall(c.head)
			_ = conn.SetDeadline(time.Now().Add(httpapi.CallTimeout))
			if _, err := io.WriteString(conn, c.body); err != nil {
				t.Errorf("%s: the body was not read: %v", name, err)
			} else if got := statusFrom(conn); got != c.status {
				t.Errorf("%s: got %d, want %d", name, got, c.status)
			}
		}
	})
}

func TestConnectionOutlivesDiscarding(t *testing.T) {
	inBubble(t, func(t *testing.T, b *bubble) {
		conn := b.stall(head("POST "+door, length(2)) + "{}")
		time.Sleep(2 * httpapi.DiscardPause) // no deadline of the discarding may be left
		refused := statusFrom(conn)

		must(io.WriteString(conn, head("PUT "+door, length(11))+`{"value":1}`))
		if next := statusFrom(conn); refused != 405 || next != 201 {
			t.Errorf("got %d, and then %d", refused, next)
		}
	})
}

func TestDiscardingIsBounded(t *testing.T) {
	const large = 2 * httpapi.MaxBody
	for name, c := range map[string]struct {
		headers []string
		piece   string // the client sends it again and again
		pause   time.Duration
		want    time.Duration // until the answer
	}{
		"a client that sends nothing": {[]string{length(large)}, " ", time.Hour, httpapi.DiscardPause},
		"a client that trickles":      {[]string{length(large)}, " ", httpapi.DiscardPause / 3, httpapi.DiscardTimeout},
		"a client that asks first":    {[]string{length(large), "Expect: 100-continue"}, " ", time.Hour, 0},
		"a length above the bound":    {[]string{length(httpapi.MaxDiscarded + 1)}, " ", time.Hour, 0},
		"an endless body":             {[]string{"Transfer-Encoding: chunked"}, "10000\r\n" + strings.Repeat(" ", 0x10000) + "\r\n", 0, 0},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T, b *bubble) {
				began := time.Now()
				conn := b.stall(head("PUT "+door, c.headers...))
				go func() {
					for err := error(nil); err == nil; {
						select {
						case <-time.After(c.pause):
							_, err = io.WriteString(conn, c.piece)
						case <-t.Context().Done():
							return
						}
					}
				}()

				answer := must(http.ReadResponse(bufio.NewReader(conn), nil))
				defer answer.Body.Close()
				if took := time.Since(began); answer.StatusCode != 413 || !answer.Close || took != c.want {
					t.Errorf("got %s after %v, want 413 after %v; the connection ends: %v", answer.Status, took, c.want, answer.Close)
				}
			})
		})
	}
}

func TestDiscardingHoldsNoMemory(t *testing.T) {
	inBubble(t, func(t *testing.T, b *bubble) {
		const size = httpapi.MaxBody + 1
		upload := head("PUT "+door, "Transfer-Encoding: chunked") + fmt.Sprintf("%x\r\n", 2*size) + strings.Repeat(" ", size)
		for range httpapi.MaxHeld/httpapi.MaxBody + 1 {
			b.stall(upload)
		}

		if n := b.refused.Load(); n != 0 {
			t.Errorf("%d requests were refused for lack of memory", n)
		}
	})
}
