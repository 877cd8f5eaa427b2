package logs

import (
	"context"
	"errors"
	"io"
	"slices"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/server/call"
	"holdfast/manager/state/store"
)

// PublishLogs implements api.LogBrokerServer. It receives the next message when the reader has taken the last one, so that gRPC's flow
// control makes the engine wait.
func (b *Broker) PublishLogs(stream api.LogBroker_PublishLogsServer) error {
	m, err := stream.Recv()
	if err != nil {
		return err
	}
	s, err := b.begin(call.CallerFrom(stream.Context()).Name, m.SubscriptionID)
	if err != nil {
		return err
	}
	err = b.cfg.Reach(stream.Context(), s.request.Revision)
	for err == nil && !m.Close {
		if err = b.forward(stream.Context(), s, m); err != nil {
			break
		}
		m, err = stream.Recv()
		if err == nil && m.SubscriptionID != s.id() {
			err = errkind.Field("subscription_id", "differs from the ID in the first message")
		}
	}
	problem := ""
	switch _, ours := errors.AsType[*errkind.Error](err); {
	case errors.Is(err, io.EOF):
		err = nil
	case ours:
		problem = err.Error()
	case err != nil:
		problem = errLost().Error()
	}
	b.mu.Lock()
	b.finish(s, problem)
	b.mu.Unlock()
	if err != nil {
		return err
	}
	return stream.SendAndClose(&api.PublishLogsResponse{})
}

// begin returns a subscription that was sent to a worker.
func (b *Broker) begin(node, id string) (*subscription, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	s := b.subscriptions[id]
	if s == nil || s.worker.node != node { // it was closed in the meantime, or is that of another worker
		return nil, errkind.New(errkind.NotFound, "this worker has no such subscription").On("subscription", id)
	}
	s.published = true
	return s, nil
}

// forward sends messages to the reader, and returns once the reader has taken them.
func (b *Broker) forward(ctx context.Context, s *subscription, m *api.PublishLogsMessage) error {
	b.mu.Lock()
	over := b.subscriptions[s.id()] != s
	b.mu.Unlock()
	if over {
		return errLost()
	}
	lines, err := b.check(s, m.Messages)
	if err != nil || len(lines) == 0 {
		return err
	}
	select {
	case s.relay.lines <- &holdfast.RelayReply{SubscriptionID: s.id(), Messages: lines}:
		return nil
	case <-s.relay.ctx.Done():
		return errkind.New(errkind.Canceled, "the client that was reading the logs has disconnected")
	case <-ctx.Done():
		return ctx.Err()
	}
}

// check returns the messages of tasks that still exist. It fails if one is not of a task that the worker has and was asked about.
func (b *Broker) check(s *subscription, all []api.LogMessage) ([]api.LogMessage, error) {
	tx := b.cfg.Store.Root()
	if store.Nodes.Get(tx, s.worker.node) == nil {
		return nil, errkind.New(errkind.NotAllowed, "the worker was removed from the cluster")
	}
	kept := all[:0]
	for _, m := range all {
		t := store.Tasks.Get(tx, m.Context.TaskID)
		if t == nil {
			continue
		}
		if t.NodeID != s.worker.node || !selects(s.request.Subscription.Selector, t) {
			return nil, errkind.New(errkind.NotAllowed, "worker %s may not send logs of this task", s.worker.node).On(store.Tasks.Noun(), t.ID)
		}
		m.Context = api.LogContext{ServiceID: t.ServiceID, NodeID: t.NodeID, TaskID: t.ID}
		kept = append(kept, m)
	}
	return kept, nil
}

// selects reports whether a selector includes a task.
func selects(s *api.LogSelector, t *api.Task) bool {
	return slices.Contains(s.TaskIDs, t.ID) || slices.Contains(s.NodeIDs, t.NodeID) || slices.Contains(s.ServiceIDs, t.ServiceID)
}
