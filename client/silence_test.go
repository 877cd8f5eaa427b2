package client_test

import (
	"context"
	"net"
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
