package manager_test

import (
	"path/filepath"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/ca"
	"holdfast/internal/manager/server/call"
	"holdfast/internal/model/id"
	"holdfast/manager"
)

// A manager engine that was removed while it was cut off still has a manager's certificate. It is told to stop its Docker manager, and
// gets the last session of a removed worker. It may call nothing that such a worker may not.
func TestRemovedManagerEngine(t *testing.T) {
	t.Parallel()
	m := start(t, filepath.Join(t.TempDir(), "m"), manager.Config{})
	control, node := api.NewControlClient(m.control(t)), m.managerEngine(t)
	certificate := must(m.Issue(node, ca.Manager))
	must(control.RemoveNode(t.Context(), &api.RemoveNodeRequest{NodeID: node, Force: true}))
	conn := m.as(t, certificate)

	_, err := api.NewRaftClient(conn).ProcessRaftMessage(t.Context(), &api.ProcessRaftMessageRequest{})
	if s := status.Convert(err); s.Code() != codes.NotFound || s.Message() != "raft: member was removed from the cluster" {
		t.Errorf("its request for a vote: %v", err)
	}
	dispatcher := api.NewDispatcherClient(conn)
	var session *api.SessionMessage
	eventually(t, func() bool { // a new manager first has to store its address
		session, err = must(dispatcher.Session(t.Context(), &api.SessionRequest{})).Recv()
		return err == nil
	})
	if session.Node != nil || len(session.NetworkBootstrapKeys) > 0 {
		t.Errorf("its last session says %v", session)
	}
	assigned := must(must(dispatcher.Assignments(t.Context(), &api.AssignmentsRequest{SessionID: session.SessionID})).Recv())
	if assigned.Type != api.AssignmentsMessage_COMPLETE || len(assigned.Changes) > 0 {
		t.Errorf("its assignments are %v", assigned)
	}
	for service, info := range m.Services()[1].GetServiceInfo() {
		for _, method := range info.Methods {
			name := service + "/" + method.Name
			class := manager.Methods()["/"+name].Class
			refusesByItself := class == call.Serving || class == call.Internal // Raft's transport accepts only members
			if !refusesByItself && mayCall(t, conn, name) {
				t.Errorf("it may call %s", name)
			}
		}
	}
}

// A manager that lags may not know the node of a new manager engine. It must not tell that engine to drop its state and its containers.
func TestUnknownManagerEngineIsNotDismissed(t *testing.T) {
	t.Parallel()
	m := start(t, filepath.Join(t.TempDir(), "m"), manager.Config{})
	conn := m.as(t, must(m.Issue(id.New(), ca.Manager)))
	_, err := api.NewRaftClient(conn).ProcessRaftMessage(t.Context(), &api.ProcessRaftMessageRequest{})
	if !errkind.Is(errkind.FromStatus(err), errkind.NotAllowed) {
		t.Errorf("its request for a vote: %v", err)
	}
	if mayCall(t, conn, strings.TrimPrefix(api.Dispatcher_Session_FullMethodName, "/")) {
		t.Error("it may begin a session")
	}
}
