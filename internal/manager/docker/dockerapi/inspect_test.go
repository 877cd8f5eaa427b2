package dockerapi_test

import (
	"encoding/json"
	"testing"

	"github.com/google/go-cmp/cmp"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/internal/model/kinds"
	"holdfast/manager"
)

// createTasks creates a task for each combination of a node's state, a state and a desired state, and returns their number.
func (f *front) createTasks() (n int) {
	ctx := f.t.Context()
	create := func(o kinds.Object) string {
		wrapped := &holdfast.Object{}
		wrapped.SetValue(o)
		reply := must(f.client.Objects().Txn(ctx, &holdfast.TxnRequest{
			Operations: []*holdfast.Operation{{Op: &holdfast.Operation_Create{Create: wrapped}}},
		}))
		return reply.Objects[0].Value().GetID()
	}

	c := must(client.Collect(f.client.Clusters(ctx, nil)))[0]
	c.Spec.Controllers = false
	must(f.client.Control().UpdateCluster(ctx, &api.UpdateClusterRequest{ClusterID: c.ID, ClusterVersion: &c.Meta.Version, Spec: &c.Spec}))

	spec := api.TaskSpec{Runtime: &api.TaskSpec_Container{Container: &api.ContainerSpec{Image: "app:1", Args: []string{"a && b"}}}}
	for _, nodeState := range []api.NodeStatus_State{api.NodeStatus_READY, api.NodeStatus_DOWN} {
		node := create(&api.Node{Status: api.NodeStatus{State: nodeState}})
		for _, state := range []api.TaskState{api.TaskState_ASSIGNED, api.TaskState_READY, api.TaskState_RUNNING, api.TaskState_FAILED} {
			for _, desired := range []api.TaskState{api.TaskState_READY, api.TaskState_RUNNING, api.TaskState_SHUTDOWN, api.TaskState_REMOVE} {
				create(&api.Task{NodeID: node, Spec: spec, DesiredState: desired, Status: api.TaskStatus{State: state}})
				n++
			}
		}
	}
	return n
}

func TestInspectedTaskEqualsListedOne(t *testing.T) {
	t.Parallel()
	f := start(t, manager.Config{})
	created := f.createTasks()
	get := func(path string, into any) {
		if err := json.Unmarshal([]byte(f.want("GET "+path, "", 200)), into); err != nil {
			t.Fatal(err)
		}
	}

	for _, path := range []string{"/tasks", "/v1.24/tasks"} {
		var listed []map[string]any
		if get(path, &listed); len(listed) != created {
			t.Fatalf("%s lists %d tasks, want %d", path, len(listed), created)
		}
		for _, want := range listed {
			id := want["ID"].(string)
			for _, name := range []string{id, id[:len(id)-1]} {
				var got map[string]any
				get(path+"/"+name, &got)
				if diff := cmp.Diff(want, got); diff != "" {
					t.Errorf("%s/%s differs from its entry in the list:\n%s", path, name, diff)
				}
			}
		}
	}
}
