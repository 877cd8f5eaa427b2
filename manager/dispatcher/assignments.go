package dispatcher

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/task"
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
	tx, err := s.cfg.Read(ctx) // see the package comment
	if err != nil {
		return err
	}
	a := &assigned{node: own.node, refuse: s.reports.task}
	interest := store.Interest{Values: []store.Value{{Kind: holdfast.Kind_KIND_TASK, Index: "node", Value: own.node}}}
	return s.watch(ctx, own, tx, interest, own.queued, func(tx store.ReadTx) error {
		messages, err := a.next(tx, s.cluster(tx))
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
		select {
		case own.told <- struct{}{}:
		default:
		}
		return nil
	})
}

// assigned is what a worker has been sent on one stream.
type assigned struct {
	node   string
	refuse func(*holdfast.TaskReport) // reports a task that cannot be sent
	sent   int                        // number of messages
	tasks  map[string]*sentTask
	// The value is true if a task that has not started yet needs it.
	secrets, configs map[string]bool
}

// sentTask is what the manager remembers of a task that a worker has. The tasks themselves would take much memory, and time to compare.
type sentTask struct {
	version          uint64            // revision of the last change that was looked at
	digest           [sha256.Size]byte // of what was sent
	secrets, configs []string          // that the task may still need
	running          bool
}

// next returns the messages that bring the worker up to date. A stream always has a first one, even if it is empty.
func (a *assigned) next(tx store.ReadTx, c *api.Cluster) ([]*api.AssignmentsMessage, error) {
	found, err := store.Tasks.Versions(tx, store.ByNodeID(a.node))
	if err != nil {
		return nil, err
	}
	if store.Nodes.Version(tx, a.node) == 0 {
		found = nil // its tasks are left only to show what became of them
	}
	now := &assigned{tasks: map[string]*sentTask{}, secrets: map[string]bool{}, configs: map[string]bool{}}
	var changed []*api.Task
	for _, id := range slices.Sorted(maps.Keys(found)) {
		before := a.tasks[id]
		if before == nil || before.version != found[id] {
			t, next, err := a.look(tx, store.Tasks.Get(tx, id), c)
			if err != nil {
				return nil, err
			}
			if next == nil {
				continue
			}
			if before == nil || before.digest != next.digest {
				changed = append(changed, t)
			}
			before = next
		}
		now.tasks[id] = before
		now.need(tx, before)
	}
	messages := a.split(a.changes(tx, now, changed))
	a.tasks, a.secrets, a.configs = now.tasks, now.secrets, now.configs
	return messages, nil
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
	if !task.Assigned(t) {
		return nil, nil, nil
	}
	s := &sentTask{version: t.Meta.Version.Index, running: task.Running(t)}
	out, err := outgoing(t, c)
	if err == nil && !task.Ended(t) {
		s.secrets, err = a.secretsOf(tx, t)
		for _, r := range t.Spec.GetContainer().GetConfigs() {
			s.configs = append(s.configs, r.GetConfigID())
		}
	}
	if err != nil {
		a.refuse(refusal(t, err))
		return nil, nil, nil
	}
	s.digest, err = digest(out)
	return out, s, err
}

// secretsOf returns the IDs of the secrets to send with a task. A secret with a driver has no data here, and would become an empty file.
// It is left out, which is an error if the task is about to start.
func (a *assigned) secretsOf(tx store.ReadTx, t *api.Task) (ids []string, err error) {
	starts := task.Wanted(t) && !task.Held(t) && t.Status.State < api.TaskState_STARTING
	for _, r := range t.Spec.GetContainer().GetSecrets() {
		driver := ""
		if _, sent := a.secrets[r.SecretID]; !sent { // the driver of a secret never changes
			driver = store.Secrets.Get(tx, r.SecretID).GetSpec().Driver.GetName()
		}
		if driver == "" {
			ids = append(ids, r.SecretID)
		} else if starts {
			return nil, fmt.Errorf("secret %s has the driver %s, and secret drivers are not supported", r.SecretName, driver)
		}
	}
	return ids, nil
}

// digest returns the digest of a task, without what the worker itself has reported.
func digest(t *api.Task) ([sha256.Size]byte, error) {
	same := *t
	same.Meta, same.Status, same.RunningAt, same.EndedAt = api.Meta{}, api.TaskStatus{}, nil, nil
	data, err := same.Marshal()
	return sha256.Sum256(data), err
}

// need adds the secrets and configs that a task uses.
func (a *assigned) need(tx store.ReadTx, t *sentTask) {
	for _, id := range t.secrets {
		if store.Secrets.Version(tx, id) != 0 {
			a.secrets[id] = a.secrets[id] || !t.running
		}
	}
	for _, id := range t.configs {
		if store.Configs.Version(tx, id) != 0 {
			a.configs[id] = a.configs[id] || !t.running
		}
	}
}

// changes returns the differences between what the worker has and what it must have. What a task needs to start comes before it, and
// goes after it. What only running tasks use can follow them, which keeps the first message small.
func (a *assigned) changes(tx store.ReadTx, now *assigned, changed []*api.Task) (all []*api.AssignmentChange) {
	add := func(action api.AssignmentChange_AssignmentAction, item *api.Assignment) {
		all = append(all, &api.AssignmentChange{Assignment: item, Action: action})
	}
	const update, remove = api.AssignmentChange_UPDATE, api.AssignmentChange_REMOVE
	addData := func(neededToStart bool) {
		for _, id := range added(a.secrets, now.secrets) {
			if now.secrets[id] == neededToStart {
				add(update, &api.Assignment{Item: &api.Assignment_Secret{Secret: store.Secrets.Get(tx, id)}})
			}
		}
		for _, id := range added(a.configs, now.configs) {
			if now.configs[id] == neededToStart {
				add(update, &api.Assignment{Item: &api.Assignment_Config{Config: store.Configs.Get(tx, id)}})
			}
		}
	}
	addData(true)
	for _, t := range changed {
		add(update, &api.Assignment{Item: &api.Assignment_Task{Task: t}})
	}
	addData(false)
	for _, id := range added(now.tasks, a.tasks) {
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
