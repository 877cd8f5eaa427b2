package dispatcher

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/task"
	"holdfast/manager/state/store"
)

// partBytes is the size at which assignments are split into several messages, where the protocol allows it.
const partBytes = 2 << 20

// Assignments implements api.DispatcherServer.
func (s *Server) Assignments(r *api.AssignmentsRequest, stream api.Dispatcher_AssignmentsServer) error {
	ctx := stream.Context()
	own, err := s.session(ctx, r.SessionID)
	if err != nil {
		return err
	}
	if _, err := s.cfg.Read(ctx); err != nil { // see the package comment
		return err
	}
	a := newAssigned(own.node, s.reports.task, s.reports.volume)
	a.providers.ctx, a.providers.provide, a.providers.wake = ctx, s.cfg.Provide, func() { signal(own.queued) }
	defer a.providers.stop()
	a.supervisor.load = s.cfg.Supervisor
	tracker := s.cfg.Store.NewWaker().Track(
		store.Value{Kind: holdfast.Kind_KIND_TASK, Index: "node", Value: own.node},
		store.Value{Kind: holdfast.Kind_KIND_VOLUME, Index: kinds.FieldVolumeNode, Value: own.node},
	)
	defer tracker.Stop()
	timer := time.AfterFunc(time.Hour, a.providers.wake)
	defer timer.Stop()
	for {
		tx, ids, known := tracker.Take(holdfast.Kind_KIND_TASK)
		messages, err := a.next(tx, s.cluster(tx), changedTasks{ids, known}, s.takeUnpublished(own))
		if err != nil {
			return err
		}
		if err := own.announced.precede(own.ctx, store.Nodes.Version(tx, own.node), messages); err != nil {
			return err
		}
		for _, m := range append(messages, a.split(s.takeQueued(own))...) {
			if err := stream.Send(m); err != nil {
				return err
			}
		}
		signal(own.told)
		timer.Stop()
		if after := a.remounts.next(tx); after > 0 {
			timer.Reset(after)
		}
		if err := s.wait(ctx, own, tracker.C, own.queued); err != nil {
			return err
		}
		s.gather()
	}
}

// assigned is what a worker has been sent on one stream.
type assigned struct {
	node   string
	report func(*holdfast.TaskReport) // reports why a task cannot be sent or started
	sent   int                        // number of messages
	tasks  map[string]*sentTask
	// unsettled has the tasks to look at even if they have not changed: those that were not sent, or wait for a driver.
	unsettled []string
	holdings
	mounts     mounts
	remounts   remounts
	providers  providers
	supervisor supervisor
}

// holdings are the secrets and configs that a worker has.
type holdings struct {
	// The value is true if a task that has not started yet needs it.
	secrets, configs map[string]bool
	// provided has the secrets with values from drivers, while they are being sent. Each is for one task.
	provided map[string]*api.Secret
}

// sentTask is what the manager remembers of a task that a worker has. The tasks themselves would take much memory, and time to compare.
type sentTask struct {
	version          uint64            // revision of the last change that was looked at
	digest           [sha256.Size]byte // of what was sent
	secrets, configs []string          // that the task may still need
	provided         []string          // IDs of the secrets that drivers have provided for it
	running          bool
	awaitsDriver     bool // it was sent as held, until a driver has answered
	awaitsMount      bool // it was sent as held, until its volumes are mounted again
	released         bool // it was allowed to start
}

// isCurrent reports whether nothing about a task can have changed since it was sent. s may be nil.
func (s *sentTask) isCurrent(t *api.Task) bool {
	return s != nil && s.version == t.Meta.Version.Index && !s.waits()
}

func (s *sentTask) waits() bool { return s.awaitsDriver || s.awaitsMount }

// isBeingPrepared reports whether the engine still prepares a task that it got as held. Its release must wait, because any change to a
// task interrupts the engine's work on it, and an engine with containerd's image store then rejects the task. s may be nil.
func (s *sentTask) isBeingPrepared(t *api.Task) bool {
	return s != nil && !s.released && task.Wanted(t) && t.Status.State < api.TaskState_READY
}

func newAssigned(node string, task func(*holdfast.TaskReport), volume func(*holdfast.VolumeReport)) *assigned {
	a := &assigned{
		node: node, report: task, tasks: map[string]*sentTask{}, mounts: mounts{node: node, report: volume, all: map[string]*mount{}},
		providers: providers{open: map[string]*provision{}},
	}
	a.remounts = remounts{mounts: &a.mounts, sentAt: map[string]time.Time{}}
	return a
}

// changedTasks says which tasks of a node have changed since the last look.
type changedTasks struct {
	ids   []string
	known bool // false if any may have changed
}

// next returns the messages that bring the worker up to date. A stream always has a first one, even if it is empty. unpublished has the
// volumes that the worker has reported.
func (a *assigned) next(tx store.ReadTx, c *api.Cluster, since changedTasks, unpublished []string) ([]*api.AssignmentsMessage, error) {
	a.provided = map[string]*api.Secret{}
	changed, removed, err := a.update(tx, c, since)
	if err != nil {
		return nil, err
	}
	a.providers.sweep()
	volumes := a.mounts.next(tx, unpublished)
	now := &holdings{secrets: map[string]bool{}, configs: map[string]bool{}}
	for _, t := range a.tasks {
		now.need(tx, t)
	}
	now.need(tx, &sentTask{secrets: a.mounts.secrets()})
	messages := a.split(a.changes(tx, now, volumes, changed, removed))
	a.holdings = *now
	return messages, nil
}

// update brings a.tasks up to date. It returns the tasks that must be sent, and the IDs of those that the worker must drop.
func (a *assigned) update(tx store.ReadTx, c *api.Cluster, since changedTasks) (changed []*api.Task, removed []string, err error) {
	nodeExists := store.Nodes.Version(tx, a.node) != 0 // the tasks of a removed node are left only to show what became of them
	since.known = since.known && nodeExists
	ids, err := a.candidates(tx, since)
	if err != nil {
		return nil, nil, err
	}
	a.unsettled = nil
	for _, id := range ids {
		before, t := a.tasks[id], store.Tasks.Get(tx, id)
		isHere := t != nil && t.NodeID == a.node
		var next *sentTask
		if isHere && nodeExists {
			if before.isCurrent(t) {
				continue
			}
			if t, next, err = a.look(tx, t, c); err != nil {
				return nil, nil, err
			}
		}
		if isHere && (next == nil || next.waits()) {
			a.unsettled = append(a.unsettled, id)
		}
		if next != nil && (before == nil || before.digest != next.digest) {
			changed = append(changed, t)
		}
		if a.set(id, next) {
			removed = append(removed, id)
		}
	}
	return changed, removed, nil
}

// candidates returns the IDs of the tasks that update must look at, in order.
func (a *assigned) candidates(tx store.ReadTx, since changedTasks) ([]string, error) {
	ids := slices.Concat(since.ids, a.unsettled)
	if !since.known {
		found, err := store.Tasks.Versions(tx, store.ByNodeID(a.node))
		if err != nil {
			return nil, err
		}
		ids = slices.AppendSeq(slices.Collect(maps.Keys(found)), maps.Keys(a.tasks))
	}
	slices.Sort(ids)
	return slices.Compact(ids), nil
}

// set remembers a task, or forgets it if next is nil. It reports whether the worker has the task and must drop it.
func (a *assigned) set(id string, next *sentTask) (dropped bool) {
	if next != nil {
		a.tasks[id] = next
		return false
	}
	_, had := a.tasks[id]
	delete(a.tasks, id)
	return had
}

// split puts changes into messages. The first message of a stream reaches to the last task, however large that makes it: the engine drops
// all tasks, secrets and configs that it lacks.
func (a *assigned) split(changes []*api.AssignmentChange) (all []*api.AssignmentsMessage) {
	for len(changes) > 0 || a.sent == 0 {
		m := &api.AssignmentsMessage{Type: api.AssignmentsMessage_INCREMENTAL, AppliesTo: strconv.Itoa(a.sent)}
		n := 0
		for size := 0; n < len(changes) && size < partBytes; n++ {
			size += changes[n].Size()
		}
		if a.sent == 0 {
			m.Type, m.AppliesTo = api.AssignmentsMessage_COMPLETE, ""
			for i, c := range changes {
				if c.Assignment.GetTask() != nil {
					n = max(n, i+1)
				}
			}
		}
		a.sent++
		m.ResultsIn, m.Changes, changes = strconv.Itoa(a.sent), changes[:n], changes[n:]
		all = append(all, m)
	}
	return all
}

// look returns a task as the worker gets it, and what to remember of it, or nil if the worker must not have it.
func (a *assigned) look(tx store.ReadTx, t *api.Task, c *api.Cluster) (*api.Task, *sentTask, error) {
	// An engine would wait for volumes with a busy processor. It does get a task that is to stop, because it must report the end.
	if !task.Assigned(t) || task.AwaitsVolumes(t) && task.Live(t) {
		return nil, nil, nil
	}
	cleared := a.remounts.clear(tx, t, a.tasks[t.ID], a.sent == 0)
	if cleared == mayNotHave {
		return nil, nil, nil
	}
	s := &sentTask{version: t.Meta.Version.Index, running: task.Running(t), awaitsMount: cleared == mayPrepare}
	out, err := outgoing(t, c)
	if err == nil && !task.Ended(t) {
		err = a.addSecrets(tx, t, s)
		for _, r := range t.Spec.GetContainer().GetConfigs() {
			s.configs = append(s.configs, r.GetConfigID())
		}
		err = cmp.Or(err, a.addSupervisor(tx, t, s))
	}
	if err != nil {
		a.report(refusal(t, err))
		return nil, nil, nil
	}
	out = withSupervisor(withSecretValues(tx, out))
	if s.waits() || a.tasks[t.ID].isBeingPrepared(t) { // the engine can pull the image meanwhile, and keeps a container that it has
		out.DesiredState = api.TaskState_READY
	}
	s.released = !task.Held(out)
	s.digest, err = digest(out)
	return out, s, err
}

// addSecrets notes the secrets of a task. Those with a driver have no stored data, and are asked for once, when the task is about to start.
func (a *assigned) addSecrets(tx store.ReadTx, t *api.Task, s *sentTask) error {
	var withDriver []*api.Secret
	for _, r := range t.Spec.GetContainer().GetSecrets() {
		var secret *api.Secret
		if _, sent := a.secrets[r.SecretID]; !sent { // the driver of a secret never changes
			secret = store.Secrets.Get(tx, r.SecretID)
		}
		if secret.GetSpec().Driver.GetName() == "" {
			s.secrets = append(s.secrets, r.SecretID)
		} else if !slices.ContainsFunc(withDriver, func(other *api.Secret) bool { return other.ID == secret.ID }) {
			withDriver = append(withDriver, secret)
		}
	}
	if before := a.tasks[t.ID]; before != nil {
		s.provided = before.provided
	}
	starts := task.Wanted(t) && !task.Held(t) && t.Status.State < api.TaskState_STARTING
	if !starts || len(withDriver) == 0 || len(s.provided) > 0 {
		return nil
	}
	return a.addProvided(t, withDriver, s)
}

// addProvided notes the values that drivers have provided for a task, or that it still waits for them.
func (a *assigned) addProvided(t *api.Task, secrets []*api.Secret, s *sentTask) error {
	if a.providers.provide == nil {
		return fmt.Errorf("secret %s has a driver, which this manager cannot call", secrets[0].Spec.Annotations.Name)
	}
	request := a.providers.of(t, secrets)
	s.awaitsDriver = !request.isDone()
	if s.awaitsDriver {
		if why := request.waitsFor.Load(); why != nil && *why != t.Status.Message {
			status := t.Status
			status.Message = *why
			a.report(&holdfast.TaskReport{TaskID: t.ID, NodeID: t.NodeID, Status: &status})
		}
		return nil
	}
	if request.err != nil {
		return request.err
	}
	for _, secret := range request.secrets {
		s.provided, a.provided[secret.ID] = append(s.provided, secret.ID), secret
	}
	a.providers.forget(t.ID)
	return nil
}

// digest returns the digest of a task, without what the worker itself has reported.
func digest(t *api.Task) ([sha256.Size]byte, error) {
	same := *t
	same.Meta, same.Status, same.RunningAt, same.EndedAt, same.StartedLate = api.Meta{}, api.TaskStatus{}, nil, nil, false
	data, err := same.Marshal()
	return sha256.Sum256(data), err
}

// need adds the secrets and configs that a task uses.
func (h *holdings) need(tx store.ReadTx, t *sentTask) {
	for _, id := range t.provided {
		h.secrets[id] = true
	}
	for _, id := range t.secrets {
		if store.Secrets.Version(tx, id) != 0 {
			h.secrets[id] = h.secrets[id] || !t.running
		}
	}
	for _, id := range t.configs {
		if id == supervisorID || store.Configs.Version(tx, id) != 0 {
			h.configs[id] = h.configs[id] || !t.running
		}
	}
}

// changes returns the differences between what the worker has and what it must have. What a task needs to start comes before it, and
// goes after it. What only running tasks use can follow them, which keeps the first message small.
func (a *assigned) changes(
	tx store.ReadTx, now *holdings, volumes []*api.AssignmentChange, changed []*api.Task, removed []string,
) (all []*api.AssignmentChange) {
	add := func(action api.AssignmentChange_AssignmentAction, item *api.Assignment) {
		all = append(all, &api.AssignmentChange{Assignment: item, Action: action})
	}
	const update, remove = api.AssignmentChange_UPDATE, api.AssignmentChange_REMOVE
	addData := func(neededToStart bool) {
		for _, id := range added(a.secrets, now.secrets) {
			if now.secrets[id] == neededToStart {
				add(update, &api.Assignment{Item: &api.Assignment_Secret{Secret: cmp.Or(a.provided[id], store.Secrets.Get(tx, id))}})
			}
		}
		for _, id := range added(a.configs, now.configs) {
			if now.configs[id] == neededToStart {
				add(update, &api.Assignment{Item: &api.Assignment_Config{Config: a.config(tx, id)}})
			}
		}
	}
	addData(true)
	all = append(all, volumes...)
	for _, t := range changed {
		add(update, &api.Assignment{Item: &api.Assignment_Task{Task: t}})
	}
	addData(false)
	for _, id := range removed {
		add(remove, &api.Assignment{Item: &api.Assignment_Task{Task: &api.Task{ID: id}}})
	}
	for _, id := range added(now.secrets, a.secrets) {
		add(remove, &api.Assignment{Item: &api.Assignment_Secret{Secret: &api.Secret{ID: id}}})
	}
	for _, id := range added(now.configs, a.configs) {
		add(remove, &api.Assignment{Item: &api.Assignment_Config{Config: &api.Config{ID: id}}})
	}
	return all
}

// added returns the keys that only the second map has, in order.
func added[V any](before, after map[string]V) []string {
	var keys []string
	for key := range after {
		if _, ok := before[key]; !ok {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	return keys
}
