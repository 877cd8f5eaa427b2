package supervisor

import (
	"errors"
	"io"
	"net"
	"os"
	"syscall"
	"time"

	"holdfast/internal/wire/supervised"
)

// The supervisor and the exec that runs the command are joined by a socket. The supervisor sends a byte for each signal. The exec sends one
// byte with the exit code, and the container ends when the exec has closed the socket.

const (
	// heartbeatSignal is a real-time signal that no image uses as its stop signal.
	heartbeatSignal = syscall.Signal(60)
	// abandonedGrace is how long a command that has lost its caller may take to stop.
	abandonedGrace = 10 * time.Second
)

// socketOf returns an abstract address, which needs no directory that can be written to.
func socketOf(jobID string) *net.UnixAddr {
	return &net.UnixAddr{Net: "unix", Name: "@holdfast-job-" + jobID}
}

// peerOf returns the PID at the other end of a socket. It is 0 for a process outside the container, which may share its network.
func peerOf(conn *net.UnixConn) (pid int32) {
	raw, err := conn.SyscallConn()
	if err != nil {
		return 0
	}
	raw.Control(func(fd uintptr) { //nolint:errcheck,gosec // pid then stays 0
		if peer, err := syscall.GetsockoptUcred(int(fd), syscall.SOL_SOCKET, syscall.SO_PEERCRED); err == nil {
			pid = peer.Pid
		}
	})
	return pid
}

// awaitCaller keeps the container running while its caller runs the command.
func awaitCaller(jobID string) int {
	signals := catchSignals()
	listener, err := net.ListenUnix("unix", socketOf(jobID))
	if err != nil {
		return fail(err)
	}

	joined := make(chan io.ReadWriter, 1)
	go func() {
		defer listener.Close() //nolint:errcheck // the command runs at most once
		for {
			conn, err := listener.AcceptUnix()
			if err != nil {
				return
			}
			if peerOf(conn) != 0 {
				joined <- conn
				return
			}
			conn.Close() //nolint:errcheck,gosec // nothing was written
		}
	}()

	code, err := supervise(joined, signals, reapOrphans)
	if err != nil {
		return fail(err)
	}
	return code
}

// supervise returns the command's exit code, or fails if the container must end without one.
func supervise(joined <-chan io.ReadWriter, signals <-chan os.Signal, reap func()) (int, error) {
	var command io.ReadWriter // nil until the exec has joined
	ended := make(chan int, 1)
	silence := time.NewTimer(supervised.Patience)
	defer silence.Stop()

	for {
		select {
		case command = <-joined:
			go func() { ended <- readExitCode(command) }()

		case code := <-ended:
			return code, nil

		case s := <-signals:
			switch {
			case s == heartbeatSignal:
				silence.Reset(supervised.Patience)
			case !isForCommand(s):
				reap()
			case command == nil:
				return 0, errors.New("the container was stopped before the command had started")
			default:
				sendSignal(command, s)
			}

		case <-silence.C:
			if command != nil {
				sendSignal(command, syscall.SIGTERM)
				select {
				case <-ended:
				case <-time.After(abandonedGrace):
				}
			}
			return 0, errors.New("the command was stopped, because its caller is gone")
		}
	}
}

func sendSignal(command io.Writer, s os.Signal) {
	if number, ok := s.(syscall.Signal); ok {
		command.Write([]byte{byte(number)}) //nolint:errcheck,gosec // the command may have ended
	}
}

func readExitCode(command io.Reader) int {
	answer, _ := io.ReadAll(command) // the connection is reset if the exec has left a signal unread
	if len(answer) != 1 {
		return exitSignal + int(syscall.SIGKILL) // nothing else ends the exec without an answer
	}
	return int(answer[0])
}

func reapOrphans() {
	for {
		if pid, _ := syscall.Wait4(-1, nil, syscall.WNOHANG, nil); pid <= 0 {
			return
		}
	}
}

// keepAlive passes the caller's heartbeats on to the supervisor.
func keepAlive() int {
	for buffer := make([]byte, 64); ; {
		if _, err := os.Stdin.Read(buffer); err != nil {
			return 0
		}
		if err := syscall.Kill(1, heartbeatSignal); err != nil {
			return fail(err)
		}
	}
}
