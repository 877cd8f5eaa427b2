package dockerview

import (
	"errors"
	"testing"

	"google.golang.org/grpc/codes"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/model/errcode"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/taskreason"
)

func TestError(t *testing.T) {
	for _, c := range []struct {
		err  error
		code codes.Code
		text string
	}{
		{errors.New("broken"), codes.Internal, "broken"},
		{errkind.New(errkind.Refused, "is busy").On("service", "x").WithHint("wait"), refused, "service x: is busy; wait"},
		{errcode.NotFound.New().On("node", "x"), codes.NotFound, "node x not found"},
		{errkind.New(errkind.OutOfSequence, "has changed").On("node", "x"), codes.Unknown, "update out of sequence: node x: has changed"},
		{errcode.UsedByService.New("a").On("secret", "x"), invalid, "secret 'x' is in use by the following service: a"},
		{errcode.UsedByServices.New("a, b").On("config", "x"), invalid, "config 'x' is in use by the following services: a, b"},
		{errcode.UsedByTasks.New("a.1").On("network", "x").WithHint("wait"), refused, "network x is in use by task a.1; wait"},
		{errcode.UsedByService.New("a").On("volume", "x"), refused, "volume x: is in use by the services a"},
		{errcode.NodeNotDown.New().On("node", "x"), refused, "node x is not down and can't be removed"},
		{
			errcode.MountedTwice.At("spec.task.container.mounts[12].target", "/a").On("service", "x"),
			invalid, "ContainerSpec: duplicate mount point: /a",
		},
		{
			errcode.ImmutableValue.At("spec.annotations.name", "x", "y").On("service", "x"),
			codes.Unimplemented, "renaming services is not supported: service x: spec.annotations.name: cannot be changed from x to y",
		},
	} {
		if code, text := Error(c.err); code != c.code || text != c.text {
			t.Errorf("%v: got %v %q, want %v %q", c.err, code, text, c.code, c.text)
		}
	}
}

func TestTask(t *testing.T) {
	const scheduling = "pending task scheduling"
	refused := func(refusals ...*api.NodeRefusal) taskreason.Status { return taskreason.Refused(refusals) }
	for _, c := range []struct {
		state                 api.TaskState
		status                taskreason.Status
		wantMessage, wantText string
	}{
		{api.TaskState_NEW, taskreason.Status{}, "created", ""},
		{api.TaskState_ASSIGNED, taskreason.AssignedTo("worker1"), "scheduler assigned task to node", ""},
		{api.TaskState_FAILED, taskreason.Status{Message: "started", Err: "no suitable node"}, "started", "no suitable node"},
		{api.TaskState_PENDING, taskreason.Status{Message: "waiting", Err: "db does not run"}, "waiting", "db does not run"},
		{api.TaskState_PENDING, taskreason.WaitingForNode("odd"), scheduling, "odd"},
		{api.TaskState_PENDING, refused(), scheduling, "no suitable node: " + refused().Err},
		{
			api.TaskState_PENDING,
			refused(&api.NodeRefusal{Code: taskreason.Constraint, Nodes: 1, Argument: "a==b"},
				&api.NodeRefusal{Code: taskreason.Platform, Nodes: 2}),
			scheduling, "no suitable node (unsupported platform on 2 nodes; scheduling constraints not satisfied on 1 node)",
		},
		{
			api.TaskState_PENDING, refused(&api.NodeRefusal{Code: taskreason.Down, Nodes: 1}, &api.NodeRefusal{Code: taskreason.Drained, Nodes: 1}),
			scheduling, "no suitable node (2 nodes not available for new tasks): 1 node is down, 1 node is drained",
		},
	} {
		stored := &api.Task{Status: api.TaskStatus{State: c.state}}
		c.status.Set(&stored.Status)
		if got := Task(stored).Status; got.Message != c.wantMessage || got.Err != c.wantText {
			t.Errorf("got %q and %q, want %q and %q", got.Message, got.Err, c.wantMessage, c.wantText)
		}
		if stored.Status.Message != c.status.Message || stored.Status.Err != c.status.Err {
			t.Errorf("the stored status has changed to %v", &stored.Status)
		}
	}
}

func TestService(t *testing.T) {
	for _, c := range []struct {
		state         api.UpdateStatus_UpdateState
		message, want string
	}{
		{api.UpdateStatus_ROLLBACK_STARTED, "manually requested rollback", "manually requested rollback"},
		{api.UpdateStatus_ROLLBACK_COMPLETED, "manually requested rollback", "rollback completed"},
		{api.UpdateStatus_ROLLBACK_COMPLETED, "update rolled back due to x", "rollback completed: update rolled back due to x"},
	} {
		stored := &api.Service{UpdateStatus: &api.UpdateStatus{State: c.state, Message: c.message}}
		if got := Service(stored).UpdateStatus.Message; got != c.want || stored.UpdateStatus.Message != c.message {
			t.Errorf("got %q, want %q; the stored message is %q", got, c.want, stored.UpdateStatus.Message)
		}
	}
}

func TestDismissedUpdate(t *testing.T) {
	for name, c := range map[string]struct {
		status  api.UpdateStatus
		isShown bool
	}{
		"failed":           {api.UpdateStatus{State: api.UpdateStatus_PAUSED}, true},
		"dismissed":        {api.UpdateStatus{State: api.UpdateStatus_PAUSED, Dismissed: true}, false},
		"paused by a user": {api.UpdateStatus{State: api.UpdateStatus_PAUSED, Dismissed: true, PausedByUser: true}, true},
	} {
		stored := &api.Service{UpdateStatus: &c.status}
		if shown := Service(stored).UpdateStatus; (shown != nil) != c.isShown || stored.UpdateStatus == nil {
			t.Errorf("%s: shown as %v, stored as %v", name, shown, stored.UpdateStatus)
		}
	}
}

func TestHasEvent(t *testing.T) {
	labels := api.Annotations{Labels: map[string]string{"a": "b"}}
	updating := &api.Service{UpdateStatus: &api.UpdateStatus{State: api.UpdateStatus_UPDATING}}
	progressed := updating.Copy()
	progressed.UpdateStatus.Message, progressed.UpdateStatus.Progress = "held up", &api.UpdateProgress{StoppedFirst: 1}
	for name, c := range map[string]struct {
		old, updated kinds.Object
		want         bool
	}{
		"an address is given out":  {&api.Network{}, &api.Network{LastAddress: "10.0.0.2"}, false},
		"labels of a network":      {&api.Network{}, &api.Network{Spec: api.NetworkSpec{Annotations: labels}}, true},
		"a node joins a network":   {&api.Node{}, &api.Node{Attachments: []*api.NetworkAttachment{{}}}, false},
		"a node goes down":         {&api.Node{}, &api.Node{Status: api.NodeStatus{State: api.NodeStatus_DOWN}}, true},
		"a node is promoted":       {&api.Node{}, &api.Node{Role: api.NodeRole_MANAGER}, true},
		"an update begins":         {&api.Service{}, updating, true},
		"an update makes progress": {updating, progressed, false},
		"the same spec again":      {&api.Service{}, &api.Service{PreviousSpecVersion: &api.Version{Index: 2}}, true},
		"a run of a job begins":    {&api.Service{}, &api.Service{JobStatus: &api.JobStatus{JobIteration: &api.Version{Index: 2}}}, true},
		"a run of a job ends":      {&api.Service{}, &api.Service{JobRuns: []*api.JobRun{{Outcome: api.JobRun_COMPLETE}}}, false},
		"a secret":                 {&api.Secret{}, &api.Secret{}, true},
	} {
		if got := HasEvent(c.old, c.updated); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
