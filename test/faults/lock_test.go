package faults

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"
	"github.com/creack/pty"

	"holdfast/api"
	"holdfast/client"
	"holdfast/client/typed"
	"holdfast/errkind"
	"holdfast/test/testcluster"
)

// lockStep is an operation of the holder with a fencing token.
type lockStep struct {
	does  string // "acquire", "write" or "end"
	token uint64
}

// lockState has the token of the last holder.
type lockState struct {
	token  uint64
	isHeld bool
}

// lockModel allows one holder at a time, in the order of the tokens, which is the order of the queue. Only the holder's writes succeed.
func lockModel() porcupine.Model {
	return porcupine.Model{
		Init: func() any { return lockState{} },
		Step: func(state, input, _ any) (bool, any) {
			s, _ := state.(lockState)
			switch step, _ := input.(lockStep); step.does {
			case "acquire":
				return !s.isHeld && step.token > s.token, lockState{step.token, true}
			case "write":
				return s == lockState{step.token, true}, s
			default:
				return s == lockState{step.token, true}, lockState{token: step.token}
			}
		},
	}
}

// lockHistory is what the users of one lock have done.
type lockHistory struct {
	name     string
	isFenced bool
	began    time.Time
	newest   atomic.Uint64 // token
	turns    atomic.Int64
	late     atomic.Int64 // writes of former holders that were answered

	mu  sync.Mutex
	ops []porcupine.Operation
}

func (h *lockHistory) now() int64 { return int64(time.Since(h.began)) }

func (h *lockHistory) add(does string, token uint64, from, to int64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.ops = append(h.ops, porcupine.Operation{Input: lockStep{does, token}, Call: from, Return: to})
}

// turn takes the lock, writes, and releases it. Some holders stall instead: they lose their item, as through its expiry, and write only
// when another one has the lock.
func (h *lockHistory) turn(ctx context.Context, c *client.Client, m *typed.Mutex, table *typed.Table[uint64]) error {
	asked := h.now()
	held, err := m.Lock(ctx)
	if err != nil {
		return err
	}
	token, acquired := held.Revision(), h.now()
	h.add("acquire", token, asked, acquired)
	h.newest.Store(token)
	h.turns.Add(1)
	stalls := rand.N(10) == 0
	if stalls {
		_, err := c.Control().RemoveResource(ctx, &api.RemoveResourceRequest{ResourceID: held.ID()})
		for end := time.Now().Add(time.Second); err == nil && h.newest.Load() <= token && time.Now().Before(end); {
			time.Sleep(time.Millisecond)
		}
	}
	writing, isLate, at := ctx, h.newest.Load() > token, h.now()
	if h.isFenced {
		writing = held.Fence(ctx)
	}
	err = table.Create(writing, typed.Item[uint64]{Name: fmt.Sprint(h.name, token), Value: token})
	if err == nil {
		h.add("write", token, at, h.now())
	}
	if isLate && (err == nil || errors.Is(err, typed.ErrLost)) {
		h.late.Add(1)
	}
	closing := h.now()
	wasHeld := !stalls && held.Context().Err() == nil
	if held.Close() == nil && wasHeld {
		h.add("end", token, closing, h.now())
	} else { // it may have expired at any time, or will
		h.add("end", token, asked, math.MaxInt64)
	}
	return nil
}

// The control uses a second lock in the same cluster, whose holders do not fence their writes.
func TestLockIsLinearizable(t *testing.T) {
	t.Parallel()
	c := testcluster.NewNetwork(t, 3)
	ctx, stop := context.WithCancel(testcluster.Context(t, 5*time.Minute))
	fenced, control := &lockHistory{name: "fenced", isFenced: true, began: time.Now()}, &lockHistory{name: "control", began: time.Now()}
	var users sync.WaitGroup
	defer users.Wait()
	defer stop()
	for i, h := range []*lockHistory{fenced, fenced, fenced, fenced, fenced, control, control} {
		conn := c.Client(c.Members[i%3], c.Members[(i+1)%3], c.Members[(i+2)%3])
		table := openTable[uint64](t, conn, "result")
		m, err := typed.NewMutex(ctx, conn, h.name, 2*time.Second)
		if err != nil {
			t.Fatal(err)
		}
		users.Go(func() {
			for ctx.Err() == nil {
				if err := h.turn(ctx, conn, m, table); err != nil && ctx.Err() == nil && !errkind.Is(err, errkind.UnknownOutcome) {
					t.Error(err)
					return
				}
			}
		})
	}
	progress := func() {
		goal := fenced.turns.Load() + 40
		testcluster.Wait(t, "turns at the lock", func(context.Context) error {
			if n := fenced.turns.Load(); n < goal || fenced.late.Load() == 0 || control.late.Load() == 0 {
				return fmt.Errorf("%d of %d", n, goal)
			}
			return nil
		})
	}
	for _, fault := range []struct{ begin, end func(*testcluster.Member) }{
		{(*testcluster.Member).Kill, (*testcluster.Member).Start},
		{(*testcluster.Member).Pause, (*testcluster.Member).Resume},
		{func(m *testcluster.Member) { m.Connect(false) }, func(m *testcluster.Member) { m.Connect(true) }},
	} {
		progress()
		leader := c.Leader()
		fault.begin(leader)
		progress()
		fault.end(leader)
	}
	progress()
	stop()
	users.Wait()
	for h, want := range map[*lockHistory]porcupine.CheckResult{fenced: porcupine.Ok, control: porcupine.Illegal} {
		if got := porcupine.CheckOperationsTimeout(lockModel(), h.ops, time.Minute); got != want {
			t.Errorf("the %d operations of the lock %s are %s, want %s", len(h.ops), h.name, got, want)
		}
	}
}

func TestCtlLock(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t, 1)
	// hold returns once the script runs. It prints a line first.
	hold := func(script string) (cmd *exec.Cmd, out *bufio.Reader, stderr *strings.Builder) {
		cmd = c.CtlCommand(testcluster.Context(t, time.Minute), "lock", "--ttl", "2s", "door", "--", "sh", "-c", script)
		stderr = &strings.Builder{}
		cmd.Stderr = stderr
		pipe, err := cmd.StdoutPipe()
		if err == nil {
			err = cmd.Start()
		}
		out = bufio.NewReader(pipe)
		if err == nil {
			_, err = out.ReadString('\n')
		}
		if err != nil {
			t.Fatal(err, stderr)
		}
		return cmd, out, stderr
	}
	if r := c.CtlInput("in", "lock", "door", "--", "sh", "-c", `cat; [ "$CTL_LOCK_REVISION" -gt 0 ] && exit 7`); r.Code != 7 || r.Out != "in" {
		t.Errorf("got %+v", r)
	}
	for _, wrong := range [][]string{{"door", "true"}, {"door", "--", "no-such-program"}, {"--ttl", "0", "door", "--", "true"}} {
		if r := c.Ctl(append([]string{"lock"}, wrong...)...); r.Code != 2 {
			t.Errorf("%q: got %+v", wrong, r)
		}
	}

	// After a signal, the lock is held until the command has ended.
	first, _, _ := hold(`trap 'sleep 2; exit 5' TERM; echo; while :; do sleep 1; done`)
	if r := c.Ctl("--timeout", "1s", "lock", "door", "--", "echo", "ran"); r.Code == 0 || r.Out != "" {
		t.Errorf("while the lock is held, got %+v", r)
	}
	if err := errors.Join(first.Process.Signal(syscall.SIGTERM), first.Wait()); first.ProcessState.ExitCode() != 5 {
		t.Errorf("after SIGTERM: %v", err)
	}

	// The command ends before the next renewal could show that the lock is gone.
	ctl := c.CtlCommand(t.Context()).Args
	remove := strings.Join(ctl, " ") + " resource rm $(" + strings.Join(ctl, " ") + " resource ls -q -l .kind=lock-queue)"
	if r := c.Ctl("lock", "door", "--", "sh", "-c", remove); r.Code == 0 || !strings.Contains(r.Err, "the lock was lost") {
		t.Errorf("after the removal of the lock, got %+v", r)
	}

	second, out, stderr := hold(`trap '' TERM; echo; sleep 100; echo survived`)
	c.Members[0].Pause()
	defer c.Members[0].Resume()
	rest, _ := out.ReadString('\n') // it ends once the child has, too
	if err := second.Wait(); err == nil || rest != "" || !strings.Contains(stderr.String(), "the lock was lost") {
		t.Errorf("without a manager: %v, %q, %s", err, rest, stderr)
	}
}

// When ctl lock has ended, because of a signal or because the lock was lost, no process of its command is left to work beside the next
// holder. That holds however the command has started its children, with and without a terminal.
func TestLockedCommandLeavesNoProcess(t *testing.T) {
	t.Parallel()
	// Under nohup, ctl would inherit that SIGHUP is ignored. A child does not inherit a handler, so the test discards the signal instead.
	if signal.Ignored(syscall.SIGHUP) {
		signal.Notify(make(chan os.Signal, 1), syscall.SIGHUP)
	}
	const child = `sh -c 'echo >started; exec sleep 100'`
	for _, script := range []string{child + "; true", "setsid " + child + "; true", "(" + child + " &); sleep 100"} {
		t.Run(script, func(t *testing.T) {
			t.Parallel()
			c := testcluster.New(t, 1)
			for _, atTerminal := range []bool{false, true} {
				for _, sig := range []syscall.Signal{syscall.SIGTERM, syscall.SIGHUP, syscall.SIGKILL, 0} {
					if isLeft := endLocked(t, c, script, atTerminal, sig); isLeft {
						t.Errorf("a process is left; at a terminal: %v; signal: %d", atTerminal, sig)
					}
				}
			}
		})
	}
}

func TestLockWaitsOnlyForItsCommand(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t, 1)
	lock := strings.Join(c.CtlCommand(t.Context()).Args, " ") + " lock door -- sh -c "

	for name, row := range map[string]struct{ script, want string }{
		"the tee of a redirection is not waited for": {lock + `'kill -9 $$' > >(cat); echo code $?`, "code 137"},
		"a leftover process is named":                {lock + `'sleep 5 & kill -9 $$'; true`, "it has left: sleep (PID "},
		"a background process survives an exit":      {lock + `'(until [ -e go ]; do sleep 0.1; done; echo survived) &'; touch go`, "survived"},
		"the command inherits descriptors":           {lock + `'echo three >&3' 3>&1`, "three"},
		"a killed keeper leaves no process":          {lock + `'sleep 100 & kill -9 $PPID; wait'; echo code $?`, "code 137"},
	} {
		cmd := exec.CommandContext(testcluster.Context(t, time.Minute), "bash", "-c", row.script)
		cmd.Dir, cmd.WaitDelay = t.TempDir(), 20*time.Second
		if out, err := cmd.CombinedOutput(); err != nil || !strings.Contains(string(out), row.want) {
			t.Errorf("%s: %v: %s", name, err, out)
		}
	}
}

// The script has its own session, as under cron or systemd. Neither it nor its stopped child may get a signal when the command ends.
func TestLockLeavesItsCallerAlone(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t, 1)
	lock := strings.Join(c.CtlCommand(t.Context()).Args, " ") + " lock door -- "
	script := `sleep 100 & kill -STOP $!; ` + lock + `sleep 1 && grep State /proc/$!/status; kill -KILL $!`
	cmd := exec.CommandContext(testcluster.Context(t, time.Minute), "env", "--default-signal=HUP", "sh", "-c", script)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}

	if out, err := cmd.CombinedOutput(); err != nil || !strings.Contains(string(out), "T (stopped)") {
		t.Errorf("the script has ended with %v: %s", err, out)
	}
}

// Ctrl-Z and Ctrl-C also reach a process that has left the job, and Ctrl-C ends the script that has called ctl.
func TestLockAtTheKeyboard(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t, 1)
	lock := strings.Join(c.CtlCommand(t.Context()).Args, " ") + " lock --ttl 1m door -- "
	cmd := exec.CommandContext(testcluster.Context(t, time.Minute), "env", "--default-signal=INT", "bash", "-c",
		lock+`setsid sh -c 'echo $$ >pid; exec sleep 100'; exit 7`)
	cmd.Dir = t.TempDir()
	terminal, err := pty.Start(cmd)
	if err != nil {
		t.Fatal(err)
	}
	defer terminal.Close() //nolint:errcheck // the script has ended

	for _, step := range []struct {
		signal syscall.Signal
		state  string
	}{{0, "(sleep) S"}, {syscall.SIGSTOP, "(sleep) T"}, {syscall.SIGCONT, "(sleep) S"}} {
		errSignal := syscall.Kill(-cmd.Process.Pid, step.signal)
		testcluster.Wait(t, "the state "+step.state, func(context.Context) error {
			pid, errPID := os.ReadFile(filepath.Join(cmd.Dir, "pid"))
			stat, errStat := os.ReadFile(filepath.Join("/proc", strings.TrimSpace(string(pid)), "stat"))
			if !strings.Contains(string(stat), step.state) {
				return errors.Join(fmt.Errorf("it is %.40s", stat), errSignal, errPID, errStat)
			}
			return nil
		})
	}

	_, err = terminal.WriteString("\x03")
	if err := errors.Join(err, cmd.Wait()); cmd.ProcessState.Sys().(syscall.WaitStatus).Signal() != syscall.SIGINT {
		t.Errorf("the script has ended with %v", err)
	}
}

// endLocked runs a script under ctl lock, and sends ctl a signal. With the signal 0, ctl loses the lock instead. It reports whether a
// process of the script has outlived ctl.
func endLocked(t *testing.T, c *testcluster.Cluster, script string, atTerminal bool, sig syscall.Signal) (isLeft bool) {
	t.Helper()
	cmd := c.CtlCommand(testcluster.Context(t, time.Minute), "lock", "--ttl", "3s", "door", "--", "sh", "-c", script)
	// Each process inherits the end of a pipe, so that the other end shows when the last one has exited.
	exited, inherited, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer exited.Close() //nolint:errcheck // it is only read
	cmd.Dir, cmd.Stdout = t.TempDir(), inherited
	if atTerminal {
		control, terminal, err := pty.Open()
		if err != nil {
			t.Fatal(err)
		}
		defer control.Close()  //nolint:errcheck // nothing is written
		defer terminal.Close() //nolint:errcheck // as above
		cmd.Stdin = terminal
	}
	if err := errors.Join(cmd.Start(), inherited.Close()); err != nil {
		t.Fatal(err)
	}
	testcluster.Wait(t, "the child", func(context.Context) error {
		_, err := os.Stat(filepath.Join(cmd.Dir, "started"))
		return err
	})
	if sig == 0 {
		c.Members[0].Pause()
		defer c.Members[0].Resume()
	}
	if err := cmd.Process.Signal(sig); err != nil {
		t.Fatal(err)
	}
	if err := cmd.Wait(); err == nil {
		t.Error("ctl has succeeded")
	}
	if err := exited.SetReadDeadline(time.Now().Add(2 * time.Second)); err != nil {
		t.Fatal(err)
	}
	_, err = io.ReadAll(exited)
	return err != nil
}
