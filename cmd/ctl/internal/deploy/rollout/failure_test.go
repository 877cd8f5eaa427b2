package rollout

import (
	"context"
	"io"
	"iter"
	"strings"
	"testing"

	"holdfast/api"
	"holdfast/internal/cli"
)

// brokenLogs sends one line that names the task, and then fails.
type brokenLogs struct{}

func (brokenLogs) ReadLogs(_ context.Context, q *api.SubscribeLogsRequest) iter.Seq2[*api.SubscribeLogsMessage, error] {
	return func(yield func(*api.SubscribeLogsMessage, error) bool) {
		line := api.LogMessage{Data: []byte("\x1b[2Jpanic in " + q.Selector.TaskIDs[0] + "\n")}
		if yield(&api.SubscribeLogsMessage{Messages: []api.LogMessage{line}}, nil) {
			yield(nil, io.ErrUnexpectedEOF)
		}
	}
}

func TestFailureShowsLogsAndNextSteps(t *testing.T) {
	const since = 10
	for name, c := range map[string]struct {
		update   api.UpdateStatus_UpdateState
		failedAt []uint64 // the revisions at which the tasks a and b have failed
		log      string
		hint     string
	}{
		"a failed update": {
			api.UpdateStatus_PAUSED,
			[]uint64{12, 11},
			"panic in a",
			"to see the logs: ctl service logs web; to roll back: ctl service rollback web",
		},
		"a failed rollback":  {api.UpdateStatus_ROLLBACK_PAUSED, []uint64{11, 12}, "panic in b", "to see the logs: ctl service logs web"},
		"an earlier failure": {api.UpdateStatus_COMPLETED, []uint64{9}, "", "the service was left as it is; for details: ctl service ps web"},
	} {
		s := newService("web", since)
		s.now = web(1)
		s.now.PreviousSpec, s.now.UpdateStatus = &api.ServiceSpec{}, &api.UpdateStatus{State: c.update, Message: "a message"}
		for i, revision := range c.failedAt {
			failed := newTask("ab"[i:i+1], 1, api.TaskState_FAILED)
			failed.Meta.Version.Index, s.tasks[failed.ID] = revision, failed
		}
		s.fail(nil, "a reason")
		(&waiter{services: map[string]*service{"web": s}}).addLogs(t.Context(), brokenLogs{}, true)
		var out strings.Builder
		cli.Report(&out, s.err)
		got := out.String()
		hasFrame := strings.HasPrefix(got, "error: service web: did not converge: a reason\n  0 of 1 tasks are running\n") &&
			strings.HasSuffix(got, c.log+"\nhint: "+c.hint+"\n")
		if !hasFrame || strings.Contains(got, "panic") != (c.log != "") || strings.Contains(got, "\x1b") {
			t.Errorf("%s: got\n%s", name, got)
		}
	}
}

func TestFailureSuggestsAskingTheEngine(t *testing.T) {
	for name, c := range map[string]struct {
		state        api.TaskState
		code         int32
		canAsk, want bool
	}{
		"a kill":                     {failure, 137, true, true},
		"a server that exits with 0": {api.TaskState_COMPLETE, 0, true, true},
		"an ordinary error":          {failure, 1, true, false},
		"a cluster without exec":     {failure, 137, false, false},
	} {
		ended := newTask("a", 1, c.state)
		ended.Meta.Version.Index = 1
		ended.Status.RuntimeStatus = &api.TaskStatus_Container{Container: &api.ContainerStatus{ContainerID: "c", ExitCode: c.code}}
		s := newService("web", 0)
		s.now, s.tasks["a"] = web(1), ended
		s.fail(nil, "a reason")
		(&waiter{services: map[string]*service{"web": s}}).addLogs(t.Context(), brokenLogs{}, c.canAsk)

		r := &release{number: 1, all: map[string]*api.Release{"r": {Number: 1}}}
		logs := &releaseLogs{reader: brokenLogs{}, canAsk: c.canAsk, byService: map[string]*taskLog{}}
		logs.fetch(t.Context(), r, []*service{s})

		for _, err := range []error{s.err, logs.addTo(r.error("has failed: service web: down", "a hint"))} {
			var out strings.Builder
			cli.Report(&out, err)
			if got := out.String(); strings.Contains(got, "why --ask-engine web") != c.want || !strings.Contains(got, "panic in a") {
				t.Errorf("%s: got\n%s", name, got)
			}
		}
	}
}

func TestWhyGivesRemedyAfterUnlock(t *testing.T) {
	rejected := with(newTask("a", 1, api.TaskState_REJECTED), running, "swarm is not active")
	lines, err := Why(t.Context(), nil, web(1), []*api.Task{rejected}, map[string]*api.Node{"na": node("na", api.NodeSpec_ACTIVE)})
	if got := strings.Join(lines, "\n"); err != nil || !strings.Contains(got, "run docker swarm unlock again") {
		t.Errorf("got %q, %v", got, err)
	}
}

// The rollback has removed the service by the time that the release's error is known.
func TestFailedReleaseShowsLogs(t *testing.T) {
	deployed := &api.Release{Number: 2, Meta: api.Meta{CreatedVersion: api.Version{Index: 10}}}
	r := &release{stack: "shop", number: 2, all: map[string]*api.Release{"r": deployed}}
	failedAt := func(name string, revision uint64) *service {
		s, failed := newService(name, 0), newTask(name, 1, api.TaskState_FAILED)
		failed.Meta.Version.Index, s.now, s.tasks[name] = revision, web(1), failed
		return s
	}
	logs := &releaseLogs{reader: brokenLogs{}, byService: map[string]*taskLog{}}
	logs.fetch(t.Context(), r, []*service{failedAt("migrate", 11), failedAt("earlier", 9), failedAt("unnamed", 12)})
	logs.fetch(t.Context(), r, nil)
	var out strings.Builder
	cli.Report(&out, logs.addTo(r.error("has failed: service migrate: exit 1; service earlier: down", "a hint")))
	if got := out.String(); strings.Count(got, "panic") != 1 || !strings.HasSuffix(got, "panic in migrate\nhint: a hint\n") {
		t.Errorf("got\n%s", got)
	}
}
