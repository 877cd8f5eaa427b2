package task

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/internal/model/orchestration/taskreason"
)

func TestPredicates(t *testing.T) {
	down := &api.Node{Status: api.NodeStatus{State: api.NodeStatus_DOWN}}
	predicates := map[string]func(*api.Task) bool{
		"assigned": Assigned, "complete": Complete, "current": Current, "ended": Ended, "exited": Exited, "failed": Failed, "final": Final,
		"held": Held, "live": Live, "on-node": OnNode, "running": Running, "starting": Starting, "unplaced": Unplaced,
		"unreplaced": Unreplaced, "unsupported": Unsupported, "wanted": Wanted,
	}
	final := &api.SlotState{Final: true}
	for _, c := range []struct {
		desired, state, err string
		slot                *api.SlotState
		want                string
	}{
		{"RUNNING", "NEW", "", nil, "current live wanted"},
		{"RUNNING", "NEW", "no cluster volumes", nil, "current live unsupported wanted"},
		{"READY", "NEW", "", &api.SlotState{Wait: api.SlotState_UNSUPPORTED}, "current held live unsupported wanted"},
		{"READY", "NEW", "waits for db", nil, "current held live wanted"},
		{"RUNNING", "PENDING", "no node", nil, "current live unplaced wanted"},
		{"READY", "READY", "", nil, "assigned current held live on-node starting wanted"},
		{"READY", "REJECTED", "", nil, "assigned current ended exited failed held wanted"},
		{"RUNNING", "RUNNING", "a note", nil, "assigned current live on-node running wanted"},
		{"COMPLETE", "RUNNING", "", nil, "assigned current live on-node running wanted"},
		{"COMPLETE", "COMPLETE", "", nil, "assigned complete current ended exited unreplaced wanted"},
		{"RUNNING", "FAILED", "", nil, "assigned current ended exited failed unreplaced wanted"},
		{"RUNNING", "ORPHANED", "", nil, "assigned current ended wanted"},
		{"SHUTDOWN", "RUNNING", "", nil, "assigned on-node running"},
		{"SHUTDOWN", "FAILED", "", nil, "assigned ended exited failed"},
		{"SHUTDOWN", "FAILED", "", final, "assigned current ended exited failed final unreplaced"},
		{"REMOVE", "FAILED", "", final, "assigned ended exited failed"},
	} {
		task := &api.Task{
			DesiredState: api.TaskState(api.TaskState_value[c.desired]), SlotState: c.slot,
			Status: api.TaskStatus{State: api.TaskState(api.TaskState_value[c.state]), Err: c.err},
		}
		holds := slices.DeleteFunc(slices.Sorted(maps.Keys(predicates)), func(name string) bool { return !predicates[name](task) })
		if got := strings.Join(holds, " "); got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
		if Up(task, down) || Up(task, &api.Node{}) != Running(task) || Lost(task, down) != OnNode(task) || Lost(task, nil) {
			t.Errorf("%+v: Up or Lost does not follow the node", c)
		}
	}
}

func TestHasLocalVolume(t *testing.T) {
	volume := func(driver, fileSystem string) *api.Mount {
		config := &api.Driver{Name: driver, Options: map[string]string{"type": fileSystem}}
		return &api.Mount{Type: api.Mount_VOLUME, Source: "data", VolumeOptions: &api.Mount_VolumeOptions{DriverConfig: config}}
	}
	for name, c := range map[string]struct {
		mount *api.Mount
		want  bool
	}{
		"named":     {&api.Mount{Type: api.Mount_VOLUME, Source: "data"}, true},
		"anonymous": {&api.Mount{Type: api.Mount_VOLUME}, false},
		"bind":      {&api.Mount{Type: api.Mount_BIND, Source: "/data"}, false},
		"a disk":    {volume("local", "ext4"), true},
		"NFS":       {volume("local", "nfs"), false},
		"a plugin":  {volume("rexray", ""), false},
	} {
		spec := &api.TaskSpec{Runtime: &api.TaskSpec_Container{Container: &api.ContainerSpec{Mounts: []*api.Mount{c.mount}}}}
		if got := HasLocalVolume(spec); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

func TestSort(t *testing.T) {
	at := func(slot uint64, node string, created uint64) *api.Task {
		return &api.Task{Slot: slot, NodeID: node, Meta: api.Meta{CreatedVersion: api.Version{Index: created}}}
	}
	want := []*api.Task{at(0, "a", 1), at(0, "b", 2), at(1, "b", 4), at(1, "a", 3), at(2, "a", 5)}
	got := slices.Clone(want)
	slices.Reverse(got)
	if Sort(got); !slices.Equal(got, want) {
		t.Errorf("got %v", got)
	}
}

func TestStoppedServing(t *testing.T) {
	ranFor := func(seconds int64) func(*api.Task) {
		return func(t *api.Task) {
			t.Endpoint, t.SlotState = nil, &api.SlotState{MustStayUp: &types.Duration{Seconds: 5}}
			t.RunningAt, t.EndedAt = &types.Timestamp{Seconds: 100}, &types.Timestamp{Seconds: 100 + seconds}
		}
	}
	for name, c := range map[string]struct {
		change func(*api.Task)
		want   bool
	}{
		"a server":       {func(*api.Task) {}, true},
		"it runs":        {func(t *api.Task) { t.Status.State = api.TaskState_RUNNING }, false},
		"no ports":       {func(t *api.Task) { t.Endpoint = nil }, false},
		"a job":          {func(t *api.Task) { t.JobIteration = &api.Version{} }, false},
		"it runs once":   {func(t *api.Task) { t.Spec.Restart.Condition = api.RestartPolicy_NONE }, false},
		"it will return": {func(t *api.Task) { t.Spec.Restart = nil }, false},
		"never healthy":  {func(t *api.Task) { t.Endpoint = nil; taskreason.StoppedByHealthCheck().Set(&t.Status) }, true},
		"too soon":       {ranFor(5), true},
		"late enough":    {ranFor(6), false},
	} {
		server := &api.Task{
			Spec:     api.TaskSpec{Restart: &api.RestartPolicy{Condition: api.RestartPolicy_ON_FAILURE}},
			Endpoint: &api.Endpoint{Ports: []*api.PortConfig{{TargetPort: 80}}},
			Status:   api.TaskStatus{State: api.TaskState_COMPLETE},
		}
		c.change(server)
		if got := StoppedServing(server); got != c.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

func TestWriteToSameVolume(t *testing.T) {
	mounting := func(m api.Mount) *api.TaskSpec {
		return &api.TaskSpec{Runtime: &api.TaskSpec_Container{Container: &api.ContainerSpec{Mounts: []*api.Mount{&m}}}}
	}
	volume := func(source string) api.Mount { return api.Mount{Type: api.Mount_VOLUME, Source: source} }
	for name, c := range map[string]struct {
		a, b api.Mount
		want bool
	}{
		"volume":       {volume("data"), volume("data"), true},
		"bind mount":   {api.Mount{Source: "/srv"}, api.Mount{Source: "/srv"}, true},
		"of the slot":  {volume("{{.Task.Slot}}"), volume("{{.Task.Slot}}"), true},
		"of each task": {volume("{{.Task.ID}}"), volume("{{.Task.ID}}"), false},
		"anonymous":    {volume(""), volume(""), false},
		"another one":  {volume("data"), volume("new"), false},
		"read-only":    {volume("data"), api.Mount{Type: api.Mount_VOLUME, Source: "data", Readonly: true}, false},
	} {
		if got := WriteToSameVolume(mounting(c.a), mounting(c.b)); got != c.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}
