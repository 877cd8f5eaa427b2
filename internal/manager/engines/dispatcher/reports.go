package dispatcher

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/gogo/protobuf/types"
	"golang.org/x/time/rate"

	"holdfast/api"
	"holdfast/api/holdfast"
)

const (
	gatherReports = 100 * time.Millisecond // from the first report to the message to the leader
	gatherMany    = time.Second            // the same after a report of many tasks: each passes through several states, and only the last one is sent
	many          = 200                    // tasks in one report
	gatherBeats   = time.Second            // heartbeats can wait longer
	maxTasks      = 4000                   // in one report
)

// reports gathers what the workers of this manager report, and sends it to the leader.
type reports struct {
	send func(context.Context, *holdfast.WorkersReport) error
	wake chan struct{} // has a value if something cannot wait for gatherBeats
	// awaited has a value if a task runs or has ended. People and controllers wait for that, so it is sent at once while prompt allows.
	awaited chan struct{}
	prompt  *rate.Limiter
	steps   *rate.Limiter // allows the steps that need not wait

	mu      sync.Mutex
	nodes   map[string]*holdfast.NodeReport
	tasks   map[string]*holdfast.TaskReport
	due     map[string]time.Time // of the reports in tasks that wait
	volumes []*holdfast.VolumeReport
	waiting []chan error // for the outcome of the next report
}

func newReports(send func(context.Context, *holdfast.WorkersReport) error) *reports {
	const perSecond, burst = 2, 5
	return &reports{
		send: send, wake: make(chan struct{}, 1), awaited: make(chan struct{}, 1), prompt: rate.NewLimiter(perSecond, burst),
		nodes: map[string]*holdfast.NodeReport{}, tasks: map[string]*holdfast.TaskReport{},
		steps: rate.NewLimiter(stepsPerSecond, many), due: map[string]time.Time{},
	}
}

// alive notes that a worker is there, and the heartbeat period that it was told.
func (r *reports) alive(node string, period time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.nodes[node] == nil {
		r.nodes[node] = &holdfast.NodeReport{NodeID: node}
	}
	r.nodes[node].Period = types.DurationProto(period)
}

// begins reports that a worker has begun a session, and returns once the leader knows it.
func (r *reports) begins(ctx context.Context, n *holdfast.NodeReport) error {
	done := make(chan error, 1)
	r.mu.Lock()
	r.nodes[n.NodeID] = n
	r.waiting = append(r.waiting, done)
	r.mu.Unlock()
	r.hurry()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// task reports the status of a task. Only the last one of each task is sent.
func (r *reports) task(t *holdfast.TaskReport) {
	r.taskInDueTime(t)
	if t.Status.GetState() >= api.TaskState_RUNNING {
		signal(r.awaited)
	}
}

// taskInDueTime is like task, but never cuts short the wait for more reports.
func (r *reports) taskInDueTime(t *holdfast.TaskReport) {
	r.mu.Lock()
	r.add(t)
	delete(r.due, t.TaskID)
	r.mu.Unlock()
	r.hurry()
}

// step is like task, for a report that may wait: see isMereStep.
func (r *reports) step(t *holdfast.TaskReport) {
	if r.steps.Allow() {
		r.task(t)
		return
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	if r.tasks[t.TaskID] == nil { // otherwise it is due with the report that it replaces
		r.due[t.TaskID] = time.Now().Add(stepDelay)
	}
	r.add(t)
}

// withdrawRunning drops the report that a task runs, unless it was sent already.
func (r *reports) withdrawRunning(taskID string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.tasks[taskID].GetStatus().GetState() == api.TaskState_RUNNING {
		delete(r.tasks, taskID)
	}
}

// volume reports that a worker has unmounted a volume.
func (r *reports) volume(v *holdfast.VolumeReport) {
	r.mu.Lock()
	r.volumes = append(r.volumes, v)
	r.mu.Unlock()
	r.hurry()
}

// add keeps a report, unless it is out of date.
func (r *reports) add(t *holdfast.TaskReport) {
	if old := r.tasks[t.TaskID]; old == nil || old.NodeID != t.NodeID || supersedes(t.Status, old.Status) {
		r.tasks[t.TaskID] = t
	}
}

func (r *reports) hurry() { signal(r.wake) }

func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// gather waits for more reports.
func (r *reports) gather(ctx context.Context, pause time.Duration) {
	awaited := r.awaited
	for over := time.After(pause); ; awaited = nil {
		select {
		case <-awaited:
			if pause == gatherReports && r.prompt.Allow() {
				return
			}
		case <-over:
			return
		case <-ctx.Done():
			return
		}
	}
}

// run sends reports until ctx ends. It calls collect before each.
func (r *reports) run(ctx context.Context, collect func()) {
	ticker := time.NewTicker(gatherBeats)
	defer ticker.Stop()
	pause := gatherReports
	for ctx.Err() == nil {
		select {
		case <-r.wake:
			r.gather(ctx, pause)
			if ctx.Err() != nil {
				return
			}
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
		collect()
		report, waiting := r.take()
		pause = gatherReports
		if manyStart := r.steps.Tokens() < many/4; manyStart || len(report.Tasks) > many {
			pause = gatherMany
		}
		if len(report.Nodes)+len(report.Tasks)+len(report.Volumes) == 0 {
			continue
		}
		err := r.sendParts(ctx, report)
		for _, done := range waiting {
			done <- err
		}
		if err != nil {
			r.giveBack(report)
		}
	}
}

// sendParts sends a report in parts that are not too large for one message.
func (r *reports) sendParts(ctx context.Context, all *holdfast.WorkersReport) error {
	const most = 1 << 20
	part, size := &holdfast.WorkersReport{Volumes: all.Volumes}, 0
	next := func(n int) (err error) {
		size += n
		if size > most {
			err = r.send(ctx, part)
			part, size = &holdfast.WorkersReport{}, n
		}
		return err
	}
	for _, n := range all.Nodes {
		if err := next(n.Size()); err != nil {
			return err
		}
		part.Nodes = append(part.Nodes, n)
	}
	for _, t := range all.Tasks {
		if err := next(t.Size()); err != nil {
			return err
		}
		part.Tasks = append(part.Tasks, t)
	}
	return r.send(ctx, part)
}

// take returns what to send now.
func (r *reports) take() (*holdfast.WorkersReport, []chan error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	report, waiting := &holdfast.WorkersReport{Volumes: r.volumes}, r.waiting
	r.volumes, r.waiting = nil, nil
	select {
	case <-r.awaited: // it is about this report
	default:
	}
	for node, n := range r.nodes {
		report.Nodes = append(report.Nodes, n)
		delete(r.nodes, node)
	}
	now := time.Now()
	for task, t := range r.tasks {
		if r.due[task].After(now) {
			continue
		}
		if len(report.Tasks) == maxTasks {
			r.hurry()
			break
		}
		report.Tasks = append(report.Tasks, t)
		delete(r.tasks, task)
		delete(r.due, task)
	}
	slices.SortFunc(report.Tasks, func(a, b *holdfast.TaskReport) int { return a.Status.Timestamp.Compare(b.Status.Timestamp) })
	return report, waiting
}

// giveBack keeps the tasks and volumes of a report that failed for the next one. Workers that have begun a session got the error, and try
// again.
func (r *reports) giveBack(report *holdfast.WorkersReport) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.volumes = append(r.volumes, report.Volumes...)
	for _, t := range report.Tasks {
		delete(r.due, t.TaskID)
		if later := r.tasks[t.TaskID]; later == nil || later.NodeID == t.NodeID && !supersedes(later.Status, t.Status) {
			r.tasks[t.TaskID] = t
		}
	}
}
