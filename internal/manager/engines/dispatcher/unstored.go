package dispatcher

import (
	"holdfast/api"
	"holdfast/errkind"
)

// Unstored is a task that exists only in the assignments of one session, with the secrets and configs that only this task uses. The engine
// removes it by itself when it begins another session, because the first message of that session does not contain it.
type Unstored struct {
	Task    *api.Task
	Secrets []*api.Secret
	Configs []*api.Config
}

// Guest is an Unstored task that an engine has been assigned.
type Guest struct {
	// Reports has the newest status that the engine has reported. The reports never reach the store.
	Reports <-chan *api.TaskStatus
	// SessionEnded is closed when the engine's session with this manager has ended.
	SessionEnded <-chan struct{}
	// Remove takes the task away from the engine. It must be called once.
	Remove func()
}

// guests are the Unstored tasks of a session. Server.mu guards the fields.
type guests struct {
	reports map[string]chan *api.TaskStatus // by task ID
	unsent  []*api.AssignmentChange
}

// Assign gives an Unstored task to the engine of a node. It fails if the engine has no session with this manager.
func (s *Server) Assign(nodeID string, u Unstored) (*Guest, error) {
	t, err := outgoing(u.Task, s.cluster(s.cfg.Store.Root()))
	if err != nil {
		return nil, err
	}
	additions := []*api.Assignment{}
	removals := []*api.Assignment{{Item: &api.Assignment_Task{Task: &api.Task{ID: t.ID}}}}
	for _, secret := range u.Secrets {
		additions = append(additions, &api.Assignment{Item: &api.Assignment_Secret{Secret: secret}})
		removals = append(removals, &api.Assignment{Item: &api.Assignment_Secret{Secret: &api.Secret{ID: secret.ID}}})
	}
	for _, config := range u.Configs {
		additions = append(additions, &api.Assignment{Item: &api.Assignment_Config{Config: config}})
		removals = append(removals, &api.Assignment{Item: &api.Assignment_Config{Config: &api.Config{ID: config.ID}}})
	}
	additions = append(additions, &api.Assignment{Item: &api.Assignment_Task{Task: t}}) // after everything that it needs to start

	s.mu.Lock()
	defer s.mu.Unlock()
	own := s.sessions[nodeID]
	if own == nil {
		return nil, errkind.New(errkind.NoLeader, "the node's engine has disconnected from its manager").WithHint("try again")
	}
	reports := make(chan *api.TaskStatus, 1)
	own.guests.reports[t.ID] = reports
	own.queue(api.AssignmentChange_UPDATE, additions)
	return &Guest{Reports: reports, SessionEnded: own.ctx.Done(), Remove: func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(own.guests.reports, t.ID)
		own.queue(api.AssignmentChange_REMOVE, removals)
	}}, nil
}

// queue adds changes to the session's next assignments. The caller must hold Server.mu.
func (own *session) queue(action api.AssignmentChange_AssignmentAction, items []*api.Assignment) {
	for _, item := range items {
		own.guests.unsent = append(own.guests.unsent, &api.AssignmentChange{Assignment: item, Action: action})
	}
	signal(own.queued)
}

// takeQueued returns the changes of a session's Unstored tasks that have not been sent yet.
func (s *Server) takeQueued(own *session) []*api.AssignmentChange {
	s.mu.Lock()
	defer s.mu.Unlock()
	changes := own.guests.unsent
	own.guests.unsent = nil
	return changes
}

// reportToGuest passes a status on if it belongs to an Unstored task of the session.
func (s *Server) reportToGuest(own *session, taskID string, status *api.TaskStatus) {
	s.mu.Lock()
	defer s.mu.Unlock()
	reports := own.guests.reports[taskID]
	if reports == nil {
		return
	}
	select {
	case earlier := <-reports:
		if earlier.State > status.State {
			status = earlier
		}
	default:
	}
	reports <- status
}
