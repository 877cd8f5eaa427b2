package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"
)

const members = 3

// system is a cluster under test.
type system interface {
	name() string
	// start starts the members in a folder, and returns when they serve.
	start(ctx context.Context, dir, gogc string) error
	// restart kills all members, and starts them again. It returns when a client can read.
	restart(ctx context.Context) error
	stop() error
	processes() []*exec.Cmd
	connect() (client, error)
}

// client is one connection to the leader. Its methods may be called by many goroutines.
type client interface {
	// create adds an object of about 512 bytes, which must not exist. It returns the key for get.
	create(ctx context.Context, name string) (key string, err error)
	// put is create without the check in systems that can do without it.
	put(ctx context.Context, name string) error
	// createAll adds many objects in one transaction. It returns their keys.
	createAll(ctx context.Context, names []string) (keys []string, err error)
	get(ctx context.Context, key string) error // linearizable
	list(ctx context.Context, prefix string, n int) error
	// listBytes is list for a program that does not decode the objects.
	listBytes(ctx context.Context, prefix string, n int) error
	// watch calls seen for each event of n watchers that all match the objects with a prefix. It returns once they watch.
	watch(ctx context.Context, prefix string, n int, seen func(events int)) error
	close() error
}

// filler makes an object about 512 bytes long.
var filler = strings.Repeat("x", 350) //nolint:gochecknoglobals // a constant

// buildManagerd builds the managerd of a source tree as make install does: with its profile, if it has one.
func buildManagerd(ctx context.Context, source, program string) (string, error) {
	const profile = "cmd/managerd/cpu.pgo"
	if _, err := os.Stat(filepath.Join(source, profile)); err != nil {
		return build(ctx, source, program, "./cmd/managerd")
	}
	return build(ctx, source, program, "-pgo", profile, "./cmd/managerd")
}

// build builds a command, in the folder of its module.
func build(ctx context.Context, module, program string, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, "go", append([]string{"build", "-trimpath", "-o", program}, args...)...)
	cmd.Dir = module
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("%w\n%s", err, out)
	}
	return program, nil
}

// member starts a member's process. The kernel kills it if this process dies.
func member(gogc, program string, args ...string) (*exec.Cmd, *output, error) {
	log := &output{}
	cmd := exec.Command(program, args...)
	cmd.Stdout, cmd.Stderr = log, log
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if gogc != "" {
		cmd.Env = append(os.Environ(), "GOGC="+gogc)
	}
	return cmd, log, cmd.Start()
}

// output is what a process has printed.
type output struct {
	mu   sync.Mutex
	text bytes.Buffer
}

// Write implements io.Writer.
func (o *output) Write(b []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.Write(b)
}

// String returns the end of the output.
func (o *output) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	const most = 2000
	return string(o.text.Bytes()[max(0, o.text.Len()-most):])
}

// kill ends processes, and waits for them.
func kill(all []*exec.Cmd) error {
	var errs []error
	for _, p := range all {
		if err := p.Process.Kill(); !errors.Is(err, os.ErrProcessDone) {
			errs = append(errs, err)
		}
	}
	for _, p := range all {
		p.Wait() //nolint:errcheck // it was killed
	}
	return errors.Join(errs...)
}

// ports returns free ports on the loopback address.
func ports(n int) ([]int, error) {
	var all []int
	for range n {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return nil, err
		}
		defer l.Close() //nolint:errcheck // it only held the port
		at, _ := l.Addr().(*net.TCPAddr)
		all = append(all, at.Port)
	}
	return all, nil
}

// wait tries until it succeeds.
func wait(ctx context.Context, what string, log *output, try func(ctx context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Minute)
	defer cancel()
	for {
		once, done := context.WithTimeout(ctx, 5*time.Second)
		err := try(once)
		done()
		if err == nil {
			return nil
		}
		select {
		case <-time.After(20 * time.Millisecond):
		case <-ctx.Done():
			return fmt.Errorf("waiting for %s: %w\n%s", what, err, log)
		}
	}
}

// usage returns the processor time and the resident memory of processes.
func usage(all []*exec.Cmd) (cpu time.Duration, resident int, err error) {
	const ticksPerSecond, pageSize = 100, 4096
	for _, p := range all {
		stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", p.Process.Pid))
		if err != nil {
			return 0, 0, err
		}
		fields := strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:]))
		for _, at := range []int{11, 12} { // user and system time
			ticks, err := strconv.Atoi(fields[at])
			if err != nil {
				return 0, 0, err
			}
			cpu += time.Duration(ticks) * time.Second / ticksPerSecond
		}
		pages, err := strconv.Atoi(fields[21])
		if err != nil {
			return 0, 0, err
		}
		resident += pages * pageSize
	}
	return cpu, resident / len(all), nil
}
