package managerengine

import (
	"bytes"
	"context"
	"errors"
	"net"
	"slices"
	"strings"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/ca"
	"holdfast/internal/manager/docker/dockerview"
	"holdfast/internal/manager/docker/storedlist"
	"holdfast/internal/manager/server/call"
	"holdfast/internal/model/kinds"
	"holdfast/internal/wire"
	"holdfast/manager/state/store"
)

// Calls adapts the calls of manager engines, so that an engine's socket behaves like Holdfast's own Docker API. It also holds back
// the reply to anybody's change of the unlock key until the engines have that key, and checks the new address of an engine.
type Calls struct {
	Store     *store.MemoryStore
	ClusterID string
	Feeder    *Feeder
	Lists     *storedlist.Lists
	// AwaitUnlocked waits for the managers to remove their locks. It is called when autolock was turned off.
	AwaitUnlocked func(context.Context)
}

// Unary is a grpc.UnaryServerInterceptor. It must come after the one that finds out who calls.
func (c Calls) Unary(ctx context.Context, request any, info *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (reply any, err error) {
	switch r := request.(type) {
	case *holdfast.ConfirmUnlockKeyRequest:
		// The manager that has shown the key confirms it too. If that call came first, this one changes nothing, but must still wait.
		defer func() {
			if err == nil {
				c.Feeder.awaitUnlockKey(ctx)
			}
		}()
	case *api.UpdateClusterRequest:
		before := c.unlockKey()
		defer func() {
			if err == nil {
				c.awaitChangeOfLock(ctx, before)
			}
		}()
	case *api.UpdateNodeRequest:
		defer func() {
			if moved, ok := reply.(*api.UpdateNodeResponse); ok && err == nil && r.ManagerEngineAddr != "" {
				moved.Warnings = c.Feeder.checkAddress(ctx, moved.Node)
			}
		}()
	}
	caller := call.CallerFrom(ctx)
	if caller.Role != call.ManagerEngine {
		reply, err = c.answer(ctx, request, handle)
		if isShownByEngine(request) && !errkind.Is(err, errkind.NoLeader) { // the manager that has forwarded the call acts on that kind
			err = reworded(err)
		}
		return reply, err
	}
	// The engine's users would take the stand-in for their manager, and its state is discarded if the hand-back is interrupted.
	if c.Feeder.StandsIn && strings.HasPrefix(info.FullMethod, "/"+api.Control_ServiceDesc.ServiceName+"/") {
		return nil, reworded(errkind.New(errkind.NoLeader, "the cluster is being handed back to Docker").WithHint("try again afterwards"))
	}
	if followsOwnRead(request) {
		ctx = metadata.NewIncomingContext(ctx, metadata.Pairs(wire.Read, wire.Freshness{Mode: wire.Local}.String()))
	}
	if err = c.adaptRequest(ctx, caller.Name, request); err == nil {
		reply, err = c.answer(ctx, request, handle)
	}
	if err == nil {
		showAsSwarm(request, reply)
		err = c.adaptReply(request, reply)
	}
	return reply, reworded(err)
}

// followsOwnRead reports whether an engine makes a request only after another read for the same call of its user. It lists services before
// it counts their tasks, and looks up each service or node that a filter names. That read has asked a quorum, so this one need not.
func followsOwnRead(request any) bool {
	switch r := request.(type) {
	case *api.ListServiceStatusesRequest:
		return true
	case *api.ListTasksRequest:
		return len(r.Filters.GetServiceIDs()) > 0 || len(r.Filters.GetNodeIDs()) > 0
	}
	return false
}

// answer calls the handler, unless the reply can be made of stored bytes. Such a reply is adapted already.
func (c Calls) answer(ctx context.Context, request any, handle grpc.UnaryHandler) (any, error) {
	if stored, err := c.Lists.Reply(ctx, request); stored != nil || err != nil {
		return stored, err
	}
	return handle(ctx, request)
}

// awaitChangeOfLock waits until a change of the unlock key has taken effect, if the key is no longer the given one.
func (c Calls) awaitChangeOfLock(ctx context.Context, before []byte) {
	now := c.unlockKey()
	if bytes.Equal(before, now) {
		return
	}
	if now == nil {
		c.AwaitUnlocked(ctx)
	}
	c.Feeder.awaitUnlockKey(ctx)
}

// isShownByEngine reports whether an engine of any role makes a request for its user, who then sees the error: docker swarm join, and
// docker run with an overlay network.
func isShownByEngine(request any) bool {
	switch r := request.(type) {
	case *api.IssueNodeCertificateRequest:
		return r.NodeID == "" // a managerd names its node
	case *api.AttachNetworkRequest:
		return true
	}
	return false
}

// unlockKey returns the key that engines are fed, or nil.
func (c Calls) unlockKey() (key []byte) {
	if cluster := store.Clusters.Get(c.Store.Root(), c.ClusterID); cluster != nil {
		key = c.Feeder.unlockKeyOf(cluster)
	}
	return key
}

// reworded gives an error Swarm's code and words, and puts the hint into its message, which is all that an engine shows.
func reworded(err error) error {
	if _, ok := errors.AsType[*errkind.Error](err); !ok {
		return err
	}
	return status.Error(dockerview.Error(err))
}

// adaptRequest changes a request. The version in an update makes sure that it is refused if the stored spec changes meanwhile.
func (c Calls) adaptRequest(ctx context.Context, engineID string, request any) (err error) {
	tx := c.Store.Root()
	switch r := request.(type) {
	case *api.UpdateServiceRequest:
		if old := store.Services.Get(tx, r.ServiceID); old != nil && r.Spec != nil && r.Rollback == api.UpdateServiceRequest_NONE {
			version := store.Nodes.Get(tx, engineID).GetDescription().GetEngine().GetEngineVersion()
			r.Spec, err = mergeService(r.Spec, &old.Spec, apiVersion(version))
		}
		r.EvenIfEqual = true
	case *api.UpdateClusterRequest:
		if old := store.Clusters.Get(tx, r.ClusterID); old != nil && r.Spec != nil {
			r.Spec, err = mergeCluster(r.Spec, &old.Spec)
		}
	case *api.UpdateNodeRequest:
		if old := store.Nodes.Get(tx, r.NodeID); old != nil && r.Spec != nil {
			r.Spec = mergeNode(r.Spec, &old.Spec)
			err = c.checkLastEngine(ctx, engineID, old, r.Spec)
		}
	}
	return err
}

// adaptReply changes a reply.
func (c Calls) adaptReply(request, reply any) error {
	switch r := reply.(type) {
	case *api.GetUnlockKeyResponse:
		// An engine that has locked itself renews its certificate, and then asks for the key. The key in force would undo the lock.
		if key := c.Feeder.shownKey(store.Clusters.Get(c.Store.Root(), c.ClusterID)); key != nil {
			r.UnlockKey = key
		}
	case *api.GetNodeResponse:
		show, _, err := c.nodeView()
		if err == nil {
			r.Node = show(r.Node)
		}
		return err
	case *api.ListNodesResponse:
		show, view, err := c.nodeView()
		if err != nil {
			return err
		}
		asked, _ := request.(*api.ListNodesRequest)
		r.Nodes = meant(asked.GetFilters(), slices.DeleteFunc(r.Nodes, view.Hides))
		for i, n := range r.Nodes {
			r.Nodes[i] = show(n)
		}
	case *api.ListServiceStatusesResponse:
		tx := c.Store.Root()
		for _, s := range r.Statuses { // Docker shows this also when nothing is left to do
			if job := c.Lists.ReplicatedJob(tx, s.ServiceID); job != nil {
				s.DesiredTasks = job.MaxConcurrent
			}
		}
	case *api.ListTasksResponse:
		if asked, _ := request.(*api.ListTasksRequest); asked.GetFilters().GetUpToDate() {
			countFromZero(r.Tasks)
		}
	}
	return nil
}

// nodeView returns the function that shows a node to Docker's clients.
func (c Calls) nodeView() (func(*api.Node) *api.Node, dockerview.Machines, error) {
	tx := c.Store.Root()
	managers, err := store.Nodes.FindAll(tx, store.ByRole(api.NodeRole_MANAGER))
	view, root := dockerview.MachinesOf(managers), store.Clusters.Get(tx, c.ClusterID).GetRootCA()
	return func(n *api.Node) *api.Node {
		n = view.Show(n)
		if kinds.IsWorker(n) {
			return n
		}
		n = n.Copy()
		if host, _, err := net.SplitHostPort(n.Status.Addr); err == nil {
			n.Status.Addr = host
		}
		// Managers do not report whom they trust, and "docker swarm ca --rotate" waits until all nodes show the same as the cluster.
		subject, key, err := ca.Bundle{Chain: root.CACert, Roots: root.CACert}.Issuer()
		if n.Description != nil && root.RootRotation == nil && err == nil {
			n.Description.TLSInfo = &api.NodeTLSInfo{TrustRoot: root.CACert, CertIssuerSubject: subject, CertIssuerPublicKey: key}
		}
		return n
	}, view, err
}

// meant narrows a list by name to the engine, if a manager has its hostname, too. The caller would call the name ambiguous.
func meant(filters *api.ListNodesRequest_Filters, nodes []*api.Node) []*api.Node {
	engines := slices.DeleteFunc(slices.Clone(nodes), func(n *api.Node) bool { return !kinds.IsWorker(n) })
	if len(filters.GetNames()) == 1 && len(engines) == 1 {
		return engines
	}
	return nodes
}

// countFromZero numbers the slots of jobs as a docker CLI expects them that waits for its service.
func countFromZero(tasks []*api.Task) {
	for i, t := range tasks {
		if t.JobIteration != nil && t.Slot > 0 {
			shown := *t
			shown.Slot--
			tasks[i] = &shown
		}
	}
}
