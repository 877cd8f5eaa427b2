package lock

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"syscall"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"
)

// processes are a command and everything that it starts. They are found as the descendants of the keeper. A process group would not do:
// children can leave it, and a command in a group of its own can neither use the terminal nor get the signals for the job.
type processes struct {
	keeper  *exec.Cmd
	socket  *os.File
	reports *json.Decoder
	foreign []int // the processes that ctl had before, such as the tee of a redirection
}

// start starts a command below a keeper. The result must be released.
func start(cmd *exec.Cmd) (group, error) {
	const self = "/proc/self/exe"
	if _, err := os.Stat(self); err != nil { // without /proc, only the command itself is known
		cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
		return startAlone(cmd)
	}
	if err := adoptOrphans(); err != nil { // in case the keeper is killed
		return nil, err
	}

	pair, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, err
	}
	p := &processes{keeper: cmd, socket: os.NewFile(uintptr(pair[0]), "keeper")}
	p.reports = json.NewDecoder(p.socket)
	for _, d := range descendants(os.Getpid(), nil) {
		p.foreign = append(p.foreign, d.PID)
	}

	// ExtraFiles would replace the descriptor 3, which the user may be passing to the command.
	cmd.Path, cmd.Args = self, append([]string{keeperName, strconv.Itoa(pair[1]), cmd.Path}, cmd.Args...)
	if _, err = unix.FcntlInt(uintptr(pair[1]), unix.F_SETFD, 0); err == nil {
		err = cmd.Start()
	}
	if err := errors.Join(err, syscall.Close(pair[1])); err != nil {
		return nil, errors.Join(err, p.socket.Close())
	}

	// If a signal has ended the keeper already, wait reports that.
	var started report
	if p.reports.Decode(&started) == nil && started.Error != "" {
		p.release()
		return nil, errors.New(started.Error)
	}
	return p, nil
}

func (p *processes) wait() exit {
	var ended report
	if p.reports.Decode(&ended) != nil { // somebody has killed the keeper, and with it the command
		killAll(os.Getpid(), p.foreign)
		return exit{signal: syscall.SIGKILL}
	}
	return exitOf(ended.Status)
}

func (p *processes) send(s os.Signal) {
	all := descendants(p.keeper.Process.Pid, nil)
	if isFromKeyboard(s) { // the terminal has sent it to ctl's job
		all = slices.DeleteFunc(all, func(d procfs.ProcStat) bool { return d.PGRP == syscall.Getpgrp() })
	}

	if number, ok := s.(syscall.Signal); ok {
		sendTo(all, number)
	}
}

func (p *processes) left() (names []string) {
	for _, d := range descendants(p.keeper.Process.Pid, nil) {
		names = append(names, fmt.Sprintf("%s (PID %d)", d.Comm, d.PID))
	}
	return names
}

// release ignores errors, since the keeper may be gone.
func (p *processes) release() {
	_, _ = p.socket.Write([]byte{0})
	_, _ = p.keeper.Wait(), p.socket.Close()
}

// descendants returns the running processes below one, with parents before their children. It leaves out some children, and theirs.
func descendants(root int, except []int) (found []procfs.ProcStat) {
	all, _ := procfs.AllProcs() // start has found /proc
	children := map[int][]procfs.ProcStat{}
	for _, p := range all {
		if s, err := p.Stat(); err == nil && !slices.Contains(except, s.PID) { // after an error, it has exited
			children[s.PPID] = append(children[s.PPID], s)
		}
	}

	found = children[root]
	for i := 0; i < len(found); i++ {
		found = append(found, children[found[i].PID]...)
		delete(children, found[i].PID) // the list is no snapshot, so it could have a cycle
	}
	return slices.DeleteFunc(found, func(s procfs.ProcStat) bool { return s.State == "Z" && s.NumThreads <= 1 })
}

// sendTo returns how many processes have got a signal. The others have ended, or belong to another user.
func sendTo(all []procfs.ProcStat, s syscall.Signal) (n int) {
	for _, p := range all {
		if syscall.Kill(p.PID, s) == nil {
			n++
		}
	}
	return n
}

// isFromKeyboard reports whether a signal is one that the terminal sends to the command as well. Many programs take a second Ctrl-C as
// an order to skip their cleanup.
func isFromKeyboard(s os.Signal) bool {
	if s != os.Interrupt && s != syscall.SIGQUIT {
		return false
	}
	self := statOf(os.Getpid())
	return self.PID != 0 && self.TPGID == self.PGRP
}

// statOf returns the state of a process, or the zero value if that cannot be read.
func statOf(pid int) (stat procfs.ProcStat) {
	if p, err := procfs.NewProc(pid); err == nil {
		stat, _ = p.Stat()
	}
	return stat
}
