package faults

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"

	"holdfast/internal/model/id"
	"holdfast/internal/testsupport/prereq"
	"holdfast/test/testcluster"
)

func httpSocket(m *testcluster.Member) string { return m.Socket + ".http" }

// registerCall is a request for one item. Each write has a value of its own.
type registerCall struct {
	method, name string
	value        int64
	ifMatch      uint64 // or 0
}

// registerState is an item, or zero if there is none.
type registerState struct {
	Value   int64
	Version uint64 `json:"version,string"`
}

type registerAnswer struct {
	status int
	registerState
}

// registerModel also checks that versions rise, and that a PUT knows whether it has created its item.
func registerModel() porcupine.Model {
	return porcupine.Model{
		Init: func() any { return registerState{} },
		Step: func(state, input, output any) (bool, any) {
			s, in, out := state.(registerState), input.(registerCall), output.(registerAnswer)
			exists := s.Version != 0
			switch {
			case in.ifMatch != 0 && in.ifMatch != s.Version:
				return out.status == http.StatusPreconditionFailed, s
			case in.method == http.MethodPut:
				status := map[bool]int{false: http.StatusCreated, true: http.StatusOK}[exists]
				return out.status == status && out.Value == in.value && out.Version > s.Version, out.registerState
			case !exists:
				return out.status == http.StatusNotFound, s
			case in.method == http.MethodDelete:
				return out.status == http.StatusNoContent, registerState{}
			}
			return out.status == http.StatusOK && out.registerState == s, s
		},
	}
}

// registers calls managers at random, and records the history.
type registers struct {
	managers []*http.Client
	began    time.Time
	values   atomic.Int64
	revision atomic.Uint64 // a recent one, for keys

	mu      sync.Mutex
	history map[string][]porcupine.Operation // by name
	changes map[uint64]string                // "ACTION NAME" by revision
}

func (r *registers) send(ctx context.Context, in registerCall, key string) (out registerAnswer, revision uint64, _ error) {
	body := ""
	if in.method == http.MethodPut {
		body = fmt.Sprintf(`{"value": %d}`, in.value)
	}
	request, err := http.NewRequestWithContext(ctx, in.method, "http://localhost/v1/resources/register/"+in.name, strings.NewReader(body))
	if err != nil {
		return out, 0, err
	}
	request.Header.Set("Idempotency-Key", key)
	if in.ifMatch != 0 {
		request.Header.Set("If-Match", fmt.Sprintf(`"%d"`, in.ifMatch))
	}
	answer, err := r.managers[rand.N(len(r.managers))].Do(request)
	if err != nil {
		return out, 0, err
	}
	defer answer.Body.Close()
	data, err := io.ReadAll(answer.Body)
	out.status = answer.StatusCode
	switch {
	case err != nil || out.status == http.StatusServiceUnavailable || out.status == http.StatusGatewayTimeout:
		return out, 0, errors.Join(err, errors.New(string(data)))
	case out.status == http.StatusOK || out.status == http.StatusCreated:
		err = json.Unmarshal(data, &out.registerState)
	}
	revision, _ = strconv.ParseUint(answer.Header.Get("Holdfast-Revision"), 10, 64) // not all errors have one
	return out, revision, err
}

// call repeats a request until it has an answer, so the history has no unknown outcomes. Some answers are dropped on purpose.
func (r *registers) call(ctx context.Context, in registerCall) (out registerAnswer, _ error) {
	key, began, isLost := fmt.Sprint(r.revision.Load(), ".", id.New()), time.Since(r.began), rand.N(10) == 0
	var revision uint64
	err := testcluster.Poll(ctx, "an answer", func(ctx context.Context) (err error) {
		if out, revision, err = r.send(ctx, in, key); err == nil && isLost {
			isLost, err = false, errors.New("the answer was lost")
		}
		return err
	})
	if err != nil {
		return out, err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.revision.Store(max(revision, r.revision.Load()))
	r.history[in.name] = append(r.history[in.name],
		porcupine.Operation{Input: in, Output: out, Call: int64(began), Return: int64(time.Since(r.began))})
	actions := map[int]string{http.StatusCreated: "create", http.StatusOK: "update", http.StatusNoContent: "remove"}
	if action := actions[out.status]; action != "" && in.method != http.MethodGet {
		r.changes[revision] = action + " " + in.name
	}
	return out, nil
}

// turn reads an item, and then puts, swaps or deletes it.
func (r *registers) turn(ctx context.Context) error {
	in := registerCall{method: http.MethodGet, name: fmt.Sprint("r", rand.N(2))}
	read, err := r.call(ctx, in)
	if err != nil {
		return err
	}
	in.method, in.value = []string{http.MethodPut, http.MethodPut, http.MethodPut, http.MethodDelete}[rand.N(4)], r.values.Add(1)
	if rand.N(2) == 0 {
		in.ifMatch = read.Version
	}
	_, err = r.call(ctx, in)
	return err
}

// balance passes each connection to the manager that is chosen at that time, and returns its address.
func balance(t *testing.T, chosen *atomic.Pointer[testcluster.Member]) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	pass := func(to, from net.Conn) {
		_, _ = io.Copy(to, from)
		_, _ = to.Close(), from.Close()
	}
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			manager, err := net.Dial("unix", httpSocket(chosen.Load()))
			if err != nil {
				_ = conn.Close()
				continue
			}
			go pass(conn, manager)
			go pass(manager, conn)
		}
	}()
	return l.Addr().String()
}

const eventSource = `const { EventSource } = require('eventsource');
	const source = new EventSource(process.argv[1]);
	source.addEventListener('synced', () => console.error('synced'));
	source.onerror = (e) => console.error('lost:', e.message);
	source.onmessage = (e) => {
		const change = JSON.parse(e.data);
		console.log(change.revision, change.action, change.item.name);
	};`

func TestHTTPUnderLeaderKills(t *testing.T) {
	t.Parallel()
	node := prereq.Program(t, "node-http", "run the tests with make, on a machine that has npm or micromamba")
	c := testcluster.Empty(t)
	r := &registers{began: time.Now(), history: map[string][]porcupine.Operation{}, changes: map[uint64]string{}}
	for range 3 {
		m := c.Add()
		m.Args = []string{"--listen-http-api", "unix://" + httpSocket(m)}
		m.Start()
		dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "unix", httpSocket(m))
		}
		r.managers = append(r.managers, &http.Client{Transport: &http.Transport{DialContext: dial}})
	}
	var watched atomic.Pointer[testcluster.Member]
	watched.Store(c.Leader())
	source := testcluster.StartProgram(t, node, "EventSource", "-e", eventSource, "http://"+balance(t, &watched)+"/v1/watch/register")
	await := func(what string, now func() int, goal int) {
		testcluster.Wait(t, what, func(context.Context) error {
			if n := now(); n < goal {
				return fmt.Errorf("%d of %d", n, goal)
			}
			return nil
		})
	}
	connections := func() int { return strings.Count(source.Stderr(), "synced") }
	events := func() int { return strings.Count(source.Stdout(), "\n") }
	await("the watch", connections, 1)

	ctx, cancel := context.WithCancel(testcluster.Context(t, 5*time.Minute))
	var isOver atomic.Bool
	var clients sync.WaitGroup
	defer clients.Wait()
	defer cancel()
	for range 6 {
		clients.Go(func() {
			for !isOver.Load() {
				if err := r.turn(ctx); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	const kills, eventsBetween = 2, 100
	for range kills {
		await("events", events, events()+eventsBetween)
		leader := c.Leader()
		leader.Kill()
		watched.Store(c.Leader())
		await("events without "+leader.Name, events, events()+eventsBetween)
		leader.Start()
	}
	isOver.Store(true)
	clients.Wait()

	for name, history := range r.history {
		if result := porcupine.CheckOperationsTimeout(registerModel(), history, time.Minute); result != porcupine.Ok {
			t.Errorf("the %d operations on %s are %s", len(history), name, result)
		}
	}
	var want strings.Builder
	for _, revision := range slices.Sorted(maps.Keys(r.changes)) {
		fmt.Fprintln(&want, revision, r.changes[revision])
	}
	await("the last events", events, len(r.changes))
	if got := source.Stdout(); got != want.String() || connections() < 2 {
		t.Errorf("over %d connections, the EventSource has received\n%s\nbut the clients have made\n%s", connections(), got, &want)
	}
}
