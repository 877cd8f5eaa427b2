package main

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"holdfast/api"
	"holdfast/manager/state/store"
)

// machine implements "machine VARIABLE HOSTNAME ADDRESS STATE", which adds the node of a manager engine, and puts its ID into a variable.
func machine(ts *testscript.TestScript, _ bool, args []string) {
	n := &api.Node{
		Role: api.NodeRole_MANAGER, Spec: api.NodeSpec{DesiredRole: api.NodeRole_MANAGER}, ManagerEngine: &api.ManagerEngine{RaftID: 1},
		Description: &api.NodeDescription{Hostname: args[1]},
		Status:      api.NodeStatus{Addr: args[2], State: api.NodeStatus_State(api.NodeStatus_State_value[args[3]])},
	}
	_, err := ts.Value(storeKey{}).(*store.MemoryStore).Update(context.Background(), func(tx *store.Tx) (err error) {
		n, err = store.Nodes.Create(tx, n)
		return err
	})
	ts.Check(err)
	ts.Setenv(args[0], n.ID)
}

// dockerd implements "dockerd SOCKET HOSTNAME STATE NODE-ID", which serves the description of an engine, and points DOCKER_HOST at it.
func dockerd(ts *testscript.TestScript, _ bool, args []string) {
	l, err := net.Listen("unix", ts.MkAbs(args[0]))
	ts.Check(err)
	server := &http.Server{ReadHeaderTimeout: time.Minute, Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		const info = `{"Name":%q,"Swarm":{"LocalNodeState":%q,"NodeID":%q,"ControlAvailable":true}}`
		fmt.Fprintf(w, info, args[1], args[2], args[3]) //nolint:errcheck // ctl would report a broken answer
	})}
	var group sync.WaitGroup
	group.Go(func() { server.Serve(l) }) //nolint:errcheck // it returns after Close
	ts.Defer(func() {
		ts.Check(server.Close())
		group.Wait()
	})
	ts.Setenv("DOCKER_HOST", "unix://"+ts.MkAbs(args[0]))
}
