package swarmkit

import (
	"bufio"
	"context"
	"crypto/tls"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
)

// connect starts a manager and connects to its control socket as swarmctl does. It returns the manager's remote address, too.
func connect(t *testing.T, initFlags ...string) (conn *grpc.ClientConn, remote string) {
	t.Helper()
	dir, err := os.MkdirTemp("", "hf") // the path of a unix socket must be short
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := os.RemoveAll(dir); err != nil {
			t.Error(err)
		}
	})
	program, socket := managerd(t), filepath.Join(dir, "s")
	state := []string{"--state-dir", filepath.Join(dir, "state")}
	run(t, program, slices.Concat([]string{"init", "--advertise-remote-api", "127.0.0.1:2377"}, state, initFlags)...)
	remote = start(t, exec.Command(program, append(state, "--listen-control-api", "unix://"+socket, "--listen-remote-api", "127.0.0.1:0")...))
	conn, err = grpc.NewClient("passthrough:///"+socket, // like swarmctl, which sends the socket's path as the server name
		grpc.WithContextDialer(func(ctx context.Context, path string) (net.Conn, error) {
			return (&net.Dialer{}).DialContext(ctx, "unix", path)
		}),
		grpc.WithTransportCredentials(credentials.NewTLS(&tls.Config{InsecureSkipVerify: true}))) //nolint:gosec // like swarmctl
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := conn.Close(); err != nil {
			t.Error(err)
		}
	})
	return conn, remote
}

// managerd returns the path of the binary, and builds it unless scripts/test has.
func managerd(t *testing.T) string {
	t.Helper()
	dir := os.Getenv("HOLDFAST_BIN")
	if dir == "" {
		dir = t.TempDir()
		run(t, "../../scripts/test-binaries", dir)
	}
	return filepath.Join(dir, "managerd")
}

func run(t *testing.T, program string, args ...string) {
	t.Helper()
	if out, err := exec.Command(program, args...).CombinedOutput(); err != nil {
		t.Fatalf("%s %q: %v\n%s", program, args, err, out)
	}
}

// start starts a manager, waits until it is ready, and stops it when the test ends. It returns the remote address.
func start(t *testing.T, manager *exec.Cmd) string {
	t.Helper()
	var log strings.Builder
	manager.Stderr = &log
	manager.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	stdout, err := manager.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := manager.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := manager.Process.Signal(syscall.SIGTERM); err != nil {
			t.Error(err)
		}
		if err := manager.Wait(); err != nil {
			t.Errorf("managerd: %v", err)
		}
		if t.Failed() {
			t.Logf("the log of managerd:\n%s", log.String())
		}
	})
	line, err := bufio.NewReader(stdout).ReadString('\n')
	_, remote, ok := strings.Cut(strings.TrimSpace(line), " remote=")
	if !ok {
		t.Fatalf("managerd printed %q instead of its ready line, %v", line, err)
	}
	return remote
}
