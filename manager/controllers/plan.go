package controllers

import (
	"cmp"
	"slices"
	"time"

	"holdfast/api"
	"holdfast/internal/kinds"
	"holdfast/manager/controllers/internal/placement"
	"holdfast/manager/rules"
	"holdfast/manager/state/store"
)

// plan is what to do about the tasks of one service.
type plan struct {
	tx      store.ReadTx
	service *api.Service    // nil if it was removed
	spec    api.ServiceSpec // of the service, with defaults
	tasks   []*api.Task
	now     time.Time
	keep    int // ended tasks to keep in each place; a negative number keeps all

	managers placement.Managers
	nodes    map[string]*api.Node // those that were looked at, since decoding one takes longer than the rest
	mostDown func() bool          // whether most engines went down a short while ago
	balance  *placement.Balance
	exits    int // how many more tasks may leave drained nodes now, unless their successors run first

	dependencies *dependencies
	started      bool      // see hasStarted
	checked      *store.Tx // see stillMet

	edits []edit
	again time.Time // when to look again, or zero
}

// node returns a node, or nil if there is none.
func (p *plan) node(id string) *api.Node {
	n, known := p.nodes[id]
	if !known {
		n = store.Nodes.Get(p.tx, id)
		p.nodes[id] = n
	}
	return n
}

// place is where one task of a service runs at a time: a slot, or a node for a global service.
type place struct {
	slot  uint64
	node  string
	tasks []*api.Task // the newest first
}

// wanted returns the task that should run, or nil.
func (p place) wanted() *api.Task {
	for _, t := range p.tasks {
		if t.DesiredState <= api.TaskState_RUNNING {
			return t
		}
	}
	return nil
}

// key identifies a place.
type key struct {
	slot uint64
	node string
}

func keyOf(t *api.Task) key {
	if t.Slot != 0 {
		return key{slot: t.Slot}
	}
	return key{node: t.NodeID}
}

// current returns errStale if the service has changed since the plan was made, or what it depends on.
func (p *plan) current(tx *store.Tx) error {
	if p.service != nil && store.Services.Version(tx, p.service.ID) != p.service.Meta.Version.Index {
		return errStale
	}
	return p.stillMet(tx)
}

func ended(t *api.Task) bool { return t.Status.State > api.TaskState_RUNNING }

// make plans the changes.
func (p *plan) make() {
	if p.service != nil {
		p.spec, p.started = rules.WithDefaults(p.service).Spec, p.hasStarted()
	}
	places := p.places()
	switch {
	case p.service == nil:
		for _, at := range places {
			p.drop(at, "the service was removed")
		}
		return
	case p.isJob():
		p.job(places)
		return
	case p.service.Spec.GetGlobal() != nil:
		places = p.global(places)
	default:
		places = p.replicated(places)
	}
	for _, at := range places {
		p.keepRunning(at)
	}
	u := p.rollout(places)
	if u.stops { // the service may get its earlier spec back, with which the rest must be planned
		p.edits = []edit{{service: u.change}}
		return
	}
	p.exits = p.countExits(places)
	for _, at := range places {
		p.tend(at, &u)
		p.forget(at)
	}
	if u.change != nil {
		p.edits = append(p.edits, edit{service: u.change})
		return
	}
	p.rebalance(places)
}

// places sorts the tasks by their places. It removes those that were to be removed and have ended.
func (p *plan) places() []place {
	found := map[key][]*api.Task{}
	for _, t := range p.tasks {
		if p.abandon(t) {
			continue
		}
		if t.DesiredState == api.TaskState_REMOVE && (ended(t) || t.Status.State < api.TaskState_ASSIGNED || p.node(t.NodeID) == nil) {
			p.edits = append(p.edits, edit{old: t})
			continue
		}
		if p.isJob() && !t.JobIteration.Equal(p.service.JobStatus.GetJobIteration()) && t.DesiredState != api.TaskState_REMOVE {
			if t = p.endRun(t); t == nil {
				continue
			}
		}
		found[keyOf(t)] = append(found[keyOf(t)], t)
	}
	var all []place
	for at, tasks := range found {
		slices.SortFunc(tasks, func(a, b *api.Task) int {
			return cmp.Or(cmp.Compare(b.Meta.CreatedVersion.Index, a.Meta.CreatedVersion.Index), cmp.Compare(b.ID, a.ID))
		})
		all = append(all, place{at.slot, at.node, tasks})
	}
	slices.SortFunc(all, func(a, b place) int { return cmp.Or(cmp.Compare(a.slot, b.slot), cmp.Compare(a.node, b.node)) })
	return all
}

// lookAgain plans to look at the service at a time, if nothing happens before.
func (p *plan) lookAgain(at time.Time) {
	if p.again.IsZero() || at.Before(p.again) {
		p.again = at
	}
}

// set plans another desired state for a task. States only grow.
func (p *plan) set(t *api.Task, desired api.TaskState, why string) {
	if t.DesiredState >= desired {
		return
	}
	next := t.Copy()
	next.DesiredState = desired
	if desired > api.TaskState_RUNNING && t.Status.State < api.TaskState_ASSIGNED { // no engine will say what became of it
		next.Status.State, next.Status.Message = api.TaskState_SHUTDOWN, why
	}
	p.edits = append(p.edits, edit{old: t, now: next})
}

// drop removes all tasks of a place.
func (p *plan) drop(at place, why string) {
	for _, t := range at.tasks {
		p.set(t, api.TaskState_REMOVE, why)
	}
}

// add plans a new task. If the place had one, the new one waits in the state READY: that one may have to end, or a time to pass. With
// beside, it waits only for what the service depends on.
func (p *plan) add(at place, beside bool) {
	s, desired := p.service, api.TaskState_RUNNING
	if len(at.tasks) > 0 && !beside {
		desired = api.TaskState_READY
	}
	t := &api.Task{
		ServiceID: s.ID, Slot: at.slot, NodeID: at.node, DesiredState: desired, Spec: *s.Spec.Task.Copy(), SpecVersion: s.SpecVersion,
		ServiceAnnotations: *s.Spec.Annotations.Copy(), Status: api.TaskStatus{State: api.TaskState_PENDING, Message: "created"},
	}
	if p.isJob() {
		t.JobIteration = s.JobStatus.GetJobIteration().Copy()
	}
	if why := unsupported(&s.Spec); why != "" {
		t.Status = api.TaskStatus{State: api.TaskState_NEW, Message: "waits", Err: why}
	}
	p.prepare(t)
	p.edits = append(p.edits, edit{now: t, known: at.tasks})
}

// replicated adds tasks until there are enough, and removes those that are too many. It returns the places that stay.
func (p *plan) replicated(places []place) []place {
	wanted := int(p.service.Spec.GetReplicated().GetReplicas()) //nolint:gosec // limited by the rules
	room := wanted
	if job := p.service.Spec.GetReplicatedJob(); job != nil {
		wanted = int(job.TotalCompletions)            //nolint:gosec // limited by the rules
		if room = int(job.MaxConcurrent); room == 0 { //nolint:gosec // limited by the rules
			room = wanted
		}
	}
	taken, free := map[uint64]bool{}, map[uint64]place{}
	var live []place
	for _, at := range places {
		if at.wanted() == nil {
			free[at.slot] = at
			p.forget(at)
			continue
		}
		live, taken[at.slot] = append(live, at), true
		if !ended(at.wanted()) || p.mayRestart(at) {
			room--
		}
	}
	for _, at := range p.leastUseful(live, len(live)-wanted) {
		p.drop(at, "the service was scaled down")
		live = slices.DeleteFunc(live, func(o place) bool { return o.slot == at.slot })
	}
	missing := wanted - len(taken)
	if p.isJob() {
		missing = min(missing, room)
		if slices.ContainsFunc(live, p.gaveUp) { // the run has failed
			missing = 0
		}
	}
	for slot := uint64(1); missing > 0; slot++ {
		if !taken[slot] {
			p.add(place{slot: slot, tasks: free[slot].tasks}, false)
			missing--
		}
	}
	return live
}

// leastUseful returns n places to give up: first those that do not run, then those on the nodes that have most of them, then the last.
func (p *plan) leastUseful(places []place, n int) []place {
	if n <= 0 {
		return nil
	}
	on := map[string]int{}
	for _, at := range places {
		on[at.wanted().NodeID]++
	}
	left := slices.Clone(places)
	var chosen []place
	for range min(n, len(left)) {
		worst := slices.MaxFunc(left, func(a, b place) int {
			x, y := a.wanted(), b.wanted()
			runs := func(t *api.Task) int { return map[bool]int{true: 1}[t.Status.State == api.TaskState_RUNNING] }
			return cmp.Or(cmp.Compare(runs(y), runs(x)), cmp.Compare(on[x.NodeID], on[y.NodeID]), cmp.Compare(a.slot, b.slot))
		})
		on[worst.wanted().NodeID]--
		chosen = append(chosen, worst)
		left = slices.DeleteFunc(left, func(o place) bool { return o.slot == worst.slot })
	}
	return chosen
}

// global keeps one task on each node that fits. It returns the places that stay.
func (p *plan) global(places []place) []place {
	nodes, err := store.Nodes.FindAll(p.tx, store.All())
	if err != nil { // impossible: every table can be listed
		return places
	}
	fits := map[string]bool{}
	for _, n := range nodes {
		if p.isJob() && store.Time(n.Meta.CreatedAt).After(store.Time(p.service.JobStatus.GetLastExecution())) {
			continue // it joined after the run had begun
		}
		if ready := n.Status.State == api.NodeStatus_READY; kinds.IsWorker(n) &&
			(!ready || n.Spec.Availability != api.NodeSpec_DRAIN && !p.managers.Evicts(n, p.service.Spec.Task.Placement)) {
			fits[n.ID] = ready && n.Spec.Availability == api.NodeSpec_ACTIVE && p.managers.Matches(n, p.service.Spec.Task.Placement)
		}
	}
	var live []place
	had := map[string]place{}
	for _, at := range places {
		free, stays := fits[at.node]
		if !stays && p.isJob() {
			if t := at.wanted(); t != nil && !ended(t) { // it stays, to show that the run has failed there
				p.set(t, api.TaskState_SHUTDOWN, leftNode)
			}
			continue
		}
		if !stays {
			p.drop(at, leftNode)
			continue
		}
		if t := at.wanted(); t != nil {
			delete(fits, at.node)
			if free { // a node that is paused or down keeps its task, and gets no other
				live = append(live, at)
			} else if t.DesiredState == api.TaskState_READY && t.Status.State >= api.TaskState_ASSIGNED && !ended(t) {
				p.release(at, t)
			}
		} else {
			had[at.node] = at
			p.forget(at)
		}
	}
	for _, n := range nodes {
		if fits[n.ID] {
			p.add(place{node: n.ID, tasks: had[n.ID].tasks}, false)
		}
	}
	return live
}

// unsupported returns what a service asks for that this version cannot give, or "".
func unsupported(s *api.ServiceSpec) string {
	switch {
	case slices.ContainsFunc(s.Task.GetContainer().GetMounts(), func(m *api.Mount) bool { return m.Type == api.Mount_CLUSTER }):
		return "cluster volumes cannot be mounted yet"
	case s.Task.GetContainer() == nil:
		return "Docker Engines run only containers"
	}
	return ""
}
