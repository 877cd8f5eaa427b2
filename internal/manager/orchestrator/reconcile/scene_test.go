package reconcile

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/internal/model/orchestration/task"
	"holdfast/manager/state/store"
)

// scene is the input of one pass, for the tests of single stages.
type scene struct {
	// tasks are separated by commas, the oldest first, and get the IDs t1, t2, …. Each is a slot, its node, its state and some traits:
	// "1@a running old, 1 new held". A global service has the slot 0.
	tasks string
	spec  specs
	with  with
}

type (
	specs []func(*api.ServiceSpec)
	with  []func(*fixture)
)

// pass returns the pass after stage 1.
func (s scene) pass(t *testing.T) *pass { return newPass(s.input(t)) }

func (s scene) input(t *testing.T) Input {
	f := withoutTasks(t, s.spec...)
	for text := range strings.SplitSeq(s.tasks, ", ") {
		if text != "" {
			f.Tasks = append(f.Tasks, f.parse(text))
		}
	}
	for _, change := range s.with {
		change(f)
	}
	return f.Input
}

// parse makes a task that was created ten minutes ago, and has had its state since.
func (f *fixture) parse(text string) *api.Task {
	words := strings.Fields(text)
	slot, node, _ := strings.Cut(words[0], "@")
	number, err := strconv.ParseUint(slot, 10, 64)
	if err != nil {
		f.t.Fatal(err)
	}
	f.created++
	since := f.ago(10 * time.Minute)
	t := &api.Task{
		ID: fmt.Sprint("t", f.created), Meta: api.Meta{CreatedAt: since, CreatedVersion: api.Version{Index: f.created}},
		ServiceID: f.Service.ID, Slot: number, NodeID: node, Spec: *f.Service.Spec.Task.Copy(), SlotState: &api.SlotState{},
		DesiredState: api.TaskState_RUNNING, JobIteration: f.Service.JobStatus.GetJobIteration(),
	}
	t.Status.State = api.TaskState(api.TaskState_value[strings.ToUpper(words[1])])
	switch {
	case words[1] == "unplaced":
		t.Status = api.TaskStatus{State: api.TaskState_PENDING, Err: "no suitable node"}
	case task.Running(t):
		t.RunningAt = since
	case task.Ended(t):
		t.RunningAt, t.EndedAt = since, since
	}
	traits := map[string]func(){
		"old":      func() { t.Spec = *earlierSpec(f) },
		"held":     func() { t.DesiredState = api.TaskState_READY },
		"stopped":  func() { t.DesiredState, t.SlotState.StopRequestedAt = api.TaskState_SHUTDOWN, f.ago(0) },
		"removed":  func() { t.DesiredState = api.TaskState_REMOVE },
		"final":    func() { t.DesiredState, t.SlotState.Final = api.TaskState_SHUTDOWN, true },
		"young":    func() { t.RunningAt = f.ago(time.Second) },
		"delayed":  func() { t.SlotState.NextStart = f.ago(-time.Minute) },
		"crashing": func() { t.SlotState.Crashes = transitCrashes + 1 },
		"moves":    func() { t.Moves = true },
		"waits":    func() { t.SlotState.Wait = api.SlotState_NODE_DOWN },
		"home=a":   func() { t.SlotState.Home, t.SlotState.HomeHostname = "a", "a" },
		"home=b":   func() { t.SlotState.Home, t.SlotState.HomeHostname = "b", "b" },
		"lastrun":  func() { t.JobIteration = &api.Version{} },
	}
	for _, word := range words[2:] {
		traits[word]()
	}
	return t
}

func (f *fixture) ago(d time.Duration) *types.Timestamp { return store.Timestamp(f.Now.Add(-d)) }

func earlierSpec(f *fixture) *api.TaskSpec {
	spec := f.Service.Spec.Task.Copy()
	spec.GetContainer().Image = "app:0"
	return spec
}

// rollingOut gives the service a rollout that began an hour ago, when all its slots ran.
func rollingOut(state api.UpdateStatus_UpdateState) func(*fixture) {
	return func(f *fixture) {
		progress := &api.UpdateProgress{IdleSlots: f.Service.Spec.GetReplicated().GetReplicas()}
		f.Service.UpdateStatus = &api.UpdateStatus{State: state, StartedAt: f.ago(time.Hour), Progress: progress}
		f.Service.RolledOut = &api.RolledOut{Task: earlierSpec(f)}
	}
}

func inUpdate(f *fixture)   { rollingOut(api.UpdateStatus_UPDATING)(f) }
func inPause(f *fixture)    { rollingOut(api.UpdateStatus_PAUSED)(f) }
func inRollback(f *fixture) { rollingOut(api.UpdateStatus_ROLLBACK_STARTED)(f) }

// inHold gives the service a rollout that has been held after its canaries for a minute.
func inHold(f *fixture) {
	inPause(f)
	f.Service.UpdateStatus.Canary = &api.CanaryStatus{HeldAt: f.ago(time.Minute)}
	f.Service.UpdateStatus.Progress.Hold = api.UpdateProgress_CANARY
}

func aIsDownFor(d time.Duration) func(*fixture) {
	return func(f *fixture) { f.nodes["a"].Status = api.NodeStatus{State: api.NodeStatus_DOWN, Since: f.ago(d)} }
}

func aIsDrained(f *fixture)      { f.nodes["a"].Spec.Availability = api.NodeSpec_DRAIN }
func aIsPaused(f *fixture)       { f.nodes["a"].Spec.Availability = api.NodeSpec_PAUSE }
func aIsRemoved(f *fixture)      { delete(f.nodes, "a") }
func aIsLabeled(f *fixture)      { label(f.nodes["a"]) }
func lacksDependency(f *fixture) { f.Dependency.Why = "waiting for db" }

func sticky(s *api.ServiceSpec) { s.Sticky = true }
func startFirst(s *api.ServiceSpec) {
	updates(api.UpdateConfig{Order: api.UpdateConfig_START_FIRST})(s)
}

func everywhere(s *api.ServiceSpec) { s.Mode = &api.ServiceSpec_Global{Global: &api.GlobalService{}} }

func globalJob(s *api.ServiceSpec) { s.Mode = &api.ServiceSpec_GlobalJob{GlobalJob: &api.GlobalJob{}} }

func completions(total, concurrent uint64) func(*api.ServiceSpec) {
	return func(s *api.ServiceSpec) {
		s.Mode = &api.ServiceSpec_ReplicatedJob{ReplicatedJob: &api.ReplicatedJob{TotalCompletions: total, MaxConcurrent: concurrent}}
	}
}

// stageCase is a row of a stage's table.
type stageCase[T comparable] struct {
	name  string
	scene scene
	want  T
}

// runStage compares what a function makes of each scene with what the table wants.
func runStage[T comparable](t *testing.T, cases []stageCase[T], stage func(*pass) T) {
	t.Helper()
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			if got := stage(c.scene.pass(t)); got != c.want {
				t.Errorf("got %+v, want %+v", got, c.want)
			}
		})
	}
}

// list joins what a function says about each item.
func list[T any](items []T, describe func(T) string) string {
	var all []string
	for _, item := range items {
		all = append(all, describe(item))
	}
	return strings.Join(all, ", ")
}

func currentID(s *slot) string {
	if s.current == nil {
		return "vacant"
	}
	return s.current.ID
}
