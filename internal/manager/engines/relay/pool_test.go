package relay

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/engines/dispatcher"
	"holdfast/internal/manager/engines/relay/tunnel"
	"holdfast/internal/model/id"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

const imageID = "sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"

// fixture is a pool whose engines are played by the test.
type fixture struct {
	*Pool
	t        *testing.T
	store    *store.MemoryStore
	assigned chan *assigned
	session  chan struct{}
	notices  chan string
}

// assigned is a relay that an engine has been given.
type assigned struct {
	image   string
	ticket  []byte
	reports chan *api.TaskStatus
	removed chan struct{}
}

func run(t *testing.T, test func(*fixture)) {
	synctest.Test(t, func(t *testing.T) {
		f := &fixture{t: t, assigned: make(chan *assigned, 2*maxRelays), session: make(chan struct{}), notices: make(chan string, 1)}
		f.store = storetest.NewLeader(t, "m", store.Options{Clock: time.Now}).Auto(true).Store
		f.Pool = NewPool(Config{
			Door: &Door{}, Root: f.store.Root, Addr: func() string { return "127.0.0.1:2377" }, Count: func(int) {}, Full: func() {},
			HostOf:  func(context.Context, string) (holdfast.RelaysClient, error) { return nil, nil },
			Program: func(string) ([]byte, error) { return []byte("program"), nil },
			Assign: func(_ string, u dispatcher.Unstored) (*dispatcher.Guest, error) {
				a := &assigned{u.Task.Spec.GetContainer().Image, u.Secrets[0].Spec.Data, make(chan *api.TaskStatus, 1), make(chan struct{})}
				f.assigned <- a
				return &dispatcher.Guest{Reports: a.reports, SessionEnded: f.session, Remove: func() { close(a.removed) }}, nil
			},
		})
		defer close(f.session)
		test(f)
	})
}

// task stores a running task, and its node if that is new.
func (f *fixture) task(node, architecture, image string) (t *api.Task) {
	_, err := f.store.Update(f.t.Context(), func(tx *store.Tx) (err error) {
		if store.Nodes.Get(tx, node) == nil {
			platform := &api.Platform{Os: "linux", Architecture: architecture}
			if _, err := store.Nodes.Create(tx, &api.Node{ID: node, Description: &api.NodeDescription{Platform: platform}}); err != nil {
				return err
			}
		}
		t, err = store.Tasks.Create(tx, &api.Task{
			ID: id.New(), NodeID: node, Status: api.TaskStatus{State: api.TaskState_RUNNING},
			Spec: api.TaskSpec{Runtime: &api.TaskSpec_Container{Container: &api.ContainerSpec{Image: image}}},
		})
		return err
	})
	if err != nil {
		f.t.Fatal(err)
	}
	return t
}

type acquired struct {
	relay   *Relay
	release func()
	err     error
}

func (f *fixture) acquire(t *api.Task) <-chan acquired {
	done := make(chan acquired, 1)
	go func() {
		r, release, err := f.Acquire(context.Background(), t, func(text string) { f.notices <- text })
		done <- acquired{r, release, err}
	}()
	return done
}

// knock shows a secret at the door. It returns nil if the secret is refused.
func (f *fixture) knock(secret []byte) net.Conn {
	near, far := net.Pipe()
	go near.Write(secret) //nolint:errcheck // admit reads it
	if f.cfg.Door.admit(far) != nil {
		return nil
	}
	return near
}

// connect plays a relay, whose engine answers every request with the ID of an image. It returns the relay's key.
func (f *fixture) connect(a *assigned) []byte {
	orders, key := f.knock(a.ticket), make([]byte, len(a.ticket))
	if _, err := io.ReadFull(orders, key); err != nil {
		f.t.Fatal(err)
	}
	go func() {
		for order := make([]byte, 1); ; {
			if _, err := orders.Read(order); err != nil {
				return
			}
			if order[0] == tunnel.Connect {
				go answer(f.knock(key))
			}
		}
	}()
	synctest.Wait()
	return key
}

func answer(conn net.Conn) {
	if conn == nil {
		return
	}
	defer conn.Close()
	if _, err := http.ReadRequest(bufio.NewReader(conn)); err == nil {
		fmt.Fprintf(conn, "HTTP/1.0 200 OK\r\n\r\n{\"Image\": %q}", imageID) //nolint:errcheck // the pool may be gone
	}
}

func isClosed(c <-chan struct{}) bool {
	synctest.Wait()
	select {
	case <-c:
		return true
	default:
		return false
	}
}

func TestTicketsAndKeys(t *testing.T) {
	run(t, func(f *fixture) {
		done := f.acquire(f.task("n", "x86_64", "app:1"))
		a := <-f.assigned
		if f.knock(make([]byte, len(a.ticket))) != nil {
			t.Error("a wrong ticket was accepted")
		}
		key := f.connect(a)
		if f.knock(a.ticket) != nil {
			t.Error("a ticket was accepted twice")
		}
		(<-done).release()
		<-a.removed
		if f.knock(key) != nil {
			t.Error("the key of a relay that has ended was accepted")
		}
	})
}

func TestOneRelayServesAllCallersUntilItIsUnused(t *testing.T) {
	run(t, func(f *fixture) {
		target := f.task("n", "aarch64", "app:1")
		first, second := f.acquire(target), f.acquire(target)
		a := <-f.assigned
		f.connect(a)
		(<-first).release()
		time.Sleep(time.Hour)
		(<-second).release()
		time.Sleep(idleTime - time.Second)
		(<-f.acquire(target)).release()
		if time.Sleep(idleTime - time.Second); isClosed(a.removed) || len(f.assigned) > 0 {
			t.Fatal("the relay was replaced or removed too early")
		}
		if time.Sleep(time.Second); !isClosed(a.removed) {
			t.Error("the relay was not removed")
		}
	})
}

func TestChoiceOfImage(t *testing.T) {
	run(t, func(f *fixture) {
		target, pinned := f.task("n", "x86_64", "app:1"), "other@"+imageID
		f.task("n", "x86_64", pinned)
		next := func(want string) *assigned {
			a := <-f.assigned
			if a.image != want {
				t.Errorf("the relay has the image %s, want %s", a.image, want)
			}
			return a
		}
		done := f.acquire(target)
		f.connect(next(pinned))
		(<-done).release()
		time.Sleep(time.Hour)
		done = f.acquire(target)
		next(imageID).reports <- &api.TaskStatus{State: api.TaskState_REJECTED, Err: "No such image"}
		f.connect(next(pinned))
		if err := (<-done).err; err != nil {
			t.Error(err)
		}
	})
}

func TestFailures(t *testing.T) {
	exited := func(code int32) *api.TaskStatus {
		return &api.TaskStatus{
			State: api.TaskState_FAILED, RuntimeStatus: &api.TaskStatus_Container{Container: &api.ContainerStatus{ExitCode: code}},
		}
	}
	for want, status := range map[string]*api.TaskStatus{
		"socket is not at /var/run/docker.sock":                 exited(tunnel.ExitNoEngine),
		"not permitted to use the engine's socket":              exited(tunnel.ExitDenied),
		"could not connect to the manager at 127.0.0.1:2377":    exited(tunnel.ExitUnreachable),
		"could not start the relay: denied by a plugin":         {State: api.TaskState_REJECTED, Err: "denied by a plugin"},
		"the registry of the image app:1 did not answer within": {State: api.TaskState_PREPARING},
		"its last state was starting":                           {State: api.TaskState_STARTING},
	} {
		run(t, func(f *fixture) {
			done := f.acquire(f.task("n", "x86_64", "app:1"))
			a := <-f.assigned
			a.reports <- status
			if err := (<-done).err; err == nil || !strings.Contains(err.Error(), want) || errkind.Hint(err) == "" {
				t.Errorf("got %v, want %q with a hint", err, want)
			}
			if !isClosed(a.removed) || f.knock(a.ticket) != nil {
				t.Errorf("%s: the relay or its ticket remains", want)
			}
			if told := len(f.notices) > 0; told != (status.State == api.TaskState_PREPARING) {
				t.Errorf("%s: a notice about the registry: %v", want, told)
			}
		})
	}
}

func TestOtherArchitecture(t *testing.T) {
	run(t, func(f *fixture) {
		err := (<-f.acquire(f.task("n", "s390x", "app:1"))).err
		if err == nil || !strings.Contains(err.Error(), "linux/s390x") || !strings.Contains(errkind.Hint(err), "ssh") || len(f.assigned) > 0 {
			t.Errorf("got %v", err)
		}
	})
}

func TestRelaysAreBounded(t *testing.T) {
	run(t, func(f *fixture) {
		var last *assigned
		var inUse acquired
		for i := range maxRelays {
			done := f.acquire(f.task(fmt.Sprint("n", i), "x86_64", "app:1"))
			last = <-f.assigned
			f.connect(last)
			inUse = <-done
		}
		another := f.task("another", "x86_64", "app:1")
		if err := (<-f.acquire(another)).err; !errkind.Is(err, errkind.Limit) {
			t.Fatalf("got %v, want a limit", err)
		}
		inUse.release()
		done := f.acquire(another)
		f.connect(<-f.assigned)
		if err := (<-done).err; err != nil || !isClosed(last.removed) {
			t.Errorf("the unused relay has not made room: %v", err)
		}
	})
}

func TestProgramIsSharedForAWhile(t *testing.T) {
	run(t, func(f *fixture) {
		loads := 0
		f.cfg.Program = func(architecture string) ([]byte, error) {
			loads++
			return []byte(architecture), nil
		}

		for _, want := range []int{2, 4} {
			for _, architecture := range []string{"amd64", "arm64", "amd64"} {
				if got, err := f.program(architecture); err != nil || string(got) != architecture {
					f.t.Errorf("%s: got %q, %v", architecture, got, err)
				}
			}
			if loads != want {
				f.t.Errorf("the programs were loaded %d times, want %d", loads, want)
			}
			time.Sleep(2 * idleTime)
		}
	})
}
