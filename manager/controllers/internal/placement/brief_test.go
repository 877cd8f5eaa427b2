package placement

import (
	"reflect"
	"testing"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
)

// A host learns from a brief task what it learns from the whole one. Tasks that take more of it than a place are decoded as a whole.
func TestBrief(t *testing.T) {
	plain := func() *api.Task {
		return &api.Task{
			ID: "t", ServiceID: "s", NodeID: "n", Slot: 3, DesiredState: api.TaskState_RUNNING,
			Meta:     api.Meta{Version: api.Version{Index: 7}},
			Status:   api.TaskStatus{State: api.TaskState_STARTING, Message: "started"},
			Spec:     api.TaskSpec{Runtime: &api.TaskSpec_Container{Container: &api.ContainerSpec{Image: "app:1"}}, Placement: &api.Placement{MaxReplicas: 2}},
			Endpoint: &api.Endpoint{VirtualIPs: []*api.Endpoint_VirtualIP{{Addr: "10.0.0.2/24"}}},
		}
	}
	for name, c := range map[string]struct {
		change func(*api.Task)
		whole  bool
	}{
		"a plain task":        {func(*api.Task) {}, false},
		"one that ends":       {func(t *api.Task) { t.DesiredState = api.TaskState_SHUTDOWN }, false},
		"one that has failed": {func(t *api.Task) { t.Status.State = api.TaskState_FAILED }, false},
		"one that was stopped": {func(t *api.Task) {
			t.RunningAt, t.DesiredState, t.Status.State = &types.Timestamp{Seconds: 1}, api.TaskState_SHUTDOWN, api.TaskState_SHUTDOWN
		}, false},
		"one without a node": {func(t *api.Task) { t.NodeID = "" }, false},
		"one with reservations": {func(t *api.Task) {
			t.Spec.Resources = &api.ResourceRequirements{Reservations: &api.Resources{NanoCPUs: 1}}
		}, true},
		"one with a port": {func(t *api.Task) {
			t.Endpoint.Ports = []*api.PortConfig{{PublishedPort: 80, PublishMode: api.PortConfig_HOST}}
		}, true},
		"one that moves": {func(t *api.Task) { t.Moves = true }, true},
	} {
		task := plain()
		c.change(task)
		data, err := task.Marshal()
		if err != nil {
			t.Fatal(err)
		}
		short := &api.Task{ID: task.ID}
		if ok := brief(short, data); ok == c.whole {
			t.Errorf("%s: brief returns %v", name, ok)
			continue
		}
		if suspect(short) != suspect(task) || short.ServiceID != task.ServiceID || short.Status.State != task.Status.State {
			t.Errorf("%s: the brief task is %v", name, short)
		}
		if all := newCluster(nil); !c.whole && !reflect.DeepEqual(all.claimOf(short), all.claimOf(task)) {
			t.Errorf("%s: the brief task takes %v, the whole one %v", name, all.claimOf(short), all.claimOf(task))
		}
	}
}
