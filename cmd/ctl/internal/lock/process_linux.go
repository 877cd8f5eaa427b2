package lock

import (
	"os"
	"os/exec"
	"os/signal"
	"syscall"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"
)

// processes are a command and everything that it starts. They are found as the descendants of ctl. A process group would not do: children
// can leave it, and a command in a group of its own can neither use the terminal nor get the signals for the job.
type processes struct{ cmd *exec.Cmd }

// start starts a command. Until stop is called, ctl reaps the children that the command leaves behind.
func start(cmd *exec.Cmd) (p processes, stop func(), err error) {
	// A process whose parent exits becomes a child of ctl, so it stays a descendant.
	if err := unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0); err != nil {
		return p, nil, err
	}
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		return p, nil, err
	}
	p = processes{cmd}
	exited := make(chan os.Signal, 1)
	signal.Notify(exited, syscall.SIGCHLD)
	go func() {
		for range exited {
			p.reap()
		}
	}()
	return p, func() {
		signal.Stop(exited)
		close(exited)
	}, nil
}

// descendants returns the processes below ctl, with parents before their children.
func descendants() (found []procfs.ProcStat) {
	all, _ := procfs.AllProcs() // without /proc, only the command itself is known
	children := map[int][]procfs.ProcStat{}
	for _, p := range all {
		if s, err := p.Stat(); err == nil { // else it has exited
			children[s.PPID] = append(children[s.PPID], s)
		}
	}
	found = children[os.Getpid()]
	for i := 0; i < len(found); i++ {
		found = append(found, children[found[i].PID]...)
		delete(children, found[i].PID) // the list is no snapshot, so it could have a cycle
	}
	return found
}

// send sends a signal to all processes.
func (p processes) send(s os.Signal) {
	others := descendants() // first, because the command's children move when it exits
	p.cmd.Process.Signal(s) //nolint:errcheck,gosec // it may have ended
	for _, d := range others {
		if number, ok := s.(syscall.Signal); ok && d.PID != p.cmd.Process.Pid {
			syscall.Kill(d.PID, number) //nolint:errcheck,gosec // as above; one of another user is waited for
		}
	}
}

// areLeft reports whether a process has not been reaped yet.
func (p processes) areLeft() bool {
	p.reap()
	return len(descendants()) > 0
}

// reap collects the children that have exited, except for the command, whose result is for its Wait.
func (p processes) reap() {
	for _, d := range descendants() {
		if d.PPID == os.Getpid() && d.PID != p.cmd.Process.Pid {
			syscall.Wait4(d.PID, nil, syscall.WNOHANG, nil) //nolint:errcheck,gosec // it may still run
		}
	}
}

// isFromKeyboard reports whether a signal is one that the terminal sends to the command as well. Many programs take a second Ctrl-C as
// an order to skip their cleanup.
func isFromKeyboard(s os.Signal) bool {
	if s != os.Interrupt && s != syscall.SIGQUIT {
		return false
	}
	self, err := procfs.Self()
	if err != nil {
		return false
	}
	stat, err := self.Stat()
	return err == nil && stat.TPGID == stat.PGRP
}
