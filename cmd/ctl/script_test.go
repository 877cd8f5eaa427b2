package main

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/cli"
)

func TestMain(m *testing.M) {
	testscript.Main(m, map[string]func(){"ctl-process": main})
}

// noRegistry keeps ctl from looking up the made-up images of tests in real registries.
const noRegistry = "CTL_RESOLVE_IMAGE=never"

type fakeKey struct{}

// TestScripts runs each script in testdata against a new fake manager.
func TestScripts(t *testing.T) {
	testscript.Run(t, testscript.Params{
		Dir:                 "testdata",
		RequireExplicitExec: true,
		UpdateScripts:       os.Getenv("UPDATE_SCRIPTS") != "",
		Setup: func(e *testscript.Env) error {
			f := newFake()
			e.Values[fakeKey{}] = f
			socket := filepath.Join(e.WorkDir, "m.sock")
			stop, err := f.start(socket)
			if err != nil {
				return err
			}
			e.Defer(stop)
			e.Setenv("CTL_SOCKET", "unix://"+socket)
			e.Setenv("CTL_RESOLVE_IMAGE", "never")
			return nil
		},
		Cmds: map[string]func(*testscript.TestScript, bool, []string){
			"ctl": cmdCtl, "exits": exits, "fake": cmdFake, "fill": fill,
		},
	})
}

// clock returns the current time for ctl: five minutes after the first change of the fake.
func clock() time.Time { return time.Unix(1_700_000_300, 0) }

// cmdCtl implements "ctl ARG…", which runs ctl in this process and must succeed. Scripts use "exec ctl-process" for
// commands that read standard input or run in the background.
func cmdCtl(ts *testscript.TestScript, neg bool, args []string) {
	if neg {
		ts.Fatalf("say which exit code: exits CODE ARG…")
	}
	exits(ts, false, append([]string{"0"}, args...))
}

// exits implements "exits CODE ARG…", which runs ctl in this process and checks its exit code.
func exits(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) == 0 {
		ts.Fatalf("usage: exits CODE ARG…")
	}
	streams := cli.Streams{In: strings.NewReader(""), Out: ts.Stdout(), Err: ts.Stderr()}
	var environ []string
	for _, name := range []string{"CTL_SOCKET", "CTL_CERT", "CTL_CONTEXT", "XDG_CONFIG_HOME", "DOCKER_CONFIG", "CTL_RESOLVE_IMAGE"} {
		environ = append(environ, name+"="+ts.Getenv(name))
	}
	environ = append(environ, "DOCKER_HOST="+ts.Getenv("DOCKER_HOST"), "CTL_ADDR="+ts.Getenv("CTL_ADDR"))
	for _, name := range []string{"COMPOSE_PROJECT_NAME", "TOKEN"} {
		if value := ts.Getenv(name); value != "" { // an empty value is not the same as none
			environ = append(environ, name+"="+value)
		}
	}
	code := run(args[1:], streams, environ, clock)
	if strconv.Itoa(code) != args[0] {
		ts.Fatalf("exit code %d, want %s", code, args[0])
	}
}

// fill implements "fill SIZE FILE…", which writes files with one long line KEY=VALUE.
func fill(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: fill SIZE FILE…")
	}
	size, err := strconv.Atoi(args[0])
	ts.Check(err)
	for _, name := range args[1:] {
		ts.Check(os.WriteFile(ts.MkAbs(name), append([]byte("k="), bytes.Repeat([]byte("x"), size-2)...), 0o600))
	}
}

// cmdFake implements "fake COMMAND", which controls the fake manager:
//
//	fail KIND                 fail all calls with this kind of error
//	conflict N                fail the next N updates because of a conflict
//	task SERVICE SLOT STATE   create a task
//	issued                    print the number of client certificates that were issued
//	rival                     let alice deploy after the next read of a stack's history
//	staged                    print the staged objects, one line per request
//	watched N                 wait until N watches are in sync
//	end KIND…                 end one watch with each of these errors, after sending it all events
//	breaks N                  break the connection of the next N watches while they get the initial objects
func cmdFake(ts *testscript.TestScript, _ bool, args []string) {
	f := ts.Value(fakeKey{}).(*fake)
	f.mu.Lock()
	defer f.mu.Unlock()
	number := func(s string) int {
		n, err := strconv.Atoi(s)
		ts.Check(err)
		return n
	}
	switch args[0] {
	case "conflict":
		f.conflict = number(args[1])
	case "task":
		before := f.revision
		for _, s := range f.services {
			if s.Spec.Annotations.Name != args[1] {
				continue
			}
			t := &api.Task{
				ID: f.newID("task"), Meta: f.meta(), ServiceID: s.ID, Slot: uint64(number(args[2])),
				NodeID: f.nodes[0].ID, Spec: s.Spec.Task, ServiceAnnotations: s.Spec.Annotations, DesiredState: api.TaskState_RUNNING,
				Status: api.TaskStatus{State: api.TaskState(api.TaskState_value[args[3]])},
			}
			if s.Spec.Endpoint != nil {
				t.Endpoint = &api.Endpoint{Spec: s.Spec.Endpoint}
			}
			f.tasks = append(f.tasks, t)
			f.record(before, "")
		}
	case "end":
		for _, kind := range args[1:] {
			f.watches.ends = append(f.watches.ends, &errkind.Error{
				Kind: errkind.Kind(number(kind)), Now: f.floor, Msg: "told to end", Hint: "tell it not to",
			})
		}
		f.wake()
	case "breaks":
		f.watches.breaks = number(args[1])
	case "watched":
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		for f.watches.begun < number(args[1]) {
			ts.Check(f.wait(ctx))
		}
	case "unwatched":
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		for f.watches.open > 0 {
			ts.Check(f.wait(ctx))
		}
	case "rival":
		f.stacks.rival = true
	case "staged":
		for _, part := range f.stacks.parts {
			_, err := fmt.Fprintln(ts.Stdout(), part)
			ts.Check(err)
		}
	case "issued":
		_, err := fmt.Fprintln(ts.Stdout(), f.issued)
		ts.Check(err)
	case "fail":
		f.fail = errkind.New(errkind.Kind(number(args[1])), "told to fail").WithHint("tell it not to")
	default:
		ts.Fatalf("unknown %q", args[0])
	}
}
