package simcluster

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc/test/bufconn"

	"holdfast/client"
	"holdfast/cmd/ctl/internal/cmd/ui/page"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/root"
	"holdfast/internal/cli"
)

// Interrupted is the exit code of a command that has outlasted its user's patience.
const Interrupted = 130

// Command is one call of ctl.
type Command struct {
	Line     string // the arguments, separated by spaces
	Stdin    string
	Environ  []string
	Patience time.Duration // after which the command is interrupted
}

// Result is what a command has done.
type Result struct {
	Code   int
	Output string // both streams
}

// Ctl runs a command as the program does.
func (c *Cluster) Ctl(cmd Command) Result {
	out := &output{}
	ctl := root.New(&command.Env{
		Streams: cli.Streams{In: strings.NewReader(cmd.Stdin), Out: out, Err: out}, Clock: time.Now, Dial: c.Manager.Dial,
		Environ: append([]string{"CTL_SOCKET=unix:///nonexistent/control.sock", "CTL_RESOLVE_IMAGE=never"}, cmd.Environ...),
	})
	ctl.SetArgs(strings.Fields(cmd.Line))

	ctx, interrupt := context.WithCancel(c.t.Context())
	defer time.AfterFunc(cmd.Patience, interrupt).Stop()
	defer interrupt()

	err := ctl.ExecuteContext(ctx)
	cli.Report(out, err)
	if ctx.Err() != nil {
		return Result{Code: Interrupted, Output: out.text.String()}
	}
	return Result{Code: cli.ExitCode(err), Output: out.text.String()}
}

// output collects both streams of a command.
type output struct {
	mu   sync.Mutex
	text strings.Builder
}

func (o *output) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.Write(p)
}

// Docker makes a request to Docker's API. It decodes the answer, unless answer is nil.
func (c *Cluster) Docker(method, path string, body, answer any) error {
	encoded, err := json.Marshal(body)
	if err != nil {
		return err
	}
	request, err := http.NewRequestWithContext(c.t.Context(), method, "http://docker"+path, bytes.NewReader(encoded))
	if err != nil {
		return err
	}
	request.Header.Set("Content-Type", "application/json")

	reply, err := c.docker.Do(request)
	if err != nil {
		return err
	}
	defer reply.Body.Close()

	switch text, err := io.ReadAll(reply.Body); {
	case reply.StatusCode >= http.StatusMultipleChoices:
		return fmt.Errorf("%s: %s", reply.Status, bytes.TrimSpace(text))
	case err != nil, answer == nil:
		return err
	default:
		return json.Unmarshal(text, answer)
	}
}

// Browse runs the web UI while visit uses it. The address of a view is base, followed by the view's name.
func (c *Cluster) Browse(visit func(browser *http.Client, base string) error) error {
	return c.BrowseWith(client.Options{Dial: c.Manager.Dial}, visit)
}

// BrowseWith is Browse with the options of the web UI's client. Their Dial must lead to the manager.
func (c *Cluster) BrowseWith(o client.Options, visit func(browser *http.Client, base string) error) error {
	o.Endpoints = []string{"unix:///m"}
	managers, err := client.New(o)
	if err != nil {
		return err
	}
	defer managers.Close()

	ctx, stop := context.WithCancel(c.t.Context())
	var serving sync.WaitGroup
	defer serving.Wait()
	defer stop()

	ui, err := page.New(ctx, page.Config{Client: managers, Clock: time.Now})
	if err != nil {
		return err
	}
	l := bufconn.Listen(16 << 10)
	serving.Go(func() { _ = ui.Serve(ctx, l) }) // the browser notices a failure

	dial := func(ctx context.Context, _, _ string) (net.Conn, error) { return l.DialContext(ctx) }
	browser := &http.Client{Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}}
	return visit(browser, ui.URL(&net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 80}))
}
