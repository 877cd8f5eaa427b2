package httpapi_test

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/manager/handlers/httpapi"
	"holdfast/internal/manager/server/call"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
	"holdfast/test/managertest"
)

// bubble is a server without sockets, for testing/synctest. Its local state stays empty, so its guesses are as stale as they can be.
type bubble struct {
	caller
	manager    *managertest.Manager
	listener   pipes
	isStarting atomic.Bool
	refused    atomic.Int64
}

// pipes is a listener whose connections seem to come from the user of this process. bufconn does not fit: its deadlines can fire after
// they were cleared, and package http clears one after each request.
type pipes struct {
	accepted chan net.Conn
	closed   <-chan struct{}
	user     *os.File
}

func (pipes) Addr() net.Addr { return &net.UnixAddr{} }
func (pipes) Close() error   { return nil }

func (l pipes) Accept() (net.Conn, error) {
	select {
	case conn := <-l.accepted:
		return localConn{conn, l.user}, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l pipes) dial(context.Context) (net.Conn, error) {
	near, far := net.Pipe()
	l.accepted <- far
	return near, nil
}

type localConn struct {
	net.Conn
	user *os.File
}

func (c localConn) SyscallConn() (syscall.RawConn, error) { return c.user.SyscallConn() }

func inBubble(t *testing.T, test func(*testing.T, *bubble)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := &bubble{manager: managertest.New(t)}
		empty := storetest.NewLeader(t, "stale", store.Options{}).Store.Root()
		server := must(httpapi.New(httpapi.Config{
			Dial: b.manager.Dial, Audit: func(call.Event) {}, Full: func() { b.refused.Add(1) }, Logger: slog.New(slog.DiscardHandler),
			Local: func() store.ReadTx {
				if b.isStarting.Load() {
					return nil
				}
				return empty
			},
		}))
		pair := must(syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0))
		user := os.NewFile(uintptr(pair[0]), "user")
		b.listener = pipes{make(chan net.Conn), t.Context().Done(), user}
		var serving sync.WaitGroup
		serving.Go(func() { _ = server.Serve(t.Context(), b.listener) })
		t.Cleanup(func() {
			serving.Wait()
			time.Sleep(time.Second) // package http lingers on connections with unread data
			_, _, _ = server.Close(), user.Close(), syscall.Close(pair[1])
		})
		b.caller = dialing(t, b.listener.dial)
		b.http.Timeout = 20 * httpapi.CallTimeout // else the manager's timers would keep a test alive that waits in vain
		test(t, b)
	})
}

// stall sends a text, and then neither sends nor reads.
func (b *bubble) stall(text string) net.Conn {
	conn := must(b.listener.dial(b.t.Context()))
	b.t.Cleanup(func() { _ = conn.Close() })
	must(io.WriteString(conn, text))
	synctest.Wait()
	return conn
}

func largeItem(letter string) string { return `{"value": "` + strings.Repeat(letter, 500_000) + `"}` }

func TestStaleGuessesDoNotShow(t *testing.T) {
	inBubble(t, func(_ *testing.T, b *bubble) {
		made := b.do("PUT "+door, `{"value": {"a": 1}, "status": 1}`).want(201)
		b.do("PUT "+widgets+"/gate", `{"value": 1}`).want(201)
		b.do("PATCH "+door, `{"value": {"b": 2}}`, made.ifMatch()).want(200, `{"a":1,"b":2}`)
		b.do("PUT "+door, `{"value": 1}`, "If-None-Match: *").want(412)
		b.do("PUT "+door, `{"value": 1}`).want(200, `"status":1`)
		b.do("DELETE "+door, "").want(204)
	})
}

func TestQuietWatchStaysOpen(t *testing.T) {
	inBubble(t, func(t *testing.T, b *bubble) {
		w := b.watch("")
		w.want("synced")
		other := b.do("PUT /v1/resources/gadget/a", `{"value": 1}`).want(201)
		for began := time.Now(); time.Since(began) < 10*httpapi.CallTimeout; {
			if e := w.next(); e.name != "progress" || must(strconv.Atoi(e.id)) < must(strconv.Atoi(other.revision())) {
				t.Fatalf("got %#v, want progress up to %s", e, other.revision())
			}
		}
		b.do("PUT "+door, `{"value": 1}`).want(201)
		w.want("create door")
	})
}

// An EventSource must go on reconnecting while a manager cannot serve it.
func TestPassingErrorsOfWatches(t *testing.T) {
	inBubble(t, func(t *testing.T, b *bubble) {
		w := b.watch("")
		w.want("synced")
		b.manager.Stop()
		b.isStarting.Store(true)
		for _, w := range []watch{w, b.watch("", "Accept: text/event-stream")} {
			e := w.want("problem")[0]
			if rest := must(io.ReadAll(w)); !strings.Contains(e.data, `"status":503`) || len(rest) > 0 {
				t.Errorf("got %s, and then %q", e.data, rest)
			}
		}
		if a := b.do("GET /v1/watch/widget", "").want(503, "NO_LEADER"); a.header.Get("Retry-After") == "" {
			t.Errorf("the headers are %v", a.header)
		}
	})
}

// A reader that stalls loses its watch, and resumes where it was.
func TestWatchesAreBounded(t *testing.T) {
	inBubble(t, func(t *testing.T, b *bubble) {
		stalled := b.watch("")
		from := stalled.want("synced")[0].id
		for range httpapi.MaxWatches - 1 {
			go io.Copy(io.Discard, b.watch("?prefix=other")) //nolint:errcheck // it reads until the test ends
		}
		b.do("GET /v1/watch/widget", "").want(429, "LIMIT")
		b.do("PUT "+door, largeItem("a")).want(201)
		b.do("PUT "+door, largeItem("b")).want(200)
		time.Sleep(httpapi.SendTimeout + time.Second)
		b.watch("", "Last-Event-ID: "+from).want("create door", "update door")
		if _, err := io.ReadAll(stalled); err == nil || b.refused.Load() != 1 {
			t.Errorf("the stalled watch has ended with %v, and %d refusals were counted", err, b.refused.Load())
		}
	})
}

// Clients that stall use up the memory for large requests, but only for a while, and small requests pass meanwhile.
func TestMemoryIsBounded(t *testing.T) {
	inBubble(t, func(t *testing.T, b *bubble) {
		for _, name := range []string{"a", "b", "c", "d", "e", "f"} {
			b.do("PUT "+widgets+"/"+name, largeItem("a")).want(201)
		}
		upload := fmt.Sprintf("PUT %s HTTP/1.1\r\nHost: localhost\r\nContent-Length: %d\r\n\r\n{", door, httpapi.MaxBody)
		for range httpapi.MaxHeld/httpapi.MaxBody - 1 {
			b.stall(upload)
		}
		b.do("GET "+widgets, "").want(200)
		for range 2 {
			b.stall("GET " + widgets + " HTTP/1.1\r\nHost: localhost\r\n\r\n")
		}
		b.do("GET "+widgets, "").want(429, "LIMIT")
		b.do("GET "+widgets+"/a", "").want(429)
		b.do("PUT "+door, `{"value": 1}`).want(201)
		time.Sleep(max(httpapi.CallTimeout, httpapi.SendTimeout) + time.Second)
		for range httpapi.MaxHeld/httpapi.MaxBody - 1 { // nothing is still counted
			b.stall(upload)
		}
		b.do("GET "+widgets, "").want(200)

		endless := must(http.NewRequestWithContext(t.Context(), http.MethodPut, b.base+door, io.MultiReader(strings.NewReader(
			strings.Repeat(" ", httpapi.MaxBody+1)))))
		r := must(b.http.Do(endless))
		defer r.Body.Close()
		if r.StatusCode != http.StatusRequestEntityTooLarge {
			t.Errorf("a body of unknown length gets %s", r.Status)
		}
	})
}

func TestSmallChunkedBodiesDoNotCount(t *testing.T) {
	inBubble(t, func(t *testing.T, b *bubble) {
		for range 2 * httpapi.MaxHeld / httpapi.MaxBody {
			b.stall("PUT " + door + " HTTP/1.1\r\nHost: localhost\r\nTransfer-Encoding: chunked\r\n\r\n1\r\n{\r\n")
		}
		if n := b.refused.Load(); n != 0 {
			t.Errorf("%d requests were refused", n)
		}
	})
}

func TestStalledWatchesMakeRoom(t *testing.T) {
	for _, query := range []string{"", "?initial=true"} {
		t.Run("query "+query, func(t *testing.T) {
			inBubble(t, func(t *testing.T, b *bubble) {
				const surplus = 20
				b.do("PUT "+door, `{"value": 1}`).want(201)
				idle := b.watch("?prefix=gate")
				idle.want("synced")
				for range httpapi.MaxStalled + surplus {
					b.stall("GET /v1/watch/widget" + query + " HTTP/1.1\r\nHost: localhost\r\n\r\n")
				}

				time.Sleep(5 * time.Second)
				if dropped := b.refused.Load(); dropped < surplus {
					t.Errorf("only %d watches were dropped", dropped)
				}
				b.do("PUT "+widgets+"/gate", `{"value": 1}`+strings.Repeat(" ", httpapi.MaxBody-100)).want(201)
				idle.want("create gate")
				b.watch("?initial=true&prefix=gate").want("reset", "present gate", "synced")
			})
		})
	}
}
