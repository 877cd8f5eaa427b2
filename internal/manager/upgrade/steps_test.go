package upgrade_test

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/model/orchestration/taskreason"
	"holdfast/internal/wire/clusterformat"
	"holdfast/manager/state/store"
)

// oldTasks is enough for several transactions.
const oldTasks = 2*store.MaxOperations + 1

// newOldCluster returns a cluster with the data of format 1, and the time at which that was written.
func newOldCluster(t *testing.T, c api.Cluster) (*cluster, *types.Timestamp) {
	cluster, written := newCluster(t, c), store.Timestamp(time.Now())
	add(cluster, store.Nodes,
		&api.Node{ID: "m1", Role: api.NodeRole_MANAGER, ManagerStatus: &api.ManagerStatus{Addr: "10.0.0.1:2377"}},
		&api.Node{ID: "beside", Status: api.NodeStatus{State: api.NodeStatus_READY, Addr: "10.0.0.1"}},
		&api.Node{ID: "apart", Status: api.NodeStatus{State: api.NodeStatus_DOWN, Addr: "10.0.0.2"}},
	)
	for id, message := range map[string]string{"paused": "update paused by a user", "failed": "update paused due to failure"} {
		add(cluster, store.Services, &api.Service{
			ID: id, Spec: api.ServiceSpec{Annotations: api.Annotations{Name: id}},
			UpdateStatus: &api.UpdateStatus{State: api.UpdateStatus_PAUSED, Message: message},
		})
	}

	var tasks []*api.Task
	for i := range oldTasks {
		tasks = append(tasks, &api.Task{
			ID: fmt.Sprint("t", i), NodeID: "beside", Endpoint: &api.Endpoint{},
			Status: api.TaskStatus{State: api.TaskState_ASSIGNED, Message: "assigned to beside"},
		})
	}
	add(cluster, store.Tasks, tasks...)

	<-time.After(time.Hour)
	return cluster, written
}

// checkMigrated checks the objects of newOldCluster.
func checkMigrated(t *testing.T, tx store.ReadTx, written *types.Timestamp) {
	t.Helper()
	for id, role := range map[string]string{"beside": "manager", "apart": "worker"} {
		if n := store.Nodes.Get(tx, id); n.ConstraintRole != role || !n.Status.Since.Equal(written) {
			t.Errorf("node %s has the role %q, and its state since %v; want %s and %v", id, n.ConstraintRole, n.Status.Since, role, written)
		}
	}
	for id, want := range map[string]bool{"paused": true, "failed": false} {
		if got := store.Services.Get(tx, id).UpdateStatus; got.PausedByUser != want {
			t.Errorf("service %s has the status %v", id, got)
		}
	}
	for i := range oldTasks {
		if got := store.Tasks.Get(tx, fmt.Sprint("t", i)); !got.AssignedAt.Equal(written) || got.Status.Reason.GetCode() != "ASSIGNED" {
			t.Fatalf("got %v, want a reason, and that it was assigned at %v", got, written)
		}
	}
}

// mortal is the store of a leader that dies at one of its writes, before or after that is committed.
type mortal struct {
	*cluster
	writesLeft  int
	commitsLast bool
}

func (m *mortal) Update(ctx context.Context, fn func(*store.Tx) error) (store.Result, error) {
	m.writesLeft--
	if m.writesLeft >= 0 {
		return m.cluster.Update(ctx, fn)
	}
	if m.writesLeft == -1 && m.commitsLast {
		if _, err := m.cluster.Update(ctx, fn); err != nil {
			return store.Result{}, err
		}
	}
	return store.Result{}, errkind.New(errkind.UnknownOutcome, "the leader has died")
}

// Whenever the leader dies, the format is raised only with complete data, and the next leader arrives at the same result.
func TestLeaderDiesAtEachWrite(t *testing.T) {
	deaths := 0
	for hasDied := true; hasDied; deaths++ {
		synctest.Test(t, func(t *testing.T) {
			cluster, written := newOldCluster(t, api.Cluster{Format: 1})
			first := &mortal{cluster: cluster, writesLeft: deaths / 2, commitsLast: deaths%2 == 1}
			cluster.lead(first, time.Minute)
			hasDied = first.writesLeft < 0

			if cluster.ClusterFormat() != 1 {
				checkMigrated(t, cluster.Root(), written)
			}
			cluster.lead(cluster, time.Minute)
			checkMigrated(t, cluster.Root(), written)
			if got := cluster.ClusterFormat(); got != clusterformat.Newest {
				t.Errorf("after a death at write %d, the format is %d", deaths/2, got)
			}
		})
	}
	if deaths < 20 { // two for each transaction
		t.Errorf("the leader has died only %d times", deaths)
	}
}

func TestWhatIsLeftAlone(t *testing.T) {
	for name, c := range map[string]struct {
		cluster api.Cluster
		changes bool
	}{
		"a held cluster":   {api.Cluster{Format: 1, Spec: api.ClusterSpec{HoldFormat: true}}, false},
		"a followed swarm": {api.Cluster{Format: 1, Follows: "swarm"}, true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cluster, _ := newOldCluster(t, c.cluster)
				before := cluster.Root().Revision()
				cluster.lead(cluster, time.Minute)

				for revision := range cluster.Log().Between(before, cluster.Root().Revision()) {
					if _, isCluster := revision.Changes[0].New.(*api.Cluster); !isCluster {
						t.Errorf("it has written %v", revision.Changes[0].New)
					}
				}
				if isRaised := cluster.ClusterFormat() == clusterformat.Newest; isRaised != c.changes {
					t.Errorf("the format is %d", cluster.ClusterFormat())
				}
			})
		})
	}
}

// A cluster that had no quota must be able to grow after its upgrade.
func TestQuotaLeavesRoom(t *testing.T) {
	for resources, wantsQuota := range map[int]bool{1: false, 140: true} {
		synctest.Test(t, func(t *testing.T) {
			cluster := newCluster(t, api.Cluster{Format: 3})
			for range resources {
				add(cluster, store.Resources, &api.Resource{Payload: &types.Any{Value: make([]byte, 1_000_000)}})
			}
			cluster.lead(cluster, time.Minute)

			use, set := store.ResourceQuotas(cluster.Root())[0], store.ClusterOf(cluster.Root()).Spec.ResourceQuota
			if use.QuotaBytes < 2*use.UsedBytes || (set != nil) != wantsQuota {
				t.Errorf("%d resources: %v, with the setting %v", resources, use, set)
			}
		})
	}
}

func TestReasonsOfTasks(t *testing.T) {
	pending := func(err string) api.TaskStatus {
		return api.TaskStatus{State: api.TaskState_PENDING, Message: "waiting for a node", Err: err}
	}
	refused := func(codes ...string) *api.TaskReason {
		reason := &api.TaskReason{Code: taskreason.NoSuitableNode}
		for _, code := range codes {
			reason.Refusals = append(reason.Refusals, &api.NodeRefusal{Code: code, Nodes: 2})
		}
		return reason
	}
	orphaned := api.TaskStatus{State: api.TaskState_ORPHANED, Message: "task belonged to a node that has been removed"}

	for _, c := range []struct {
		status api.TaskStatus
		want   *api.TaskReason
	}{
		{api.TaskStatus{State: api.TaskState_RUNNING, Message: "started"}, nil},
		{orphaned, &api.TaskReason{Code: taskreason.NodeRemoved}},
		{pending("no Docker Engine has joined; to add one: ctl cluster token worker"), &api.TaskReason{Code: taskreason.NoEngine}},
		{pending("is waiting for node b"), &api.TaskReason{Code: taskreason.Unscheduled}},
		{pending("no suitable node: 2 nodes are excluded by the constraint a==b"), refused(taskreason.Constraint)},
		{pending("no suitable node: 2 nodes are down, 2 nodes are of another platform"), refused("", taskreason.Platform)},
		{pending("no suitable node: 2 nodes are without enough free resources"), refused(taskreason.Resources)},
		{pending("no suitable node: 2 nodes are at the maximum of tasks per node"), refused(taskreason.MaxReplicas)},
		{pending("no suitable node: 2 nodes are without a free host port"), refused(taskreason.HostPort)},
		{pending("no suitable node: 2 nodes are without the log plugin x"), refused(taskreason.Plugin)},
	} {
		synctest.Test(t, func(t *testing.T) {
			cluster := newCluster(t, api.Cluster{Format: 3})
			add(cluster, store.Tasks, &api.Task{ID: "t", Status: c.status})
			cluster.lead(cluster, time.Minute)

			if got := store.Tasks.Get(cluster.Root(), "t").Status.Reason; !got.Equal(c.want) {
				t.Errorf("%v has the reason %v, want %v", &c.status, got, c.want)
			}
		})
	}
}
