package leader_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/leader"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

// task is a Task whose methods are set by the test.
type task struct {
	kinds  []holdfast.Kind
	signal chan struct{}
	run    func(context.Context, leader.Changes) (time.Duration, error)
}

func (t task) Name() string            { return "test" }
func (t task) Kinds() []holdfast.Kind  { return t.kinds }
func (t task) Signal() <-chan struct{} { return t.signal }
func (t task) Run(ctx context.Context, c leader.Changes) (time.Duration, error) {
	return t.run(ctx, c)
}

// start runs tasks until stop is called. stop returns when they have ended.
func start(t *testing.T, s *store.MemoryStore, tasks ...leader.Task) (stop func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	var group sync.WaitGroup
	group.Go(func() { leader.Run(ctx, s, slog.New(slog.DiscardHandler), tasks...) })
	return func() {
		cancel()
		group.Wait()
	}
}

// A task runs at once, and then after the time that it asks for, or sooner after a failure. A repeated failure is
// logged once.
func TestRun(t *testing.T) {
	errAway := errors.New("the database is away")
	for _, c := range []struct {
		name   string
		fails  []error // results of the first calls
		calls  int     // within an hour, with an interval of ten minutes
		logged string  // levels, in order
	}{
		{"well", nil, 7, ""},
		{"no leader yet", []error{errkind.New(errkind.NoLeader, "not yet"), errkind.New(errkind.NoLeader, "not yet")}, 9, ""},
		{"away for a while", []error{errAway, errAway, errAway}, 10, "WARN INFO"},
		{"fails in two ways", []error{errAway, errors.New("refused")}, 9, "WARN WARN INFO"},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithTimeout(t.Context(), time.Hour+time.Minute)
				defer cancel()
				var log bytes.Buffer
				calls := 0
				leader.Run(ctx, storetest.NewLeader(t, "m", store.Options{}).Store, slog.New(slog.NewTextHandler(&log, nil)), task{
					run: func(_ context.Context, changes leader.Changes) (time.Duration, error) {
						if all := calls <= len(c.fails); changes.All != all {
							t.Errorf("run %d: All is %v, want %v", calls, changes.All, all)
						}
						if calls++; calls <= len(c.fails) {
							return 0, c.fails[calls-1]
						}
						return 10 * time.Minute, nil
					},
				})
				var levels []string
				for line := range strings.Lines(log.String()) {
					_, rest, _ := strings.Cut(line, "level=")
					level, _, _ := strings.Cut(rest, " ")
					levels = append(levels, level)
				}
				if got := strings.Join(levels, " "); calls != c.calls || got != c.logged {
					t.Errorf("%d calls, want %d; logged %q, want %q", calls, c.calls, got, c.logged)
				}
			})
		})
	}
}

// A task that keeps failing runs less and less often.
func TestBackoff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		var at []time.Duration
		stop := start(t, storetest.NewLeader(t, "m", store.Options{}).Store, task{
			run: func(context.Context, leader.Changes) (time.Duration, error) {
				at = append(at, time.Since(began))
				return 0, io.ErrUnexpectedEOF
			},
		})
		time.Sleep(40 * time.Second)
		stop()
		for i, want := range []time.Duration{0, 100, 300, 700, 1500, 3100, 6300, 12700, 22700, 32700} {
			if i >= len(at) || at[i] != want*time.Millisecond {
				t.Fatalf("ran at %v, want %v ms as number %d", at, want, i)
			}
		}
	})
}

// runs records the runs of a task.
type runs struct {
	mu    sync.Mutex
	noted []string
}

func (r *runs) note(c leader.Changes) {
	r.mu.Lock()
	defer r.mu.Unlock()
	text := ""
	if c.All {
		text = "all"
	}
	for _, o := range c.Objects {
		text += fmt.Sprint(o.Object().GetMeta().Version.Index, " ")
	}
	r.noted = append(r.noted, strings.TrimSpace(text))
}

// take returns the runs since the last call, once all tasks are idle.
func (r *runs) take() []string {
	synctest.Wait()
	r.mu.Lock()
	defer r.mu.Unlock()
	noted := r.noted
	r.noted = nil
	return noted
}

func createNode(t *testing.T, s *storetest.Script) {
	t.Helper()
	if _, err := s.Store.Update(t.Context(), func(tx *store.Tx) error {
		_, err := store.Nodes.Create(tx, &api.Node{})
		return err
	}); err != nil {
		t.Fatal(err)
	}
}

// Every task does a full pass when the term begins. A change runs the tasks that watch its kind, once for all changes
// that came during the last run. A signal runs only its own task.
func TestWhatRunsTasks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := storetest.NewLeader(t, "m", store.Options{}).Auto(true)
		createNode(t, s)
		var nodes, services runs
		busy := make(chan struct{}, 1) // while it is full, the task blocks
		signal := make(chan struct{})
		stop := start(t, s.Store, task{
			kinds: []holdfast.Kind{holdfast.Kind_KIND_NODE},
			run: func(_ context.Context, c leader.Changes) (time.Duration, error) {
				nodes.note(c)
				busy <- struct{}{}
				<-busy
				return 0, nil
			},
		}, task{
			kinds: []holdfast.Kind{holdfast.Kind_KIND_SERVICE}, signal: signal,
			run: func(_ context.Context, c leader.Changes) (time.Duration, error) {
				services.note(c)
				return 0, nil
			},
		})
		defer stop()
		check := func(when string, wantNodes, wantServices []string) {
			t.Helper()
			if n, s := nodes.take(), services.take(); !slices.Equal(n, wantNodes) || !slices.Equal(s, wantServices) {
				t.Errorf("%s: nodes ran %q, want %q; services ran %q, want %q", when, n, wantNodes, s, wantServices)
			}
		}
		check("the term begins", []string{"all"}, []string{"all"})
		signal <- struct{}{}
		check("a signal", nil, []string{""})
		busy <- struct{}{}
		createNode(t, s)
		check("a node", []string{"2"}, nil)
		createNode(t, s)
		createNode(t, s)
		check("more, while the task runs", nil, nil)
		<-busy
		check("the run ended", []string{"3 4"}, nil)
		time.Sleep(24 * time.Hour)
		check("a day without changes", nil, nil)
	})
}

// A task that falls behind does a full pass, and continues from there.
func TestSlowTask(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := storetest.NewLeader(t, "m", store.Options{}).Auto(true)
		var nodes runs
		busy := make(chan struct{}, 1) // while it is full, the task blocks
		busy <- struct{}{}
		defer start(t, s.Store, task{run: func(_ context.Context, c leader.Changes) (time.Duration, error) {
			nodes.note(c)
			busy <- struct{}{}
			<-busy
			return 0, nil
		}})()
		synctest.Wait()
		for range leader.MaxEvents + 1 {
			createNode(t, s)
		}
		<-busy
		synctest.Wait()
		createNode(t, s)
		if got := nodes.take(); !slices.Equal(got, []string{"all", "all", fmt.Sprint(leader.MaxEvents + 2)}) {
			t.Errorf("ran %q", got)
		}
	})
}

// The end of a term stops all tasks at once: running, idle, and waiting after a failure.
func TestEndOfTerm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := storetest.NewLeader(t, "m", store.Options{}).Auto(true)
		stop := start(t, s.Store, task{run: func(ctx context.Context, _ leader.Changes) (time.Duration, error) {
			<-ctx.Done()
			return 0, ctx.Err()
		}}, task{run: func(context.Context, leader.Changes) (time.Duration, error) {
			return time.Hour, nil
		}}, task{run: func(context.Context, leader.Changes) (time.Duration, error) {
			return 0, io.ErrUnexpectedEOF
		}})
		time.Sleep(time.Minute)
		began := time.Now()
		stop()
		if took := time.Since(began); took != 0 {
			t.Errorf("it took %v", took)
		}
	})
}
