package orchestrator

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"holdfast/api"
	"holdfast/internal/manager/orchestrator/placement"
	"holdfast/internal/manager/orchestrator/reconcile"
	"holdfast/internal/manager/rules"
	"holdfast/internal/manager/rules/copies"
	"holdfast/internal/manager/rules/nodecache"
	"holdfast/internal/manager/rules/quota"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/localdata"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/orchestration/servicelabel"
	"holdfast/internal/model/orchestration/task"
	"holdfast/manager/state/store"
)

// view is one revision of the store, as the reconciler reads it. It implements reconcile.Cluster, and decodes only once what services
// share.
type view struct {
	placement.Managers
	tx      store.ReadTx
	balance *placement.Balance
	*copies.Guard
	decoded *nodecache.Cache // may be nil

	nodes        map[string]*api.Node
	workers      []*api.Node
	dependencies map[string]reconcile.Unmet // by the text of the dependency
}

func newView(tx store.ReadTx) (*view, error) {
	managers, err := placement.ManagersOf(tx)
	return &view{
		Managers: managers, tx: tx, balance: placement.NewBalance(tx), Guard: copies.NewGuard(tx),
		nodes: map[string]*api.Node{}, dependencies: map[string]reconcile.Unmet{},
	}, err
}

// input reads what the reconciler needs for a service, which may have been removed.
func (v *view) input(id string, now time.Time) reconcile.Input {
	in := reconcile.Input{
		Service: store.Services.Get(v.tx, id), Tasks: placement.ServiceTasks(v.tx, id),
		Cluster: v, Balancer: v.balance, Now: now,
	}
	if in.Service != nil {
		in.Dependency = v.unmet(in.Service)
		if in.Service.Spec.NodeLoss.GetWait() {
			in.Namesakes = v.namesakes(in.Service)
		}
	}

	isToStop := func(t *api.Task) bool { return task.Live(t) && !task.Parked(t) }
	if progress.IsStopped(in.Service) && slices.ContainsFunc(in.Tasks, isToStop) {
		in.Dependents = v.stoppedDependents(in.Service, map[string]bool{})
	}
	return in
}

// stoppedDependents returns the value for reconcile.Input.Dependents. seen has the IDs of the services whose tasks are known.
func (v *view) stoppedDependents(s *api.Service, seen map[string]bool) (tasks []*api.Task) {
	for _, other := range find(v.tx, store.Services, store.ByDependency(s.Spec.Annotations.Name)) {
		if progress.IsStopped(other) && !seen[other.ID] {
			seen[other.ID] = true
			tasks = slices.Concat(tasks, placement.ServiceTasks(v.tx, other.ID), v.stoppedDependents(other, seen))
		}
	}
	return tasks
}

func (v *view) namesakes(s *api.Service) []*api.Task {
	name := s.Spec.Annotations.Name
	return slices.DeleteFunc(find(v.tx, store.Tasks, store.ByNamePrefix(name+".")), func(t *api.Task) bool {
		return t.ServiceID == s.ID || !strings.EqualFold(t.ServiceAnnotations.Name, name)
	})
}

// unrecorded returns the IDs of the tasks of a service whose volumes lack a record.
func (v *view) unrecorded(s *api.Service, tasks []*api.Task) (ids []string) {
	if s == nil || len(localdata.Kept(&s.Spec, &s.Spec.Task)) == 0 || !copies.AreRecorded(v.tx) || copies.IsFull(v.tx) {
		return nil
	}
	for _, t := range tasks {
		isHoused := task.OnNode(t) && task.Wanted(t) && v.Node(t.NodeID) != nil && !servicelabel.IsEphemeral(v.Node(t.NodeID))
		if isHoused && copies.Lacks(v.tx, s, t, t.NodeID) {
			ids = append(ids, t.ID)
		}
	}
	return ids
}

// unmet returns what the tasks of a service must wait for. The reason is that of the first dependency which is not met.
func (v *view) unmet(s *api.Service) (all reconcile.Unmet) {
	for _, need := range s.Spec.DependsOn {
		found, known := v.dependencies[need.String()]
		if !known {
			found = reconcile.Dependency(need, nil, nil, v)
			for _, other := range find(v.tx, store.Services, store.ByName(need.Service)) {
				found = reconcile.Dependency(need, other, find(v.tx, store.Tasks, store.ByServiceID(other.ID)), v)
			}
			v.dependencies[need.String()] = found
		}
		all = all.And(found)
	}
	return all
}

// Node implements reconcile.Cluster.
func (v *view) Node(id string) *api.Node {
	n, known := v.nodes[id]
	if !known {
		n = withSince(v.decoded.Get(v.tx, id))
		v.nodes[id] = n
	}
	return n
}

// Workers implements reconcile.Cluster.
func (v *view) Workers() []*api.Node {
	if v.workers == nil {
		v.workers = []*api.Node{}
		for _, n := range v.decoded.All(v.tx) {
			if kinds.IsWorker(n) {
				v.nodes[n.ID] = withSince(n)
				v.workers = append(v.workers, v.nodes[n.ID])
			}
		}
	}
	return v.workers
}

// withSince returns a node with Status.Since. A node whose state has never changed may lack it, and then its last change counts.
func withSince(n *api.Node) *api.Node {
	if n == nil || n.Status.Since != nil {
		return n
	}
	with := *n
	with.Status.Since = n.Meta.UpdatedAt
	return &with
}

// MaxSlots implements reconcile.Cluster.
func (v *view) MaxSlots(s *api.Service) uint64 { return quota.Slots(v.tx, s) }

// Unsupported implements reconcile.Cluster.
func (v *view) Unsupported(s *api.Service) string {
	if s.Spec.Task.GetContainer() == nil {
		return "Docker Engines run only containers"
	}
	return ""
}

// IsVolumeDrained implements reconcile.Cluster.
func (v *view) IsVolumeDrained(id string) bool {
	return store.Volumes.Get(v.tx, id).GetSpec().Availability == api.VolumeSpec_DRAIN
}

// IsAwaitedAsComplete implements reconcile.Cluster.
func (v *view) IsAwaitedAsComplete(s *api.Service) bool {
	return rules.IsAwaitedAsComplete(v.tx, s.Spec.Annotations.Name)
}

// CanStillRun implements reconcile.Cluster.
func (v *view) CanStillRun(serviceID string, spec *api.TaskSpec, endpoint *api.EndpointSpec) bool {
	c := spec.GetContainer()
	lacksSecret := slices.ContainsFunc(c.GetSecrets(), func(r *api.SecretReference) bool {
		return store.Secrets.Version(v.tx, r.GetSecretID()) == 0
	})
	lacksConfig := slices.ContainsFunc(c.GetConfigs(), func(r *api.ConfigReference) bool {
		return store.Configs.Version(v.tx, r.GetConfigID()) == 0
	})
	lacksNetwork := slices.ContainsFunc(spec.Networks, func(n *api.NetworkAttachmentConfig) bool {
		return store.Networks.Version(v.tx, n.GetTarget()) == 0
	})
	lacksPort := slices.ContainsFunc(endpoint.GetPorts(), func(p *api.PortConfig) bool {
		publishers := find(v.tx, store.Services, store.ByPublishedPort(p.GetProtocol(), p.GetPublishedPort()))
		isOther := func(s *api.Service) bool { return s.ID != serviceID }
		return p.GetPublishedPort() != 0 && p.PublishMode == api.PortConfig_INGRESS && slices.ContainsFunc(publishers, isOther)
	})
	return !lacksSecret && !lacksConfig && !lacksNetwork && !lacksPort
}

// find is FindAll for an index that the table has.
func find[T kinds.Typed[T]](tx store.ReadTx, table *store.Table[T], by store.By) []T {
	all, err := table.FindAll(tx, by)
	if err != nil { // to go on without the objects would stop or double containers
		panic(fmt.Sprintf("controllers: %v", err))
	}
	return all
}
