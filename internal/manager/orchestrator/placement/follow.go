package placement

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/model/orchestration/task"
	"holdfast/manager/state/store"
)

// summary is what the scheduler knows of the store.
type summary struct {
	revision  uint64
	logDriver string
	cluster   *cluster
	queue     queue
	news      news
	decided   []decision // the last batch: it counts as written until follow has looked
	expired   time.Time  // when old failures were last forgotten

	// unaddressed has the groups that found a node but no address, with the reason. networks has their networks as they were then.
	unaddressed map[*group]error
	networks    map[string]networkStamp
}

// news is what has happened that may help blocked groups.
type news struct {
	nodes    map[string]bool // that have changed
	freed    map[string]bool // nodes that have got resources or ports back
	services map[string]bool // that have fewer tasks on a node
	stopped  bool            // a task on a node is no longer live
	copies   bool            // a record of a local volume has changed, or a task may have left one
	volumes  bool            // a cluster volume or its use may have changed
}

func noNews() news {
	return news{nodes: map[string]bool{}, freed: map[string]bool{}, services: map[string]bool{}}
}

// replaced notes what a task has given back with another claim.
func (n news) replaced(old, next claim) {
	if next.covers(old) {
		return
	}
	n.services[old.service] = true
	if len(old.amounts) > 0 {
		n.freed[old.host.id] = true
	}
}

func (n news) concern(g *group) bool {
	among := func(nodes map[string]bool) bool {
		return g.wait.forAnyNode && len(nodes) > 0 || nodes[cmp.Or(g.node, g.home.id)]
	}
	if g.hasVolumes && (n.volumes || len(n.nodes) > 0) || g.keepsData && n.copies {
		return true
	}
	return among(n.nodes) || g.wait.forRoom && (among(n.freed) || n.services[g.service])
}

// load reads the whole store.
func load(v *view) (*summary, error) {
	c, err := v.nodes()
	if err != nil {
		return nil, err
	}
	s := &summary{
		revision: v.tx.Revision(), logDriver: v.logDriver.GetName(), cluster: c, news: noNews(),
		queue:       queue{tasks: map[string]*pending{}, groups: map[groupKey]*group{}},
		unaddressed: map[*group]error{}, networks: map[string]networkStamp{},
	}
	for t := range Tasks(v.tx) {
		if err := s.see(v, t.ID, t); err != nil {
			return nil, err
		}
	}
	return s, nil
}

func isPending(t *api.Task) bool { return t.Status.State == api.TaskState_PENDING && task.Wanted(t) }

// follow brings the summary up to date. ok is false if it must be loaded again: the change log is too short, or something has changed
// that concerns all nodes or all tasks.
func (s *summary) follow(v *view) (ok bool, err error) {
	managers, err := ManagersOf(v.tx)
	nodes, ok := store.Nodes.ChangedSince(v.tx, s.revision)
	if err != nil || !ok || !maps.Equal(managers, s.cluster.managers) || s.logDriver != v.logDriver.GetName() {
		return false, err
	}
	for _, id := range nodes {
		if s.cluster.setNode(id, store.Nodes.Get(v.tx, id)) {
			s.news.nodes[id] = true
		}
	}
	s.followNetworks(v, nodes)
	if volumes, _ := store.Volumes.ChangedSince(v.tx, s.revision); len(volumes) > 0 {
		s.news.volumes = true
	}
	if records, _ := store.LocalVolumes.ChangedSince(v.tx, s.revision); len(records) > 0 {
		s.news.copies = true
	}
	seen := map[string]bool{}
	for _, id := range s.changedTasks(v) {
		if seen[id] {
			continue
		}
		seen[id] = true
		if err := s.see(v, id, store.Tasks.Get(v.tx, id)); err != nil {
			return false, err
		}
	}
	for _, g := range s.queue.sweep() {
		s.promise(g, claim{})
		delete(s.unaddressed, g)
	}
	s.wake(v)
	if v.now.Sub(s.expired).Abs() > time.Minute {
		s.cluster.failures.expire(v.now)
		s.expired = v.now
	}
	s.revision, s.decided = v.tx.Revision(), nil
	return true, nil
}

// changedTasks returns the IDs of the tasks that must be read again. They include the pending tasks of services with another spec.
func (s *summary) changedTasks(v *view) (ids []string) {
	for _, d := range s.decided {
		ids = append(ids, d.task.id)
	}
	tasks, _ := store.Tasks.ChangedSince(v.tx, s.revision)
	ids = append(ids, tasks...)
	services, _ := store.Services.ChangedSince(v.tx, s.revision)
	for _, id := range services {
		all, _ := store.Tasks.Encoded(v.tx, store.ByServiceState(id, api.TaskState_PENDING), "")
		for t := range all {
			if now := v.service(id); now != nil && now.Meta.SpecVersion.Index <= s.revision {
				break
			}
			ids = append(ids, t.ID)
		}
	}
	return ids
}

// see notes a task, which is nil if it was removed.
func (s *summary) see(v *view, id string, t *api.Task) error {
	next := s.cluster.claimOf(t)
	old := s.cluster.setClaim(id, next)
	s.news.replaced(old, next)
	// A pending task has had a claim only because of a decision that was not written.
	s.news.stopped = s.news.stopped || old.stays && !next.stays && (t == nil || task.Assigned(t))
	s.news.volumes = s.news.volumes || t == nil || len(task.ClusterMounts(&t.Spec)) > 0
	s.news.copies = s.news.copies || t == nil || (task.Ended(t) && task.HasLocalVolume(&t.Spec))
	if p := s.queue.tasks[id]; p != nil {
		s.queue.remove(p)
	}
	if t == nil {
		return nil
	}
	s.cluster.failures.see(v, t)
	if !isPending(t) || v.service(t.ServiceID) == nil { // the reconciler removes the tasks of a service that is gone
		return nil
	}
	home, err := v.homeOf(v.service(t.ServiceID), t)
	if err != nil {
		return err
	}
	return s.queue.add(v, v.service(t.ServiceID), t, home)
}

// promise replaces the room that is kept for a group.
func (s *summary) promise(g *group, next claim) {
	s.cluster.count(g.promise, -1)
	s.cluster.count(next, 1)
	s.news.replaced(g.promise, next)
	g.promise = next
}

// lacksAddress blocks a group until one of its networks changes. If it waits for a port, other changes may help, too.
func (s *summary) lacksAddress(v *view, g *group, reason error) {
	s.unaddressed[g] = reason
	for _, id := range g.demand.networks {
		if _, known := s.networks[id]; !known {
			s.networks[id] = v.stampOf(id)
		}
	}
}

// wake gives another turn to the groups that the news concern.
func (s *summary) wake(v *view) {
	if len(s.unaddressed) == 0 {
		clear(s.networks)
	}
	watched := len(s.networks)
	maps.DeleteFunc(s.networks, func(id string, was networkStamp) bool { return v.stampOf(id) != was })
	if len(s.networks) == watched && len(s.news.nodes) == 0 && len(s.news.services) == 0 && !s.news.volumes && !s.news.copies {
		return
	}
	changed := func(id string) bool { _, same := s.networks[id]; return !same }
	retried := map[*group]bool{}
	for g, reason := range s.unaddressed {
		portMayBeFree := errkind.Is(reason, errkind.Refused) && (s.news.stopped || len(s.news.nodes) > 0)
		if portMayBeFree || slices.ContainsFunc(g.demand.networks, changed) {
			retried[g] = true
			delete(s.unaddressed, g)
		}
	}
	s.queue.wakeIf(func(g *group) bool { return retried[g] || s.news.concern(g) })
	s.news = noNews()
}
