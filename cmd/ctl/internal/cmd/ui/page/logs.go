package page

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/deploy/rollout"
	"holdfast/errkind"
	"holdfast/internal/cli"
	"holdfast/internal/model/kinds"
)

// What the view of logs reads at most.
const (
	logTasks      = 10
	stackLogTasks = 50
	logLines      = 200  // of each task, unless the user asks for more
	logShown      = 2000 // lines in the view; a download has all
	logBytes      = 32 << 20
	logLineLength = 4000 // characters of a line in the view; a search and a download have all
	logWait       = 5 * time.Second
)

// lineOverhead is what a line counts against logBytes besides its text, so that empty lines have a limit too.
const lineOverhead = 64

// deepLogPause is the time between two refreshes with more than logLines. The engines send all lines again each time.
const deepLogPause = 10 * time.Second

// logDepths returns the numbers of lines of each task that the user can choose from.
func logDepths() []int { return []int{logLines, 1000, 5000} }

type logsView struct {
	Noun, Name   string // of the service or the stack; the noun is also its view, and the parameter that names it
	Task         string // empty for the newest ones
	Tasks, Tail  int
	Depths       []int
	Text         string // the search
	Lines        []logLine
	Read, Hidden int    // the lines before the search, and the older matches that the view has no room for
	Missing      string // why lines may be missing
	Pause        time.Duration

	failure error // of reading
}

// mayReadLogs is false for viewers, since containers print passwords, and for a followed swarm, whose engines talk to Docker's managers.
func (q *request) mayReadLogs() bool { return (!q.Viewer || q.grants.GetLogs()) && !q.Follows }

func logs(ctx context.Context, q *request) (v logsView, _ error) {
	v = logsView{Task: q.form.Get("task"), Text: q.form.Get("text"), Depths: logDepths()}
	services, limit, err := v.findSubject(ctx, q)
	if err != nil {
		return v, err
	}
	q.Section = v.Noun + "s"

	v.Tail, err = strconv.Atoi(cmp.Or(q.form.Get("lines"), strconv.Itoa(logLines)))
	if err != nil || !slices.Contains(v.Depths, v.Tail) {
		return v, errkind.Field("lines", "%q is not one of %v", q.form.Get("lines"), v.Depths)
	}
	if v.Tail > logLines {
		v.Pause, q.Pause = deepLogPause, deepLogPause
	}
	q.Title = "Logs of " + v.Name
	tasks, err := rollout.TasksOf(ctx, q.client, holdfast.Selector{ServiceIDs: services})
	if err != nil {
		return v, err
	}
	tasks = slices.DeleteFunc(tasks, func(t *api.Task) bool { return !mayHaveLogs(t) || v.Task != "" && t.ID != v.Task })
	tasks = newestOfEach(tasks, limit)
	if len(tasks) > 0 {
		v.read(ctx, q, tasks)
	}
	if errkind.Is(v.failure, errkind.NotAllowed) {
		return v, v.failure
	}
	v.search()
	if q.form.Has("download") {
		q.download = &download{v.Name + ".log", v.file()}
	}
	v.Hidden = max(0, len(v.Lines)-logShown)
	v.Lines = v.Lines[v.Hidden:]
	return v, nil
}

// findSubject returns the IDs of the services whose logs were asked for, and how many of their tasks to read.
func (v *logsView) findSubject(ctx context.Context, q *request) (ids []string, limit int, _ error) {
	stack := q.form.Get("stack")
	if stack == "" {
		s, err := resolve[*api.Service](ctx, q, kinds.Service(), "service")
		if err != nil {
			return nil, 0, err
		}
		v.Noun, v.Name = "service", s.Spec.Annotations.Name
		return []string{s.ID}, logTasks, nil
	}

	v.Noun, v.Name = "stack", stack
	selector := holdfast.Selector{Labels: map[string]string{kinds.StackLabel: stack}}
	services, err := command.FindAs[*api.Service](ctx, q.client, kinds.Service(), selector)
	if err == nil && len(services) == 0 {
		err = errkind.New(errkind.NotFound, "has no services").On("stack", stack)
	}
	for _, s := range services {
		ids = append(ids, s.ID)
	}
	return ids, stackLogTasks, err
}

// newestOfEach returns the newest tasks. The services take turns, so that one that keeps crashing does not crowd out the others. It
// reorders the tasks.
func newestOfEach(tasks []*api.Task, limit int) []*api.Task {
	slices.SortStableFunc(tasks, func(a, b *api.Task) int { return b.Meta.CreatedAt.Compare(a.Meta.CreatedAt) })

	turn, seen := map[*api.Task]int{}, map[string]int{}
	for _, t := range tasks {
		turn[t] = seen[t.ServiceID]
		seen[t.ServiceID]++
	}
	slices.SortStableFunc(tasks, func(a, b *api.Task) int { return cmp.Compare(turn[a], turn[b]) })
	return first(tasks, limit).First
}

// search keeps the lines that contain the text of the search.
func (v *logsView) search() {
	v.Read = len(v.Lines)
	v.Lines = slices.DeleteFunc(v.Lines, func(line logLine) bool { return !has(v.Text, line.Text) })
}

// file returns the lines for a download. Control characters are escaped, because the file may be printed in a terminal.
func (v *logsView) file() string {
	var b strings.Builder
	for _, line := range v.Lines {
		b.WriteString(timeOf(line.At).UTC().Format(time.RFC3339Nano) + " " + line.Task + " " + cli.Clean(line.Text) + "\n")
	}
	if v.Missing != "" {
		b.WriteString("Lines may be missing: " + cli.Clean(v.Missing) + "\n")
	}
	return b.String()
}

func (v *logsView) read(ctx context.Context, q *request, tasks []*api.Task) {
	ctx, cancel := context.WithTimeout(ctx, logWait)
	defer cancel()

	// Engines count the parts of a long line. One more part than is wanted shows that the first line may lack its beginning.
	parts := v.Tail + 1
	r := &api.SubscribeLogsRequest{Selector: &api.LogSelector{}, Options: &api.LogSubscriptionOptions{Tail: int64(-parts - 1)}}
	joiner := newLineJoiner(tasks)
	for _, t := range tasks {
		r.Selector.TaskIDs = append(r.Selector.TaskIDs, t.ID)
	}

	size := 0
	for m, err := range q.client.ReadLogs(ctx, r) {
		if err != nil {
			v.failure, v.Missing = err, err.Error()
			break
		}
		for i := range m.Messages {
			joiner.add(&m.Messages[i])
			size += len(m.Messages[i].Data) + lineOverhead
		}
		if size > logBytes {
			v.Missing = "the lines are too long"
			break
		}
	}
	v.Tasks, v.Lines = len(tasks), joiner.lines(parts)
}
