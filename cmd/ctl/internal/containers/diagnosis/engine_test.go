package diagnosis

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"google.golang.org/grpc"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
)

// engine answers one call. Without responses, it stays silent.
type engine struct {
	grpc.ClientStream
	responses []*holdfast.ContainerResponse
}

func answering(output string) *engine {
	return &engine{responses: []*holdfast.ContainerResponse{{Begun: &holdfast.ContainerBegun{}}, {Stdout: []byte(output)}}}
}

func (e *engine) Open(ctx context.Context, _ ...grpc.CallOption) (holdfast.Containers_OpenClient, error) {
	if len(e.responses) == 0 {
		<-ctx.Done()
	}
	return e, ctx.Err()
}

func (e *engine) Send(*holdfast.ContainerRequest) error { return nil }

func (e *engine) Recv() (*holdfast.ContainerResponse, error) {
	if len(e.responses) == 0 {
		return nil, io.EOF
	}
	next := e.responses[0]
	e.responses = e.responses[1:]
	return next, nil
}

func (e *engine) RecvMsg(m any) error {
	next, err := e.Recv()
	if err == nil {
		*m.(*holdfast.ContainerResponse) = *next
	}
	return err
}

func TestAskEngine(t *testing.T) {
	const passed, failed, stopped = `{"ExitCode":0}`, `{"ExitCode":1,"Output":"no\n\u001b[31mdatabase\n"}`, `{"ExitCode":137}`
	checked := func(streak int, results ...string) string {
		return fmt.Sprintf(`{"Config":{"Env":["A=password"],"Healthcheck":{"Test":["CMD","check","password"]}},`+
			`"State":{"Health":{"Status":"unhealthy","FailingStreak":%d,"Log":[%s]}}}`, streak, strings.Join(results, ","))
	}

	for name, c := range map[string]struct{ answer, want string }{
		"a kill at the limit":         {`{"State":{"OOMKilled":true},"HostConfig":{"Memory":16777216}}`, "memory limit is 16 MiB"},
		"a kill without a limit":      {`{"State":{"OOMKilled":true}}`, "the node itself ran out"},
		"neither a kill nor a check":  {`{"State":{"Health":null}}`, "no out-of-memory kill\nthe container has no health check"},
		"a failed check":              {checked(3, failed), "unhealthy: the image's own health check failed with exit code 1"},
		"a check that the stop broke": {checked(4, failed, stopped), "printed:\n| no\n| database"},
		"a long stop":                 {checked(20, stopped), "exit code 137, and printed nothing"},
		"a healthy container's exit":  {checked(0, failed, passed), "passed when it last ran"},
		"too few failures":            {checked(1, passed, failed), "has not made the container unhealthy"},
		"an exit before any check":    {checked(0), "has not run"},
		"an empty result":             {checked(0, "null"), "has not run"},
		"an invalid answer":           {`[`, "answer is not valid"},
	} {
		findings, err := AskEngine(t.Context(), answering(c.answer), &api.Task{}, nil)
		lines := []string{fmt.Sprint(err)}
		for _, f := range findings {
			lines = append(lines, f.Lines()...)
		}

		if got := strings.Join(lines, "\n"); !strings.Contains(got, c.want) || strings.Contains(got, "password") {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestAskEngineGivesUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, err := AskEngine(t.Context(), &engine{}, &api.Task{}, nil)
		if !errkind.Is(err, errkind.DeadlineReached) || !strings.Contains(err.Error(), "gave up waiting for the engine after 1m30s") {
			t.Errorf("got %v", err)
		}
	})
}

func TestWatchUsage(t *testing.T) {
	const samples = `{"cpu_stats":{"system_cpu_usage":100}}` + "\n" +
		`{"precpu_stats":{"system_cpu_usage":100},"cpu_stats":{"system_cpu_usage":200,"online_cpus":2,"cpu_usage":{"total_usage":75}},` +
		`"memory_stats":{"usage":30,"limit":64,"stats":{"inactive_file":10}}}` + "\n"

	var got []Usage
	err := WatchUsage(t.Context(), answering(samples), "task", nil, func(u Usage) { got = append(got, u) })
	if want := []Usage{{CPUs: 1.5, Memory: 20, MemoryLimit: 64}}; !slices.Equal(got, want) || err == nil {
		t.Errorf("got %v and %v, want %v and an error", got, err, want)
	}
}
