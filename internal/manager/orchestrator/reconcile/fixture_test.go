package reconcile

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/internal/model/servicespec"
	"holdfast/manager/state/store"
)

// fixture is a service with one replica on the nodes a and b. The test plays the scheduler and the engines. Tasks get the IDs t1, t2, ….
type fixture struct {
	t *testing.T
	Input
	nodes       map[string]*api.Node
	created     uint64
	maxSlots    uint64
	unsupported string
	lacksSecret bool // earlier specs cannot run any more
	isAwaited   bool // another service waits for its completion
	last        Result
}

func newFixture(t *testing.T, options ...func(*api.ServiceSpec)) *fixture {
	f := withoutTasks(t, options...)
	f.settle()
	return f
}

func withoutTasks(t *testing.T, options ...func(*api.ServiceSpec)) *fixture {
	f := &fixture{t: t, nodes: map[string]*api.Node{}, maxSlots: 100}
	f.Input = Input{Cluster: f, Now: time.Unix(1e9, 0), Service: &api.Service{ID: "s", Spec: api.ServiceSpec{
		Mode: &api.ServiceSpec_Replicated{Replicated: &api.ReplicatedService{Replicas: 1}},
		Task: api.TaskSpec{Runtime: &api.TaskSpec_Container{Container: &api.ContainerSpec{Image: "app:1"}}},
	}}}
	f.Balancer = balancer{f}
	for _, id := range []string{"a", "b"} {
		f.nodes[id] = &api.Node{ID: id, Description: &api.NodeDescription{Hostname: id}, Status: api.NodeStatus{State: api.NodeStatus_READY}}
	}
	for _, option := range options {
		option(&f.Service.Spec)
	}
	if servicespec.IsJob(&f.Service.Spec) {
		f.Service.JobStatus, f.Service.JobRuns = &api.JobStatus{JobIteration: &api.Version{Index: 1}}, []*api.JobRun{{}}
	}
	return f
}

func (f *fixture) Node(id string) *api.Node        { return f.nodes[id] }
func (f *fixture) MaxSlots(*api.Service) uint64    { return f.maxSlots }
func (f *fixture) Unsupported(*api.Service) string { return f.unsupported }

func (*fixture) Rival(*api.Task) string { return "" }

func (*fixture) MustYield(*api.Task) bool { return false }

func (*fixture) IsVolumeDrained(string) bool { return false }

func (f *fixture) IsAwaitedAsComplete(*api.Service) bool { return f.isAwaited }

func (f *fixture) CanStillRun(string, *api.TaskSpec, *api.EndpointSpec) bool { return !f.lacksSecret }

func (f *fixture) Workers() []*api.Node {
	return slices.SortedFunc(maps.Values(f.nodes), func(a, b *api.Node) int { return cmp.Compare(a.ID, b.ID) })
}

// Evicts takes a constraint for the name of a label that the node must not have.
func (*fixture) Evicts(n *api.Node, p *api.Placement) bool {
	return slices.ContainsFunc(p.GetConstraints(), func(label string) bool { return n.Spec.Annotations.Labels[label] != "" })
}

func (f *fixture) Matches(n *api.Node, p *api.Placement) bool { return !f.Evicts(n, p) }

// settle reconciles and writes until the result is empty.
func (f *fixture) settle() {
	f.t.Helper()
	for range 5 {
		before := fmt.Sprint(f.Service, f.Tasks)
		if f.last = Service(f.Input); fmt.Sprint(f.Service, f.Tasks) != before {
			f.t.Fatal("the input was changed")
		}
		if len(f.last.Slots) == 0 && f.last.Service == nil {
			return
		}
		f.Service = cmp.Or(f.last.Service, f.Service)
		for _, slot := range f.last.Slots {
			for _, c := range slot.Tasks {
				f.write(c)
			}
		}
	}
	f.t.Fatalf("it keeps writing: %v", f.last)
}

func (f *fixture) write(c TaskChange) {
	switch i, t := slices.Index(f.Tasks, c.Old), c.New.Copy(); {
	case c.Old == nil:
		f.created++
		t.ID, t.Meta.CreatedVersion.Index = fmt.Sprint("t", f.created), f.created
		f.Tasks = append(f.Tasks, t)
	case c.New == nil:
		f.Tasks = slices.Delete(f.Tasks, i, i+1)
	default:
		f.Tasks[i] = t
	}
}

// pass lets time pass. The service is reconciled only when it has asked for that.
func (f *fixture) pass(d time.Duration) {
	f.t.Helper()
	end := f.Now.Add(d)
	for !f.last.Next.IsZero() && !f.last.Next.After(end) {
		f.Now = f.last.Next
		f.settle()
	}
	f.Now = end
}

func (f *fixture) task(id string) *api.Task {
	f.t.Helper()
	i := slices.IndexFunc(f.Tasks, func(t *api.Task) bool { return t.ID == id })
	if i < 0 {
		f.t.Fatalf("there is no %s in: %s", id, f)
	}
	return f.Tasks[i]
}

// report sets the states of tasks: "t1 running", "t1@a ready" to assign it, too, or "t1 unplaced".
func (f *fixture) report(reports ...string) {
	f.t.Helper()
	for _, report := range reports {
		where, state, _ := strings.Cut(report, " ")
		id, node, _ := strings.Cut(where, "@")
		t, now := f.task(id), store.Timestamp(f.Now)
		if node != "" {
			t.NodeID, t.AssignedAt = node, now
		}
		switch t.Status = (api.TaskStatus{State: api.TaskState(api.TaskState_value[strings.ToUpper(state)])}); {
		case state == "unplaced":
			t.Status = api.TaskStatus{State: api.TaskState_PENDING, Err: "no suitable node"}
		case t.Status.State == api.TaskState_RUNNING:
			t.RunningAt = now
		case t.Status.State > api.TaskState_RUNNING:
			t.EndedAt = now
		}
		f.settle()
	}
}

// change changes the spec, as a user does.
func (f *fixture) change(options ...func(*api.ServiceSpec)) {
	f.t.Helper()
	f.Service = f.Service.Copy()
	f.Service.UpdateStatus = nil
	for _, option := range options {
		option(&f.Service.Spec)
	}
	f.settle()
}

// nodeA changes the node a.
func (f *fixture) nodeA(change func(*api.Node)) {
	f.t.Helper()
	n := f.nodes["a"]
	before := n.Status.State
	change(n)
	n.Meta.Version.Index = f.created
	if n.Meta.UpdatedAt = store.Timestamp(f.Now); n.Status.State != before {
		n.Status.Since = n.Meta.UpdatedAt
	}
	f.settle()
}

func down(n *api.Node)  { n.Status.State = api.NodeStatus_DOWN }
func up(n *api.Node)    { n.Status.State = api.NodeStatus_READY }
func label(n *api.Node) { n.Spec.Annotations.Labels = map[string]string{"x": "1"} }

// String lists the tasks with their desired states, and what they wait for. The history limit is 0 unless a test sets it.
func (f *fixture) String() string {
	var all []string
	for _, t := range f.Tasks {
		text := t.ID + " " + strings.ToLower(t.DesiredState.String())
		if t.SlotState.GetFinal() {
			text += " final"
		} else if wait := t.SlotState.GetWait(); wait != api.SlotState_NOTHING {
			text += " " + strings.ToLower(wait.String())
		}
		all = append(all, text)
	}
	return strings.Join(all, ", ")
}

func (f *fixture) want(tasks string) {
	f.t.Helper()
	if got := f.String(); got != tasks {
		f.t.Fatalf("tasks: %s\nwant: %s", got, tasks)
	}
}

func (f *fixture) wantUpdate(state api.UpdateStatus_UpdateState) {
	f.t.Helper()
	if got := f.Service.UpdateStatus; got.GetState() != state {
		f.t.Fatalf("the update is %v, want %v; tasks: %s", got, state, f)
	}
}

func newImage(s *api.ServiceSpec) { s.Task.GetContainer().Image += "1" }
func never(s *api.ServiceSpec)    { s.NodeLoss = &api.NodeLoss{Wait: true} }
func noRestart(s *api.ServiceSpec) {
	s.Task.Restart = &api.RestartPolicy{Condition: api.RestartPolicy_NONE}
}

func oneJob(s *api.ServiceSpec) {
	s.Mode = &api.ServiceSpec_ReplicatedJob{ReplicatedJob: &api.ReplicatedJob{TotalCompletions: 1}}
}

func volume(s *api.ServiceSpec) {
	s.Task.GetContainer().Mounts = []*api.Mount{{Type: api.Mount_VOLUME, Source: "data"}}
}

func constrained(s *api.ServiceSpec) { s.Task.Placement = &api.Placement{Constraints: []string{"x"}} }

func replicas(n uint64) func(*api.ServiceSpec) {
	return func(s *api.ServiceSpec) { s.GetReplicated().Replicas = n }
}

func grace(d time.Duration) func(*api.ServiceSpec) {
	return func(s *api.ServiceSpec) { s.Task.GetContainer().StopGracePeriod = types.DurationProto(d) }
}

func restarts(delay time.Duration, attempts uint64, window time.Duration) func(*api.ServiceSpec) {
	return func(s *api.ServiceSpec) {
		s.Task.Restart = &api.RestartPolicy{
			Condition: api.RestartPolicy_ANY, Delay: types.DurationProto(delay), MaxAttempts: attempts, Window: types.DurationProto(window),
		}
	}
}

// updates sets an update config with a parallelism of 1.
func updates(c api.UpdateConfig) func(*api.ServiceSpec) {
	c.Parallelism = 1
	return func(s *api.ServiceSpec) { s.Update = &c }
}
