package workers

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/gogo/protobuf/types"
	"google.golang.org/grpc"

	"holdfast/api"
)

// follow does what the manager assigns.
func (w *Worker) follow(ctx context.Context, client api.DispatcherClient, session string) error {
	var options []grpc.CallOption
	if w.Socket != "" { // a relay's program exceeds the default
		options = append(options, grpc.MaxCallRecvMsgSize(math.MaxInt32))
	}
	stream, err := client.Assignments(ctx, &api.AssignmentsRequest{SessionID: session}, options...)
	if err != nil {
		return err
	}
	for last := ""; ; {
		m, err := stream.Recv()
		if err != nil {
			return err
		}
		if m.AppliesTo != last || (last == "") != (m.Type == api.AssignmentsMessage_COMPLETE) {
			return protocolError(fmt.Sprintf("a message of type %v applies to %q, after one that results in %q", m.Type, m.AppliesTo, last))
		}
		last = m.ResultsIn
		if err := w.apply(m); err != nil {
			return err
		}
	}
}

// apply does what a message says. The containers that the first message lacks are removed.
func (w *Worker) apply(m *api.AssignmentsMessage) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	named := map[string]bool{}
	for _, c := range m.Changes {
		if s := c.Assignment.GetSecret(); s != nil {
			w.secrets[s.ID] = s.Spec.Data
		}
		t := c.Assignment.GetTask()
		if t == nil {
			continue
		}
		if c.Action == api.AssignmentChange_REMOVE {
			delete(w.containers, t.ID)
			continue
		}
		named[t.ID] = true
		if w.containers[t.ID] == nil {
			made := &container{state: api.TaskState_ASSIGNED, fails: strings.HasPrefix(t.Spec.GetContainer().GetImage(), "fails")}
			for _, a := range t.Networks {
				if a.Network.GetDriverState().GetName() == "host" { // an engine finds it by its name
					continue
				}
				if between, err := overlay(a); err != nil {
					return err
				} else if between {
					made.networks = append(made.networks, a.Network.ID)
				}
			}
			w.containers[t.ID] = made
			made.isRelay = w.startRelay(t)
		}
		w.containers[t.ID].desired = t.DesiredState
	}
	if m.Type == api.AssignmentsMessage_COMPLETE {
		w.sessions++
		w.connected = true
		for id, c := range w.containers {
			if named[id] {
				w.tell(id, c.state) // engines report everything again
				continue
			}
			if c.state == api.TaskState_RUNNING {
				w.lost++
			}
			delete(w.containers, id)
		}
	}
	for id := range named {
		w.work(id, w.containers[id])
	}
	return nil
}

// work starts or ends a container at once, and reports each state on the way.
func (w *Worker) work(id string, c *container) {
	if c.desired > api.TaskState_COMPLETE {
		if c.state <= api.TaskState_RUNNING {
			c.state = api.TaskState_SHUTDOWN
			w.tell(id, c.state)
		}
		return
	}
	missing := slices.ContainsFunc(c.networks, func(id string) bool { return !w.attached[id] })
	for _, next := range []api.TaskState{
		api.TaskState_ACCEPTED, api.TaskState_PREPARING, api.TaskState_READY, api.TaskState_STARTING, api.TaskState_RUNNING,
	} {
		if next > api.TaskState_PREPARING && missing {
			break
		}
		if next == api.TaskState_RUNNING && c.fails && c.state == api.TaskState_STARTING {
			next = api.TaskState_FAILED
		}
		if next > c.state && (next <= c.desired || next == api.TaskState_FAILED) {
			c.state = next
			w.tell(id, next)
		}
	}
}

// tell queues a report.
func (w *Worker) tell(id string, state api.TaskState) {
	if state > api.TaskState_ASSIGNED {
		w.reports = append(w.reports, &api.UpdateTaskStatusRequest_TaskStatusUpdate{
			TaskID: id, Status: &api.TaskStatus{Timestamp: types.TimestampNow(), State: state, Message: "simulated"},
		})
	}
	select {
	case w.wake <- struct{}{}:
	default:
	}
}
