// Package dispatcher serves the Docker Engines that work for the cluster. It gives them their tasks, and passes on what they report.
//
//	d := dispatcher.New(dispatcher.Config{…})
//	api.RegisterDispatcherServer(server, d)
//	err := d.Run(ctx)
//
// Every manager serves workers, from its own store. Only what the workers report goes to the leader, which a Leader handles: once in a
// while for all workers together. So workers do not notice when the leader changes.
//
// An engine removes every container that is not in the first message of its assignments. So that message is always made from a
// linearizable read, and a manager that has lost its leader ends its sessions: then the engines go to other managers.
package dispatcher

import (
	"context"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/server/call"
	"holdfast/internal/model/orchestration/task"
	"holdfast/manager/state/store"
)

// Store is the part of the store that the package reads.
type Store interface {
	Root() store.ReadTx
	NewWaker() *store.Waker
}

// Config configures a Server. All fields but Provide are required.
type Config struct {
	Store Store
	// Read returns a linearizable view.
	Read      func(ctx context.Context) (store.ReadTx, error)
	ClusterID string
	// HasLeader reports whether this manager knows a leader.
	HasLeader func() bool
	// Report sends a report to the leader, and returns once it is committed. It is repeated after an error.
	Report func(ctx context.Context, r *holdfast.WorkersReport) error
	// Starts is called with the IP address of an engine that has just started, before the engine gets its first message.
	Starts func(ctx context.Context, addr string)
	// Provide asks secret drivers. Without it, the tasks that need one are rejected.
	Provide ProvideFunc
	// Supervisor is for one-off commands. Without it, the tasks that ask for one are rejected.
	Supervisor SupervisorFunc
}

// Server implements api.DispatcherServer.
type Server struct {
	api.UnimplementedDispatcherServer
	cfg      Config
	reports  *reports
	services recentServices
	// prompt lets sessions pass on changes at once while there are few. Under load, they gather them.
	prompt *rate.Limiter

	mu       sync.Mutex
	sessions map[string]*session // by node ID
	gone     map[string]struct{} // workers that were removed, and have been told so
}

// New returns a server, which needs Run.
func New(c Config) *Server {
	const perSecond, burst = 20, 20
	return &Server{
		cfg: c, reports: newReports(c.Report), prompt: rate.NewLimiter(perSecond, burst),
		sessions: map[string]*session{}, gone: map[string]struct{}{},
	}
}

// Run sends reports to the leader until ctx ends.
func (s *Server) Run(ctx context.Context) error {
	s.reports.run(ctx, s.repeatBeats)
	return nil
}

// session is a worker's connection to this manager. It ends with the Session call, with a newer session of the same worker, or when
// heartbeats are missing.
type session struct {
	id, node string
	ctx      context.Context //nolint:containedctx // it is that of the Session call
	end      context.CancelCauseFunc
	silence  *time.Timer
	told     chan struct{} // has a value once the worker knows all its tasks
	queued   chan struct{} // has a value if the assignments have changes that are not in the store
	restart  *restart

	announced announced

	// Server.mu guards these.
	beat          beat
	confirmations confirmations
	held          map[string]bool // tasks whose end is not passed on yet
	guests        guests
	unpublished   []string // IDs of volumes that the worker has reported
}

func (s *Server) begin(ctx context.Context, node string, r *restart) *session {
	own := &session{id: r.newSessionID(), node: node, told: make(chan struct{}, 1), restart: r, held: map[string]bool{}}
	own.queued, own.guests.reports = make(chan struct{}, 1), map[string]chan *api.TaskStatus{}
	own.ctx, own.end = context.WithCancelCause(ctx)
	own.silence = time.AfterFunc(missedBeats*s.period(), func() {
		own.end(errkind.New(errkind.DeadlineReached, "the worker missed its heartbeats"))
	})
	s.mu.Lock()
	defer s.mu.Unlock()
	if old := s.sessions[node]; old != nil {
		old.end(errkind.New(errkind.Refused, "the worker has started a new session"))
	}
	s.sessions[node] = own
	return own
}

func (s *Server) close(own *session) {
	own.silence.Stop()
	own.end(nil)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.sessions[own.node] == own {
		delete(s.sessions, own.node)
	}
}

// session returns the caller's session with an ID.
func (s *Server) session(ctx context.Context, sessionID string) (*session, error) {
	node := call.CallerFrom(ctx).Name
	s.mu.Lock()
	defer s.mu.Unlock()
	if own := s.sessions[node]; own != nil && own.id == sessionID {
		return own, nil
	}
	// The engine begins a new session when it gets an error.
	return nil, errkind.Field("session_id", "session invalid").On(store.Nodes.Noun(), node)
}

func (s *Server) cluster(tx store.ReadTx) *api.Cluster {
	if c := store.Clusters.Get(tx, s.cfg.ClusterID); c != nil {
		return c
	}
	return &api.Cluster{}
}

// UpdateTaskStatus implements api.DispatcherServer. It accepts everything, because an engine ends its session if a report fails. What does
// not belong to the caller is dropped, and what is out of date the leader drops.
func (s *Server) UpdateTaskStatus(ctx context.Context, r *api.UpdateTaskStatusRequest) (*api.UpdateTaskStatusResponse, error) {
	own, err := s.session(ctx, r.SessionID)
	if err != nil {
		return nil, err
	}
	root := s.cfg.Store.Root()
	for _, u := range r.Updates {
		switch t := store.Tasks.Get(root, u.GetTaskID()); {
		case u.GetStatus() == nil:
		case t == nil:
			s.reportToGuest(own, u.TaskID, bounded(u.Status))
		case t.NodeID == own.node:
			status := explainUnavailable(root, t, rejectFailedPull(root, t, u.Status))
			s.passOn(own, t, bounded(own.restart.blame(t, status)))
		}
	}
	return &api.UpdateTaskStatusResponse{}, nil
}

// passOn sends the status of a task to the leader. An end that may be part of a shutdown is held back, and dropped if the session ends
// meanwhile: the engine reports all tasks again in its next session, which shows whether it was restarted.
func (s *Server) passOn(own *session, t *api.Task, status *api.TaskStatus) {
	report := &holdfast.TaskReport{TaskID: t.ID, NodeID: own.node, Status: status}
	tx := s.cfg.Store.Root()
	service := s.services.get(tx, t.ServiceID)
	if isMereStep(tx, service, t, status) {
		s.reports.step(report)
		return
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	if status.State == api.TaskState_RUNNING && !task.Running(t) {
		own.confirmations.add(service, time.Now())
	}
	if own.held[t.ID] {
		return
	}
	// An engine reports RUNNING just before COMPLETE, even if the container never was healthy. If the task has a volume, RUNNING stops its
	// predecessor in a start-first update. So that report waits for a moment, as in Swarm, and the end replaces it.
	if status.State == api.TaskState_RUNNING && task.WriteToSameVolume(&t.Spec, &t.Spec) {
		s.reports.taskInDueTime(report)
		return
	}
	if !mayBeShutdown(t, status) || isMonitored(service, t) {
		s.reports.task(report)
		return
	}
	s.reports.withdrawRunning(t.ID)
	own.held[t.ID] = true
	time.AfterFunc(shutdownTime, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(own.held, report.TaskID)
		if own.ctx.Err() == nil {
			s.reports.task(report)
		}
	})
}

// bounded returns the status of a task without what makes it too large. Otherwise one engine could fill the memory of the managers, and
// hold up the reports of others.
func bounded(s *api.TaskStatus) *api.TaskStatus {
	const most = 16 << 10
	if s.Size() <= most {
		return s
	}
	return &api.TaskStatus{Timestamp: s.Timestamp, State: s.State, Message: "reported by the engine", Err: "the engine's report was too long"}
}

// watch calls send with the newest state, and again whenever something of interest has changed, until the session or ctx ends. It also
// ends when this manager has had no leader for a heartbeat period, since its state may be old then.
func (s *Server) watch(
	ctx context.Context, own *session, tx store.ReadTx, interest store.Interest, send func(store.ReadTx) error,
) error {
	waker := s.cfg.Store.NewWaker()
	for {
		if err := send(tx); err != nil {
			return err
		}
		if waker.Sleep(interest, tx.Revision()) {
			err := s.wait(ctx, own, waker.C, nil)
			waker.Wake()
			if err != nil {
				return err
			}
		}
		s.gather()
		tx = s.cfg.Store.Root()
	}
}

// gather lets more changes arrive before a stream looks at them, if the manager is busy.
func (s *Server) gather() {
	const pause = 100 * time.Millisecond
	if !s.prompt.Allow() {
		time.Sleep(pause)
	}
}

// wait waits for a value in woken or in also. It fails when the session or ctx ends, or there is no leader for too long.
func (s *Server) wait(ctx context.Context, own *session, woken, also <-chan struct{}) error {
	const check = time.Second
	ticker := time.NewTicker(check)
	defer ticker.Stop()
	for alone := time.Duration(0); ; {
		select {
		case <-woken:
			return nil
		case <-also:
			return nil
		case <-ticker.C:
			alone += check
			if s.cfg.HasLeader() {
				alone = 0
			} else if alone > s.period() {
				return errkind.New(errkind.NoLeader, "this manager has no leader: use another manager")
			}
		case <-own.ctx.Done():
			return context.Cause(own.ctx)
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// HasSession reports whether a node has a session with this manager.
func (s *Server) HasSession(nodeID string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.sessions[nodeID] != nil
}
