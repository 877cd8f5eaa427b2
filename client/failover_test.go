package client_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/api"
	"holdfast/client"
	"holdfast/errkind"
	"holdfast/internal/wire"
)

// callLimit ends a call that a bug would keep running forever.
const callLimit = 5 * time.Minute

func write(ctx context.Context, c *client.Client) error {
	ctx, cancel := context.WithTimeout(ctx, callLimit)
	defer cancel()
	_, err := c.Control().CreateService(ctx, &api.CreateServiceRequest{})
	return err
}

func read(ctx context.Context, c *client.Client) error {
	ctx, cancel := context.WithTimeout(ctx, callLimit)
	defer cancel()
	_, err := c.Control().GetService(ctx, &api.GetServiceRequest{})
	return err
}

// asked returns the names of the managers that received a call, in order, without consecutive duplicates.
func (f *fake) asked(method string) string {
	var names []string
	for _, c := range f.received(method) {
		names = append(names, c.manager)
	}
	return strings.Join(slices.Compact(names), "")
}

// A call that is interrupted by the leader's death ends soon after the election, whether the
// dead leader refuses connections or just does not answer.
func TestCallSpansAnElection(t *testing.T) {
	for name, dies := range map[string]func(*manager){
		"refuses connections": func(*manager) {},
		"takes connections and does not answer": func(m *manager) {
			m.mu.Lock()
			defer m.mu.Unlock()
			m.dead, m.silent = false, true
		},
	} {
		for _, election := range []time.Duration{time.Second, 1500 * time.Millisecond, 2 * time.Second, 3 * time.Second} {
			synctest.Test(t, func(t *testing.T) {
				begin := time.Now()
				f := newFake(t, abc(), func(m *manager, _ received) (any, error) {
					if m.name == "a" {
						m.kill()
						dies(m)
					} else if time.Since(begin) < election {
						return nil, errkind.New(errkind.NoLeader, "no leader")
					}
					return created("x"), nil
				})
				if err := write(t.Context(), f.client(t, client.Options{})); err != nil {
					t.Fatal(err)
				}
				if late := time.Since(begin) - election; late > 300*time.Millisecond {
					t.Errorf("%s: ended %v after an election of %v", name, late, election)
				}
			})
		}
	}
}

// A manager that accepts connections but does not answer delays the first call by a fraction of
// a second, and later calls not at all.
func TestSilentEndpoint(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFake(t, abc(), func(*manager, received) (any, error) { return created("x"), nil })
		f.managers["a"].silent = true
		c := f.client(t, client.Options{})
		for _, most := range []time.Duration{100 * time.Millisecond, 0, 0} {
			begin := time.Now()
			if err := write(t.Context(), c); err != nil {
				t.Fatal(err)
			}
			if took := time.Since(begin); took > most {
				t.Errorf("took %v, want %v", took, most)
			}
		}
	})
}

// A manager that is starting refuses calls at once. The client asks the next one, and keeps preferring that one.
func TestStartingManagerIsPassedOver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFake(t, abc(), func(*manager, received) (any, error) { return created("x"), nil })
		f.managers["a"].starting = true
		c := f.client(t, client.Options{})
		begin := time.Now()
		for range 3 {
			if err := write(t.Context(), c); err != nil {
				t.Fatal(err)
			}
		}
		if took := time.Since(begin); took > 0 {
			t.Errorf("took %v", took)
		}
		if got := f.asked("Check") + " " + f.asked("CreateService"); got != "ab b" {
			t.Errorf("asked %q", got)
		}
		if seen, err := wire.ParseRequestID(f.received("CreateService")[0].requestID); err != nil || seen != 42 {
			t.Errorf("the first request ID was made at revision %d, %v", seen, err)
		}
	})
}

// A client that was idle for 100,000 writes still has an old revision, and the cluster refuses the
// request IDs that it makes from it. If the request was never sent, the client makes a new ID.
func TestForgottenRequestID(t *testing.T) {
	const given = "7.abcdefghijklmnopqrst"
	for name, c := range map[string]struct {
		id      string
		broken  bool // the first attempt may have been done
		refused bool
		asked   string
	}{
		"never sent":    {asked: "ab"},
		"of the caller": {id: given, refused: true, asked: "a"},
		"may be done":   {broken: true, refused: true, asked: "ab"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFake(t, abc(), func(m *manager, r received) (any, error) {
					if c.broken && m.name == "a" {
						m.kill()
					}
					if seen, err := wire.ParseRequestID(r.requestID); err != nil || seen < 100_000 {
						return nil, wire.ForgottenID(seen, 100_000, 200_000)
					}
					return created("x"), nil
				})
				ctx := t.Context()
				if c.id != "" {
					ctx = client.WithRequestID(ctx, c.id)
				}
				err := write(ctx, f.client(t, client.Options{}))
				if c.refused != errkind.Is(err, errkind.UnknownOutcome) || !c.refused && err != nil {
					t.Errorf("got %v", err)
				}
				if got := f.asked("CreateService"); got != c.asked {
					t.Errorf("asked %q, want %q", got, c.asked)
				}
			})
		})
	}
}

// A request may crash the managers that handle it. After the second loss, it must not be sent to a third manager.
func TestRequestThatEndsManagers(t *testing.T) {
	dies := func(m *manager, _ received) (any, error) { m.kill(); return created("x"), nil }
	endsLeader := func(*manager, received) (any, error) {
		time.Sleep(1500 * time.Millisecond) // an election, and then the next leader
		return nil, wire.BrokeOff("127.0.0.1:7401", context.Canceled)
	}
	for name, c := range map[string]struct {
		handle func(*manager, received) (any, error)
		call   func(context.Context, *client.Client) error
		text   string
	}{
		"write":           {dies, write, "outcome is unknown (request ID 42."},
		"read":            {dies, read, "the connection to 2 managers was lost"},
		"forwarded write": {endsLeader, write, "leader 127.0.0.1:7401: the connection was lost"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFake(t, abc(), c.handle)
				err := c.call(t.Context(), f.client(t, client.Options{}))
				if !errkind.Is(err, errkind.UnknownOutcome) || !strings.Contains(err.Error(), c.text) {
					t.Errorf("got %v", err)
				}
				if got := f.asked("CreateService") + f.asked("GetService"); got != "ab" {
					t.Errorf("asked %q", got)
				}
			})
		})
	}
}

// The loss of one manager counts once, even if a follower reports the same manager again as its lost leader.
func TestDeadLeaderCountsOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		begin := time.Now()
		f := newFake(t, abc(), func(m *manager, _ received) (any, error) {
			switch {
			case m.name == "a":
				m.kill()
			case time.Since(begin) < time.Second:
				return nil, wire.BrokeOff("127.0.0.1:7401", context.Canceled)
			}
			return created("x"), nil
		})
		if err := write(t.Context(), f.client(t, client.Options{})); err != nil {
			t.Error(err)
		}
	})
}

// When managers fail in other ways, a write is retried with the same request ID until one answers.
func TestWriteOutlivesAllManagers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		begin := time.Now()
		f := newFake(t, abc(), func(m *manager, _ received) (any, error) {
			switch {
			case time.Since(begin) > time.Minute:
				return created("x"), nil
			case m.name == "a":
				m.kill()
				time.AfterFunc(time.Minute, m.revive)
			case m.name == "b":
				return nil, errkind.New(errkind.UnknownOutcome, "leadership was lost")
			}
			return nil, errkind.New(errkind.NoLeader, "no leader")
		})
		f.managers["c"].kill()
		if err := write(t.Context(), f.client(t, client.Options{})); err != nil {
			t.Fatal(err)
		}
		calls := f.received("CreateService")
		for _, c := range calls {
			if c.requestID != calls[0].requestID {
				t.Errorf("request IDs %q, %q", calls[0].requestID, c.requestID)
			}
		}
	})
}

// A call that waits is reported once, with the reason. A call that is answered in time is not reported.
func TestOnWait(t *testing.T) {
	noLeader := func(*manager, received) (any, error) { return nil, errkind.New(errkind.NoLeader, "nobody leads") }
	for name, c := range map[string]struct {
		handle func(*manager, received) (any, error)
		call   func(context.Context, *client.Client) error
		text   []string // none: OnWait is not called
	}{
		"no leader, write": {noLeader, write, []string{"the cluster has no leader, and nothing was done: unix:///a", "nobody leads"}},
		"no leader, read":  {noLeader, read, []string{"the cluster has no leader: unix:///a", "nobody leads"}},
		"the next one hangs": {
			func(m *manager, r received) (any, error) {
				if m.name == "a" {
					return noLeader(m, r)
				}
				time.Sleep(3 * time.Second)
				return created("x"), nil
			}, read, []string{"unix:///a: nobody leads; unix:///b: no answer yet"},
		},
		"slow": {func(*manager, received) (any, error) { time.Sleep(3 * time.Second); return created("x"), nil }, write, nil},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				begin := time.Now()
				var reported []error
				f := newFake(t, abc(), c.handle)
				cl := f.client(t, client.Options{OnWait: func(err error) {
					if took := time.Since(begin); took != 1500*time.Millisecond {
						t.Errorf("called after %v", took)
					}
					reported = append(reported, err)
				}})
				ctx, cancel := context.WithTimeout(t.Context(), 4*time.Second)
				defer cancel()
				if err := c.call(ctx, cl); err != nil && !errkind.Is(err, errkind.NoLeader) {
					t.Errorf("ended with %v", err)
				}
				if len(reported) != min(len(c.text), 1) {
					t.Fatalf("reported %v", reported)
				}
				for _, text := range c.text {
					if !strings.Contains(reported[0].Error(), text) {
						t.Errorf("%q is not in: %v", text, reported[0])
					}
				}
			})
		})
	}
}

// An unknown outcome names the request ID also if it is not retried.
func TestUnknownOutcomeNamesRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFake(t, abc(), func(*manager, received) (any, error) { return nil, wire.ForgottenID(1, 5, 9) })
		var seen string
		c := f.client(t, client.Options{OnWrite: func(id, _, _ string) { seen = id }})
		id := c.NewRequestID()
		_, err := c.Control().CreateService(client.WithRequestID(t.Context(), id), &api.CreateServiceRequest{})
		if !errkind.Is(err, errkind.UnknownOutcome) || !strings.Contains(err.Error(), id) || seen != id {
			t.Errorf("got %v; OnWrite saw %q, want %q", err, seen, id)
		}
	})
}
