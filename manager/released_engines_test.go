package manager

import (
	"os"
	"slices"
	"testing"
	"time"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/ca"
	"holdfast/internal/manager/member/statedir"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/testsupport/compat"
	"holdfast/internal/wire/connection"
	"holdfast/manager/state/store"
)

// These tests open the directories of clusters whose engine was running containers when the manager stopped.

func TestReleasedRunningCluster(t *testing.T) {
	forEachFixture(t, "running", func(t *testing.T, f compat.Fixture, dir fixtureDir) {
		stored, _, _ := dir.replay(t)
		f.Compare(t, stored.all())
		root := stored.store.Root()
		if sticky := serviceNamed(t, root, "sticky"); !sticky.Spec.Sticky || len(sticky.Homes) != 1 {
			t.Errorf("the sticky service has the homes %v", sticky.Homes)
		}
		if status := serviceNamed(t, root, "paused").UpdateStatus; !status.GetPausedByUser() {
			t.Errorf("the paused update has the status %v", status)
		}
		dir.run(t, Config{}, stored.store.Status().At, func(m fixtureManager) {
			checkEnginesUndisturbed(t, m, stored)
			if err := m.callAs(t, dir.file("valid.pem")); err != nil {
				t.Errorf("a call with a valid certificate: %v", err)
			}
			if err := m.callAs(t, dir.file("revoked.pem")); !errkind.Is(err, errkind.NotAllowed) {
				t.Errorf("a call with a revoked certificate: %v", err)
			}
		})
		checkWritable(t, dir, replayed(t, dir))
	})
}

func TestReleasedTakenOverCluster(t *testing.T) {
	forEachFixture(t, "taken-over", func(t *testing.T, f compat.Fixture, dir fixtureDir) {
		if !statedir.TookOver(dir.state()) {
			t.Error("managerd take-over would start the takeover again")
		}
		stored, _, _ := dir.replay(t)
		f.Compare(t, stored.all())
		dir.run(t, Config{}, stored.store.Status().At, func(m fixtureManager) { checkEnginesUndisturbed(t, m, stored) })
		checkWritable(t, dir, replayed(t, dir))
	})
}

func TestReleasedEventfulCluster(t *testing.T) {
	forEachFixture(t, "eventful", func(t *testing.T, f compat.Fixture, dir fixtureDir) {
		stored, _, _ := dir.replay(t)
		f.Compare(t, stored.all())
		checkWritable(t, dir, stored)
	})
}

func replayed(t *testing.T, dir fixtureDir) storeDump {
	stored, _, _ := dir.replay(t)
	return stored
}

func serviceNamed(t *testing.T, tx store.ReadTx, name string) *api.Service {
	t.Helper()
	found, err := store.Services.FindAll(tx, store.ByName(name))
	if err != nil || len(found) != 1 {
		t.Fatalf("service %s: %v, %v", name, found, err)
	}
	return found[0]
}

// checkEnginesUndisturbed checks that the manager engine keeps its role, and that the controllers start and stop no container.
func checkEnginesUndisturbed(t *testing.T, m fixtureManager, stored storeDump) {
	checkLoaded(t, m.member.Store, stored)
	m.awaitControllers(t)
	before, after := stored.store.Root(), m.member.Store.Root()
	nodes, err := store.Nodes.FindAll(after, store.All())
	noError(t, err)
	if !slices.ContainsFunc(nodes, func(n *api.Node) bool { return n.Role == api.NodeRole_MANAGER && n.ManagerEngine.GetRaftID() != 0 }) {
		t.Errorf("none of these nodes is a manager engine: %v", nodes)
	}
	want, got := wantedOnNodes(t, before), wantedOnNodes(t, after)
	if len(want) == 0 || !slices.Equal(got, want) {
		t.Errorf("the engine is to run the tasks %v, and was running %v", got, want)
	}
}

// wantedOnNodes returns the IDs of the tasks that engines are to run.
func wantedOnNodes(t *testing.T, tx store.ReadTx) (ids []string) {
	tasks, err := store.Tasks.FindAll(tx, store.All())
	noError(t, err)
	for _, one := range tasks {
		if one.NodeID != "" && task.Live(one) {
			ids = append(ids, one.ID)
		}
	}
	slices.Sort(ids)
	return ids
}

// awaitControllers waits until the cluster has the newest format, and the controllers have made a pass in it. The evidence is the task of
// a new service, which no node can take.
func (m fixtureManager) awaitControllers(t *testing.T) {
	s := m.member.Store
	noError(t, m.member.Node.WaitFor(t.Context(), func() bool { return s.ClusterFormat() == store.Format }))
	created, err := m.client.Control().CreateService(t.Context(), &api.CreateServiceRequest{Spec: &api.ServiceSpec{
		Annotations: api.Annotations{Name: "probe"},
		Mode:        &api.ServiceSpec_Replicated{Replicated: &api.ReplicatedService{Replicas: 1}},
		Task: api.TaskSpec{
			Runtime:   &api.TaskSpec_Container{Container: &api.ContainerSpec{Image: "probe"}},
			Placement: &api.Placement{Constraints: []string{"node.labels.zone==none"}},
		},
	}})
	noError(t, err)
	noError(t, m.member.Node.WaitFor(t.Context(), func() bool {
		tasks, err := store.Tasks.FindAll(s.Root(), store.ByServiceID(created.Service.ID))
		return err == nil && len(tasks) > 0 && tasks[0].Status.State == api.TaskState_PENDING
	}))
}

// callAs makes a call with a person's certificate. It uses the manager's clock, since the fixture's certificates expire.
func (m fixtureManager) callAs(t *testing.T, certificateFile string) error {
	data, err := os.ReadFile(certificateFile)
	noError(t, err)
	bundle, err := ca.ParseBundle(data)
	noError(t, err)
	keys := ca.NewKeychain(m.cfg.clock)
	noError(t, keys.Replace(bundle))
	conn, err := connection.New(m.remote, keys.Client(), time.Minute)
	noError(t, err)
	defer conn.Close()
	_, err = api.NewControlClient(conn).ListServices(t.Context(), &api.ListServicesRequest{})
	return errkind.FromStatus(err)
}
