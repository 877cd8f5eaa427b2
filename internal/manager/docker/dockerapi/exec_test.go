package dockerapi_test

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"google.golang.org/grpc"

	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/errkind"
	"holdfast/internal/manager/docker/dockerapi"
	"holdfast/internal/manager/server/call"
	"holdfast/test/testcluster"
)

// commands is a Containers service whose commands print "o" and "e". It knows no user but the default one.
type commands struct {
	holdfast.UnimplementedContainersServer
}

func (*commands) Open(stream holdfast.Containers_OpenServer) error {
	first, err := stream.Recv()
	if err != nil {
		return err
	}
	result := &holdfast.ContainerResponse{Stdout: []byte("o"), Stderr: []byte("e"), Exit: &holdfast.ContainerExit{Code: 7}}
	switch exec := first.Begin.GetExec(); {
	case exec == nil:
		result = &holdfast.ContainerResponse{Stdout: []byte(`{"Id":"c"}`)}
	case exec.User != "":
		return errkind.Status(errkind.New(errkind.Invalid, "no user")).Err()
	case exec.TTY:
		result.Stdout, result.Stderr = []byte("oe"), nil
	}
	if err := stream.Send(&holdfast.ContainerResponse{Begun: &holdfast.ContainerBegun{}}); err != nil {
		return err
	}
	return stream.Send(result)
}

// startWithCommands serves Docker's API in front of commands.
func startWithCommands(t *testing.T) *front {
	dir := testcluster.ShortDir(t)
	f := &front{t: t, socket: filepath.Join(dir, "docker.sock"), base: "http://docker", log: &output{}}
	control, backend := must(net.Listen("unix", filepath.Join(dir, "control.sock"))), grpc.NewServer()
	holdfast.RegisterContainersServer(backend, &commands{})
	f.client = must(client.New(client.Options{Endpoints: []string{"unix://" + control.Addr().String()}}))
	server := dockerapi.New(dockerapi.Config{
		Client: f.client, State: func() dockerapi.State { return dockerapi.State{Serves: true, HasLeader: true} },
		Audit: func(e call.Event) { must(fmt.Fprintln(f.log, e.Method, e.Err)) }, Logger: slog.New(slog.DiscardHandler),
	})
	listener := must(net.Listen("unix", f.socket))
	var serving sync.WaitGroup
	serving.Go(func() { backend.Serve(control) })              //nolint:errcheck // it ends with Stop
	serving.Go(func() { server.Serve(t.Context(), listener) }) //nolint:errcheck // it ends with the test
	t.Cleanup(func() {
		_ = f.client.Close()
		backend.Stop()
		serving.Wait()
	})
	dial := func(context.Context, string, string) (net.Conn, error) { return net.Dial("unix", f.socket) }
	f.http = &http.Client{Timeout: testcluster.Timeout, Transport: &http.Transport{DialContext: dial}}
	return f
}

func TestExecOutput(t *testing.T) {
	t.Parallel()
	frame := func(stream byte, text string) string {
		return string([]byte{stream, 0, 0, 0, 0, 0, 0, byte(len(text))}) + text
	}
	const both, refusal = `"AttachStdout":true,"AttachStderr":true`, "error: no user\r\n"
	f := startWithCommands(t)
	for _, c := range []struct {
		create, start string
		status, exit  int
		want          string
	}{
		{both, `{}`, 200, 7, frame(1, "o") + frame(2, "e")},
		{both, `{"Tty":true}`, 200, 7, "o"},
		{both + `,"Tty":true`, `{}`, 200, 7, frame(1, "oe")},
		{both + `,"Tty":true`, `{"Tty":true}`, 200, 7, "oe"},
		{`"AttachStderr":true`, `{}`, 200, 7, frame(2, "e")},
		{`"Tty":true`, `{"Tty":true}`, 200, 7, ""},
		{`"User":"x"`, `{}`, 200, 126, frame(2, refusal)},
		{`"User":"x"`, `{"Tty":true}`, 200, 126, refusal},
		{`"User":"x"`, `{"Detach":true}`, 400, 126, `{"message":"no user"}` + "\n"},
	} {
		var created struct{ ID string }
		if err := json.Unmarshal([]byte(f.want("POST /containers/c/exec", `{"Cmd":["x"],`+c.create+"}", 201)), &created); err != nil {
			t.Fatal(err)
		}
		// An empty frame only checks that the client is still there.
		got := strings.ReplaceAll(f.want("POST /exec/"+created.ID+"/start", c.start, c.status), frame(1, ""), "")
		if got != c.want {
			t.Errorf("created with %s and started with %s: got %q, want %q", c.create, c.start, got, c.want)
		}
		f.want("GET /exec/"+created.ID+"/json", "", 200, fmt.Sprintf(`"ExitCode":%d`, c.exit))
	}
}

func TestPrivilegedExecIsAudited(t *testing.T) {
	t.Parallel()
	f := startWithCommands(t)
	f.want("POST /containers/c/exec", `{"Cmd":["x"],"Privileged":true}`, 403, "privileged")
	if log := f.log.String(); !strings.Contains(log, "POST /containers/c/exec a privileged exec") {
		t.Errorf("the audit log has %q", log)
	}
}
