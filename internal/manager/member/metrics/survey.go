package metrics

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"holdfast/api"
	"holdfast/internal/model/orchestration/localdata"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/orchestration/servicestate"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/model/servicespec"
	"holdfast/manager/state/store"
)

const (
	// maxDecoded is the number of tasks that one scrape decodes to refine the states of services. Decoding all tasks would take too long.
	maxDecoded = 20_000
	// maxSampled is the number of a service's most recently changed tasks in which a scrape looks for restarts. A slot in a crash loop
	// changes all the time, so its task is among them.
	maxSampled = 8
	// restartWindow is how long a restart is reported. The alert for crash loops waits longer, so that one restart does not fire it.
	restartWindow = 5 * time.Minute
)

// serviceHealth is what a scrape has found out about a service.
type serviceHealth struct {
	*api.Service
	replicas progress.Replicas
	state    servicestate.State
	restarts uint64
	awaited  map[string]int // the number of slots that wait for their data, by the name of the node that has it
	tasks    int            // the number of stored tasks, including the history
}

// survey finds the state of all services in one view of the store.
type survey struct {
	tx    store.ReadTx
	now   time.Time
	nodes map[string]*api.Node // by ID
	lost  map[string]uint64    // the versions of the tasks on nodes that are down, by ID
}

// surveyServices returns the health of all services, and the number of those whose state it could only estimate from the indexes.
func surveyServices(tx store.ReadTx, nodes []*api.Node, now time.Time) (all []*serviceHealth, estimated int, err error) {
	s := &survey{tx: tx, now: now, nodes: map[string]*api.Node{}, lost: map[string]uint64{}}
	for _, n := range nodes {
		s.nodes[n.ID] = n
		if n.Status.State != api.NodeStatus_DOWN {
			continue
		}
		tasks, err := store.Tasks.Versions(tx, store.ByNodeID(n.ID))
		if err != nil {
			return nil, 0, err
		}
		maps.Copy(s.lost, tasks)
	}
	services, err := store.Services.FindAll(tx, store.All())
	if err != nil {
		return nil, 0, err
	}
	for _, service := range services {
		h, err := s.estimate(service, max(1, min(maxSampled, maxDecoded/len(services))))
		if err != nil {
			return nil, 0, err
		}
		all = append(all, h)
	}
	estimated, err = s.refine(all)
	return all, estimated, err
}

// estimate returns the health of a service from the indexes, and from a sample of its tasks.
func (s *survey) estimate(service *api.Service, sample int) (*serviceHealth, error) {
	versions, err := store.Tasks.Versions(s.tx, store.ByServiceID(service.ID))
	if err != nil {
		return nil, err
	}
	h := &serviceHealth{Service: service, tasks: len(versions)}
	if h.replicas, err = s.count(service); err != nil {
		return nil, err
	}
	h.state = servicestate.OfCounts(service, h.replicas)
	for _, id := range newest(versions, sample) {
		h.restarts = max(h.restarts, s.restarts(store.Tasks.Get(s.tx, id)))
	}
	return h, nil
}

// newest returns the IDs of the n objects that have changed last.
func newest(versions map[string]uint64, n int) []string {
	type entry struct {
		id      string
		version uint64
	}
	var top []entry
	for id, version := range versions {
		at, _ := slices.BinarySearchFunc(top, entry{id, version}, func(a, b entry) int {
			return cmp.Or(cmp.Compare(b.version, a.version), cmp.Compare(a.id, b.id))
		})
		if at < n {
			top = slices.Insert(top[:min(len(top), n-1)], at, entry{id, version})
		}
	}
	ids := make([]string, len(top))
	for i, e := range top {
		ids[i] = e.id
	}
	return ids
}

// count counts the tasks of a service without decoding them. The wanted and the running tasks are exact only in the replicated mode.
func (s *survey) count(service *api.Service) (r progress.Replicas, err error) {
	r = progress.ReplicasOf(service, slices.Values([]*api.Task{}), nil)
	r.Running, err = s.in(service, api.TaskState_RUNNING)
	if err != nil || isReplicated(service) || progress.IsStopped(service) {
		return r, err
	}
	// In the other modes, the tasks that have not ended stand for the wanted ones.
	r.Desired = r.Running
	for state := range api.TaskState_name {
		if api.TaskState(state) >= api.TaskState_RUNNING || servicespec.JobWaits(service) {
			continue
		}
		n, err := s.in(service, api.TaskState(state))
		if err != nil {
			return r, err
		}
		r.Desired += n
	}
	return r, nil
}

func isReplicated(s *api.Service) bool { return s.Spec.GetReplicated() != nil }

// in returns the number of a service's tasks in a state, without those on nodes that are down.
func (s *survey) in(service *api.Service, state api.TaskState) (uint64, error) {
	by := store.ByServiceState(service.ID, state)
	if len(s.lost) == 0 {
		n, err := store.Tasks.CountBy(s.tx, by)
		return uint64(n), err
	}
	tasks, err := store.Tasks.Versions(s.tx, by)
	maps.DeleteFunc(tasks, func(id string, _ uint64) bool { return s.lost[id] != 0 })
	return uint64(len(tasks)), err
}

// refine replaces the estimates that may be wrong by what the tasks say, and returns the number of those that remain. The worst and the
// smallest services come first.
func (s *survey) refine(all []*serviceHealth) (estimated int, err error) {
	unsure := slices.DeleteFunc(slices.Clone(all), func(h *serviceHealth) bool {
		return isReplicated(h.Service) && h.state.Level() < servicestate.InProgress && h.restarts == 0
	})
	slices.SortStableFunc(unsure, func(a, b *serviceHealth) int {
		return cmp.Or(cmp.Compare(b.state.Level(), a.state.Level()), cmp.Compare(a.tasks, b.tasks))
	})
	budget := maxDecoded
	for _, h := range unsure {
		if h.tasks > budget {
			estimated++
			continue
		}
		budget -= h.tasks
		tasks, err := store.Tasks.FindAll(s.tx, store.ByServiceID(h.ID))
		if err != nil {
			return 0, err
		}
		task.Sort(tasks)
		h.replicas, h.state = progress.ReplicasOf(h.Service, slices.Values(tasks), s.nodes), servicestate.Of(h.Service, tasks, s.nodes, s.now)
		h.awaited = s.awaited(tasks)
		for _, t := range tasks {
			h.restarts = max(h.restarts, s.restarts(t))
		}
	}
	return estimated, nil
}

// awaited returns the value for serviceHealth.awaited. A slot does not count while an older task serves in it.
func (s *survey) awaited(tasks []*api.Task) map[string]int {
	found := map[string]int{}
	serves := func(t *api.Task) bool { return task.Wanted(t) && task.Up(t, s.nodes[t.NodeID]) }
	for slot := range progress.Slots(tasks) {
		if i := slices.IndexFunc(slot, localdata.Waits); i >= 0 && !slices.ContainsFunc(slot, serves) {
			found[localdata.NodeName(localdata.HomeOf(slot[i]))]++
		}
	}
	return found
}

// restarts returns the number of restarts of a task's slot, if the task replaces one that has failed recently, and otherwise 0. The number
// is stored in the task, so every leader reports the same one, and it does not depend on the task history.
func (s *survey) restarts(t *api.Task) uint64 {
	if !task.Wanted(t) || task.Final(t) || t.SlotState.GetCrashes() == 0 || s.now.Sub(store.Time(t.SlotState.NextStart)) > restartWindow {
		return 0
	}
	return t.SlotState.Attempts
}
