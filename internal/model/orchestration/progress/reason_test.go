package progress

import (
	"fmt"
	"strings"
	"testing"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/internal/model/orchestration/localdata"
	"holdfast/internal/model/orchestration/taskreason"
)

func testNodes() map[string]*api.Node {
	return map[string]*api.Node{
		"down": {ID: "down", Description: &api.NodeDescription{Hostname: "worker2"}, Status: api.NodeStatus{State: api.NodeStatus_DOWN}},
	}
}

// parse returns the task that a text such as "1 SHUTDOWN FAILED node exit 1" describes: slot, desired state, state, node and error.
func parse(text string, state *api.SlotState) *api.Task {
	f := strings.Fields(text)
	return &api.Task{
		Slot: uint64(f[0][0] - '0'), DesiredState: api.TaskState(api.TaskState_value[f[1]]), NodeID: f[3], SlotState: state,
		Status: api.TaskStatus{State: api.TaskState(api.TaskState_value[f[2]]), Err: strings.Join(f[4:], " ")},
	}
}

func TestReasons(t *testing.T) {
	const awaits = "waiting for node worker2, which is down. If the node is gone for good: ctl node rm --force worker2"
	delay := func(until int64) *api.SlotState {
		return &api.SlotState{Wait: api.SlotState_RESTART_DELAY, NextStart: &types.Timestamp{Seconds: until}}
	}
	nodeDown := &api.SlotState{Wait: api.SlotState_NODE_DOWN}
	for want, tasks := range map[string][]*api.Task{
		"": {parse("1 RUNNING RUNNING up an old note", nil), parse("1 SHUTDOWN RUNNING down", nil)},
		"1 task was last reported as running, " + awaits: {parse("1 RUNNING RUNNING down", nodeDown)},
		"1 task is ready, " + awaits + "|1 task was last reported as running, but node worker2 is down.": {
			parse("1 READY READY up", nodeDown), parse("1 SHUTDOWN RUNNING down", nil),
		},
		"1 task is pending: no node.|1 task was last reported as running, but node worker2 is down.": {
			parse("1 READY PENDING - no node", delay(5)), parse("1 RUNNING RUNNING down", nil),
		},
		"2 tasks are ready, waiting for the restart delay. The first starts again at 1970-01-01T00:00:05Z.": {
			parse("1 READY READY up", delay(9)), parse("2 READY READY up", delay(5)),
		},
		"1 task was rejected: no image. It starts again at 1970-01-01T00:00:05Z.": {parse("1 READY REJECTED up no image", delay(5))},
		"1 task has failed: exit 1. It starts again after the restart delay.": {
			parse("1 READY READY up", nil), parse("1 SHUTDOWN FAILED up exit 1", nil),
		},
		"1 task is ready, waiting for the previous task to stop.": {parse("1 READY READY up", nil), parse("1 SHUTDOWN RUNNING up", nil)},
		"1 task has failed: exit 1. The managers gave up after 3 restart attempts.": {
			parse("1 SHUTDOWN FAILED down exit 1", &api.SlotState{Final: true, Attempts: 3}),
		},
		"1 task has failed: exit 1. The restart policy does not allow a restart.": {parse("1 SHUTDOWN FAILED up exit 1",
			&api.SlotState{Final: true})},
	} {
		if got := strings.Join(Reasons(&api.Service{Spec: api.ServiceSpec{Sticky: true}}, tasks, testNodes()), "|"); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
}

func TestRemovalOfANodeIsAdvisedOnlyForAnEndlessWait(t *testing.T) {
	nodeDown := &api.SlotState{Wait: api.SlotState_NODE_DOWN}
	for name, c := range map[string]struct {
		spec      api.ServiceSpec
		isAdvised bool
	}{
		"the default delay": {},
		"a longer delay":    {spec: api.ServiceSpec{NodeLoss: &api.NodeLoss{Delay: &types.Duration{Seconds: 60}}}},
		"no replacement":    {api.ServiceSpec{NodeLoss: &api.NodeLoss{Wait: true}}, true},
		"a global service":  {api.ServiceSpec{Mode: &api.ServiceSpec_Global{Global: &api.GlobalService{}}}, true},
	} {
		for _, tasks := range [][]*api.Task{
			{parse("1 RUNNING RUNNING down", nodeDown)},
			{parse("1 READY READY up", nodeDown), parse("1 SHUTDOWN RUNNING down", nil)},
		} {
			got := Reasons(&api.Service{Spec: c.spec}, tasks, testNodes())[0]
			if strings.Contains(got, "node rm") != c.isAdvised || strings.Contains(got, "moves to another node") == c.isAdvised {
				t.Errorf("%s: got %q", name, got)
			}
		}
	}
}

func TestReasonOfAPreparedTask(t *testing.T) {
	prepared := parse("1 RUNNING READY up", nil)
	prepared.Status.Message = "prepared"
	if got := Reason(&api.Service{}, prepared, nil, testNodes()); got != "1 task is ready." {
		t.Errorf("got %q", got)
	}
}

func TestManyReasons(t *testing.T) {
	var tasks []*api.Task
	for i := range maxReasons + 5 {
		tasks = append(tasks, parse(fmt.Sprint("0 RUNNING FAILED node", i, " exit ", i), nil))
	}
	if got := Reasons(&api.Service{}, tasks, nil); len(got) != maxReasons+1 || !strings.HasPrefix(got[maxReasons], "and 5 more reasons") {
		t.Errorf("got %q", got)
	}
}

// The removal of its node would not help a task that waits for its data.
func TestReasonOfATaskWithData(t *testing.T) {
	waiting := parse("1 RUNNING RUNNING down", &api.SlotState{Wait: api.SlotState_NODE_DOWN})
	localdata.Waiting("db", "worker2", taskreason.Down, "").Set(&waiting.Status)
	got := Reason(&api.Service{}, waiting, nil, testNodes())
	if !strings.Contains(got, "ctl service home --accept db") || strings.Contains(got, "node rm") {
		t.Errorf("got %q", got)
	}
}

func TestReasonOfAStartingTask(t *testing.T) {
	const unknown = ": the health check never runs, because its test begins with %q instead of CMD, CMD-SHELL or NONE"
	for name, c := range map[string]struct {
		test     []string
		replaces string
		want     string
	}{
		"no test":             {want: ", waiting for the container to start, and to pass the image's health check if there is one"},
		"NONE":                {test: []string{"NONE"}, want: ""},
		"CMD":                 {test: []string{"CMD", "true"}, want: ", waiting for the health check to pass"},
		"CMD-SHELL":           {test: []string{"CMD-SHELL", "true"}, want: ", waiting for the health check to pass"},
		"a bare command":      {test: []string{"curl", "localhost"}, want: fmt.Sprintf(unknown, "curl")},
		"lower case":          {test: []string{"none"}, want: fmt.Sprintf(unknown, "none")},
		"one string":          {test: []string{"CMD true"}, want: fmt.Sprintf(unknown, "CMD true")},
		"an empty string":     {test: []string{""}, want: fmt.Sprintf(unknown, "")},
		"in a rolling update": {test: []string{"true"}, replaces: "old", want: fmt.Sprintf(unknown, "true")},
	} {
		starting := parse("1 RUNNING STARTING up", &api.SlotState{Replaces: c.replaces})
		starting.Spec.Runtime = &api.TaskSpec_Container{Container: &api.ContainerSpec{Healthcheck: &api.HealthConfig{Test: c.test}}}
		if got := Reason(&api.Service{}, starting, nil, nil); got != "1 task is starting"+c.want+"." {
			t.Errorf("%s:\ngot  %s\nwant %s", name, got, c.want)
		}
	}
}

func TestReasonsNameTasks(t *testing.T) {
	const unhealthy = "task: non-zero exit (137): dockerexec: unhealthy container"
	delay := &api.SlotState{Wait: api.SlotState_RESTART_DELAY, NextStart: &types.Timestamp{Seconds: 2}}
	pending := func(slots ...int) (tasks []*api.Task) {
		for _, slot := range slots {
			tasks = append(tasks, parse(fmt.Sprint(slot, " RUNNING PENDING - no node"), nil))
		}
		return tasks
	}
	assigned := parse("1 RUNNING ASSIGNED up", nil)
	assigned.Status.Message = "assigned to worker1"

	for want, tasks := range map[string][]*api.Task{
		"web.1 failed its health check and was stopped. It starts again at 1970-01-01T00:00:02Z.": {
			parse("1 READY READY up", delay), parse("1 SHUTDOWN FAILED up "+unhealthy, nil),
		},
		"web.1 has failed with exit code 3. The restart policy does not allow a restart.": {
			parse("1 SHUTDOWN FAILED up task: non-zero exit (3)", &api.SlotState{Final: true}),
		},
		"web.1 is assigned to worker1.":                                       {assigned},
		"web.1, web.2 and web.3 are pending: no node.":                        pending(1, 2, 3),
		"4 tasks are pending: no node.":                                       pending(1, 2, 3, 4),
		"web.worker2 was last reported as running, but node worker2 is down.": {parse("0 RUNNING RUNNING down", nil)},
	} {
		for _, one := range tasks {
			one.ServiceAnnotations.Name = "web"
		}
		if got := strings.Join(Reasons(&api.Service{}, tasks, testNodes()), "|"); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
}
