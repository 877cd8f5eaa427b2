package lock

import (
	"encoding/json"
	"errors"
	"os"
	"runtime"
	"slices"
	"strconv"
	"syscall"
	"time"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"
)

// The keeper is a second process of this program, between ctl and the command. Everything that the command starts stays below the keeper,
// and nothing else does. If ctl is killed, the keeper kills all of that, so that nothing runs on beside the next holder of the lock.
//
// Its arguments are the descriptor of a socket to ctl, the path of the command, and the command's arguments.
const keeperName = "holdfast-keeper"

// stopPoll is how often the keeper looks whether ctl is stopped. Two rounds must be over before the shortest lock can expire.
const stopPoll = 250 * time.Millisecond

// report is a message of the keeper. The first says how the command has started, and the second how it has ended.
type report struct {
	Error  string
	Status syscall.WaitStatus
}

// RunKeeper does the work of the keeper and exits, if this process was started as one. Otherwise it returns at once.
func RunKeeper() {
	if len(os.Args) < 4 || os.Args[0] != keeperName {
		return
	}
	descriptor, err := strconv.Atoi(os.Args[1])
	if err != nil {
		return
	}

	syscall.CloseOnExec(descriptor)
	keep(os.NewFile(uintptr(descriptor), "ctl"), os.Args[2], os.Args[3:])
	os.Exit(0)
}

// keep runs a command until ctl sends a byte, or is gone. It ignores errors of its reports, which only mean the latter.
func keep(ctl *os.File, path string, args []string) {
	reports := json.NewEncoder(ctl)
	go passOn(takeSignals(), os.Getppid())

	pid, err := startBelow(path, args)
	if err != nil {
		_ = reports.Encode(report{Error: err.Error()})
		return
	}
	_ = reports.Encode(report{})

	go func() {
		for {
			var status syscall.WaitStatus
			switch child, err := syscall.Wait4(-1, &status, 0, nil); {
			case errors.Is(err, syscall.ECHILD):
				return
			case child == pid:
				_ = reports.Encode(report{Status: status})
			}
		}
	}()

	isReleased := make(chan bool)
	go func() {
		n, _ := ctl.Read(make([]byte, 1))
		isReleased <- n > 0
	}()
	accompany(os.Getppid(), isReleased)
}

// accompany keeps the command's processes from running while ctl does not, and so cannot renew the lock. Ctrl-Z misses those that have
// left the job.
func accompany(ctl int, isReleased <-chan bool) {
	var stopped []procfs.ProcStat
	for wasStopped := false; ; {
		select {
		case released := <-isReleased:
			if !released {
				killAll(os.Getpid(), nil)
			}
			sendTo(stopped, syscall.SIGCONT)
			return
		case <-time.After(stopPoll):
		}

		// The first round is for programs that restore the terminal, and then stop by themselves.
		isNow := isStopped(statOf(ctl))
		if isNow && wasStopped {
			running := slices.DeleteFunc(descendants(os.Getpid(), nil), isStopped)
			running = slices.DeleteFunc(running, func(p procfs.ProcStat) bool { return syscall.Kill(p.PID, syscall.SIGSTOP) != nil })
			stopped = append(stopped, running...)
		} else if !isNow {
			sendTo(stopped, syscall.SIGCONT)
			stopped = nil
		}
		wasStopped = isNow
	}
}

func isStopped(p procfs.ProcStat) bool { return p.State == "T" }

// passOn gives ctl the signals that a command sends to its parent.
func passOn(signals <-chan os.Signal, ctl int) {
	for s := range signals {
		if number, ok := s.(syscall.Signal); ok && os.Getppid() == ctl {
			_ = syscall.Kill(ctl, number) // it may have just ended
		}
	}
}

// startBelow starts a command whose processes all stay descendants of this one.
func startBelow(path string, args []string) (pid int, _ error) {
	if err := adoptOrphans(); err != nil {
		return 0, err
	}

	runtime.LockOSThread() // the command is killed when the thread that has started it ends
	command, err := os.StartProcess(path, args, &os.ProcAttr{
		Files: []*os.File{os.Stdin, os.Stdout, os.Stderr}, Sys: &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL},
	})
	if err != nil {
		return 0, err
	}

	// The command stays in ctl's job. The keeper leaves it, so that it survives a SIGKILL for the whole job.
	//
	// It must leave the session, too. Otherwise, the command's exit could orphan the caller's process group, whose stopped processes would
	// then get SIGHUP from the kernel.
	_, err = syscall.Setsid()
	return command.Pid, err
}

// adoptOrphans makes this process the parent of any descendant whose own parent exits.
func adoptOrphans() error { return unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0) }

// killAll kills the descendants of a process, except for some children and theirs. It repeats that, since they may be starting others.
func killAll(root int, except []int) {
	for sendTo(descendants(root, except), syscall.SIGKILL) > 0 {
		time.Sleep(pollPause)
	}
}
