package client_test

import (
	"context"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
)

// muted is a connection that loses what is sent to it, once a flag is set.
type muted struct {
	net.Conn
	is *atomic.Bool
}

func (m muted) Write(b []byte) (int, error) {
	if m.is.Load() {
		return len(b), nil
	}
	return m.Conn.Write(b)
}

// mutable returns a client of the managers a and b, and a flag that makes a fall silent.
func mutable(t *testing.T, f *fake) (*client.Client, *atomic.Bool) {
	isMuted := &atomic.Bool{}
	dial := func(ctx context.Context, name string) (net.Conn, error) {
		conn, err := f.dial(ctx, name)
		if err == nil && name == "unix:///a" {
			conn = muted{conn, isMuted}
		}
		return conn, err
	}
	c, err := client.New(client.Options{Endpoints: []string{"unix:///a", "unix:///b"}, Dial: dial})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	return c, isMuted
}

func TestCallLeavesASilentManagerButNotASlowOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, isMuted := mutable(t, newFake(t, []string{"a", "b"}, func(m *manager, _ received) (any, error) {
			if m.name == "a" {
				time.Sleep(time.Minute)
			}
			return created(m.name), nil
		}))
		for _, want := range []struct {
			from   string
			within time.Duration
		}{{"a", time.Minute}, {"b", 4 * time.Second}, {"b", 0}} {
			began := time.Now()
			reply, err := c.Control().CreateService(t.Context(), &api.CreateServiceRequest{})
			if err != nil || reply.Service.ID != want.from || time.Since(began) > want.within {
				t.Errorf("got %v, %v after %v; want %+v", reply, err, time.Since(began), want)
			}
			isMuted.Store(true)
		}
	})
}

// tunnel is a connection that accepts all writes at once, and passes them on at 32 kB per second.
type tunnel struct {
	net.Conn
	queue chan []byte
}

func (c tunnel) Write(b []byte) (int, error) {
	c.queue <- slices.Clone(b)
	return len(b), nil
}

func (c tunnel) run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case b := <-c.queue:
			select {
			case <-ctx.Done():
			case <-time.After(time.Duration(len(b)) * time.Second / 32_000):
				_, _ = c.Conn.Write(b)
			}
		}
	}
}

// A write that succeeds over a slow link with one address also succeeds with several.
func TestSlowUploadSucceeds(t *testing.T) {
	for _, size := range []int{1000, 100_000, 400_000} {
		for addresses := 1; addresses <= 3; addresses++ {
			synctest.Test(t, func(t *testing.T) {
				f := newFake(t, []string{"a", "b", "c"}, func(m *manager, _ received) (any, error) { return created(m.name), nil })
				dial := func(ctx context.Context, name string) (net.Conn, error) {
					conn, err := f.dial(ctx, name)
					if err != nil {
						return nil, err
					}
					slow := tunnel{conn, make(chan []byte, 1000)}
					go slow.run(t.Context())
					return slow, nil
				}
				c, err := client.New(client.Options{Endpoints: []string{"unix:///a", "unix:///b", "unix:///c"}[:addresses], Dial: dial})
				if err != nil {
					t.Fatal(err)
				}
				defer c.Close()

				ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
				defer cancel()
				if _, err := c.Control().CreateService(ctx, requestOf(size)); err != nil {
					t.Errorf("%d bytes to %d addresses: %v", size, addresses, err)
				}
			})
		}
	}
}

func requestOf(size int) *api.CreateServiceRequest {
	return &api.CreateServiceRequest{Spec: &api.ServiceSpec{Annotations: api.Annotations{Name: strings.Repeat("x", size)}}}
}

func TestLargeCallLeavesASilentManager(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, isMuted := mutable(t, newFake(t, []string{"a", "b"}, func(m *manager, _ received) (any, error) { return created(m.name), nil }))
		for _, want := range []string{"a", "b"} {
			began := time.Now()
			reply, err := c.Control().CreateService(t.Context(), requestOf(400_000))
			if err != nil || reply.Service.ID != want || time.Since(began) > 4*time.Second {
				t.Errorf("got %v, %v after %v; want an answer from %s", reply, err, time.Since(began), want)
			}
			isMuted.Store(true)
		}
	})
}

func TestWatchLeavesASilentManagerButNotAQuietOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, isMuted := mutable(t, newWatchFake(t, []string{"a", "b"}, func(_ *manager, s holdfast.Watch_WatchServer) error {
			confirmed := &holdfast.WatchResponse_Created{Created: &holdfast.WatcherCreated{}}
			err := s.Send(&holdfast.WatchResponse{WatcherID: 1, Revision: 7, Message: confirmed})
			<-s.Context().Done()
			return err
		}))
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
		defer cancel()
		began, connected := time.Now(), map[string]time.Duration{}
		time.AfterFunc(time.Minute, func() { isMuted.Store(true) })
		opts := client.WatchOptions{OnConnect: func(endpoint string) { connected[endpoint] = time.Since(began) }}
		if _, err := client.Collect(c.Watch(ctx, opts)); ctx.Err() == nil {
			t.Errorf("the watch has ended early: %v", err)
		}
		if at := connected["unix:///b"]; connected["unix:///a"] != 0 || at < time.Minute || at > time.Minute+4*time.Second {
			t.Errorf("connected after %v", connected)
		}
	})
}
