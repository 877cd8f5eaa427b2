package page

import (
	"context"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/cmd/ctl/internal/rollout"
	"holdfast/internal/kinds"
)

// What the view of logs reads at most.
const (
	logTasks     = 10
	logLines     = 200 // of each task
	logLineBytes = 4 << 10
	logWait      = 5 * time.Second
)

type logsView struct {
	Service, Task string // the task is empty for the newest ones
	Tasks, Tail   int
	Lines         []logLine
	Missing       string // why lines may be missing
}

type logLine struct {
	At         *types.Timestamp
	Task, Text string
	Stderr     bool
}

// mayReadLogs is false for viewers, since containers print passwords, and for a followed swarm, whose engines talk to Docker's managers.
func (q *request) mayReadLogs() bool { return !q.Viewer && !q.Follows }

func logs(ctx context.Context, q *request) (v logsView, _ error) {
	q.Section = "services"
	s, err := resolve[*api.Service](ctx, q, kinds.Service(), "service")
	if err != nil {
		return v, err
	}
	v = logsView{Service: s.Spec.Annotations.Name, Task: q.form.Get("task"), Tail: logLines}
	q.Title = "Logs of " + v.Service
	tasks, err := rollout.TasksOf(ctx, q.client, holdfast.Selector{ServiceIDs: []string{s.ID}})
	if err != nil {
		return v, err
	}
	tasks = slices.DeleteFunc(tasks, func(t *api.Task) bool { return !mayHaveLogs(t) || v.Task != "" && t.ID != v.Task })
	slices.SortStableFunc(tasks, func(a, b *api.Task) int { return b.Meta.CreatedAt.Compare(a.Meta.CreatedAt) })
	if tasks = first(tasks, logTasks).First; len(tasks) > 0 {
		v.read(ctx, q, tasks)
	}
	return v, nil
}

func (v *logsView) read(ctx context.Context, q *request, tasks []*api.Task) {
	const shortID = 6
	ctx, cancel := context.WithTimeout(ctx, logWait)
	defer cancel()
	r := &api.SubscribeLogsRequest{Selector: &api.LogSelector{}, Options: &api.LogSubscriptionOptions{Tail: -logLines - 1}}
	names := map[string]string{}
	for _, t := range tasks {
		r.Selector.TaskIDs = append(r.Selector.TaskIDs, t.ID)
		names[t.ID] = taskName(t) + "." + t.ID[max(0, len(t.ID)-shortID):]
	}
	v.Tasks = len(tasks)
	colours := regexp.MustCompile("\x1b\\[[0-9;]*m")
	for m, err := range q.client.ReadLogs(ctx, r) {
		if err != nil {
			v.Missing = err.Error()
			break
		}
		for _, line := range m.Messages {
			text := strings.TrimRight(string(line.Data[:min(len(line.Data), logLineBytes)]), "\r\n")
			if text = strings.ReplaceAll(colours.ReplaceAllString(text, ""), "\t", "    "); len(line.Data) > logLineBytes {
				text += "…"
			}
			v.Lines = append(v.Lines, logLine{line.Timestamp, names[line.Context.TaskID], text, line.Stream == api.LogStreamStderr})
		}
		if len(v.Lines) > 2*logTasks*logLines { // a long line comes in many parts
			v.Missing = "the lines are too long"
			break
		}
	}
	slices.SortStableFunc(v.Lines, func(a, b logLine) int { return timeOf(a.At).Compare(timeOf(b.At)) })
}
