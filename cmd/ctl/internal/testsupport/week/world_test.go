package week

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/root"
	"holdfast/internal/encoding/clusterformat"
	"holdfast/internal/terminal/cli"
	"holdfast/test/managertest"
)

// world is a cluster with three engines, and what the model knows about it.
type world struct {
	t       *testing.T
	manager *managertest.Manager
	docker  *http.Client
	began   time.Time

	mu         sync.Mutex
	engines    []*engine
	containers []*container // all that have ever started
	transcript []string
	failure    string // the first one
	model
}

func newWorld(t *testing.T, s setting) *world { return newWorldInFormat(t, s, clusterformat.Newest) }

func newWorldInFormat(t *testing.T, s setting, format uint32) *world {
	names := []string{"n1", "n2", "n3"}
	w := &world{t: t, manager: managertest.NewInFormat(t, format, names...), began: time.Now(), model: newModel(s)}
	w.docker = &http.Client{Transport: &http.Transport{DialContext: w.manager.DialDocker, DisableKeepAlives: true}}
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	for _, name := range names {
		w.engines = append(w.engines, &engine{name: name, tasks: map[string]*container{}, secrets: map[string]string{}})
	}
	for _, e := range w.engines {
		running.Go(func() { w.runEngine(t.Context(), e) })
	}
	time.Sleep(2 * time.Second)
	return w
}

// locked runs a function that reads or changes the engines or the model.
func (w *world) locked(do func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	do()
}

// note adds to the transcript. The caller holds the lock, as for fail.
func (w *world) note(format string, args ...any) {
	w.transcript = append(w.transcript, fmt.Sprintf("%6.1fs  ", time.Since(w.began).Seconds())+fmt.Sprintf(format, args...))
}

func (w *world) fail(format string, args ...any) {
	if w.failure == "" {
		w.failure = fmt.Sprintf(format, args...)
		w.note("FAILURE: %s", w.failure)
	}
}

// running returns the containers of a service that run on engines which the managers can reach.
func (w *world) running(service string) (all []*container) {
	for _, c := range w.containers {
		if c.service == service && c.runs() && !w.engine(c.node).cutOff {
			all = append(all, c)
		}
	}
	return all
}

func (w *world) engine(name string) *engine {
	return w.engines[slices.IndexFunc(w.engines, func(e *engine) bool { return e.name == name })]
}

// outcome is what a command has done.
type outcome struct {
	code   int
	output string
	took   time.Duration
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

// patience is when the operator interrupts a command. That is after a release has missed its deadline.
const patience = 11 * time.Minute

// ctl runs a command as the program does, but without a transcript or a check.
func (w *world) ctl(line, stdin string) outcome {
	out, began := &output{}, time.Now()
	ctl := root.New(&command.Env{
		Streams: cli.Streams{In: strings.NewReader(stdin), Out: out, Err: out}, Clock: time.Now, Dial: w.manager.Dial,
		Environ: []string{"CTL_SOCKET=unix:///nonexistent/control.sock", "KEY=" + w.file.key, "NEW_KEY=second"},
	})
	ctl.SetArgs(strings.Fields(line))
	ctx, interrupt := context.WithCancel(w.t.Context())
	defer time.AfterFunc(patience, interrupt).Stop()
	defer interrupt()
	err := ctl.ExecuteContext(ctx)
	cli.Report(out, err)
	if ctx.Err() != nil {
		return outcome{130, out.text.String(), time.Since(began)}
	}
	return outcome{cli.ExitCode(err), out.text.String(), time.Since(began)}
}

// call makes a request to Docker's API, and decodes the answer.
func (w *world) call(method, path string, body, answer any) error {
	encoded, err := json.Marshal(body)
	if err != nil {
		return err
	}
	request, err := http.NewRequestWithContext(w.t.Context(), method, "http://docker"+path, bytes.NewReader(encoded))
	if err != nil {
		return err
	}
	request.Header.Set("Content-Type", "application/json")
	reply, err := w.docker.Do(request)
	if err != nil {
		return err
	}
	defer reply.Body.Close()
	if reply.StatusCode >= 300 {
		text, _ := io.ReadAll(reply.Body)
		return fmt.Errorf("%s: %s", reply.Status, bytes.TrimSpace(text))
	}
	return json.NewDecoder(reply.Body).Decode(answer)
}

// spec is the part of a service that the model looks at.
type spec struct {
	image, secretID string
	replicas        int
}

// inspect reads a service through Docker's API.
func (w *world) inspect(name string) spec {
	var s struct {
		Spec struct {
			Mode         struct{ Replicated struct{ Replicas int } }
			TaskTemplate struct {
				ContainerSpec struct {
					Image   string
					Secrets []struct{ SecretID string }
				}
			}
		}
	}
	if err := w.call(http.MethodGet, "/services/"+name, nil, &s); err != nil {
		w.locked(func() { w.fail("inspect %s: %v", name, err) })
	}
	c := s.Spec.TaskTemplate.ContainerSpec
	found := spec{image: c.Image, replicas: s.Spec.Mode.Replicated.Replicas}
	for _, ref := range c.Secrets {
		found.secretID = ref.SecretID
	}
	return found
}

// updateWithDocker does what docker service update does.
func (w *world) updateWithDocker(name, query string, edit func(spec map[string]any)) outcome {
	var s struct {
		Version struct{ Index uint64 }
		Spec    map[string]any
	}
	err := w.call(http.MethodGet, "/services/"+name, nil, &s)
	if err == nil {
		edit(s.Spec)
		err = w.call(http.MethodPost, fmt.Sprintf("/services/%s/update?version=%d%s", name, s.Version.Index, query), s.Spec, new(any))
	}
	if err != nil {
		return outcome{code: 1, output: err.Error()}
	}
	return outcome{}
}

// object returns a part of a JSON object.
func object(in map[string]any, path ...string) map[string]any {
	for _, key := range path {
		in, _ = in[key].(map[string]any)
	}
	return in
}
