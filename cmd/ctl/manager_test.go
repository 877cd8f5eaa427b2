package main

import (
	"context"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/handlers/objectapi"
	"holdfast/internal/manager/handlers/stackapi"
	"holdfast/internal/manager/handlers/watchapi"
	"holdfast/internal/manager/orchestrator"
	"holdfast/internal/manager/rules"
	"holdfast/internal/manager/swarm/follow"
	"holdfast/internal/model/orchestration/localdata"
	"holdfast/internal/testsupport/registrytest"
	"holdfast/internal/wire"
	"holdfast/internal/wire/codec"
	"holdfast/internal/wire/descriptors"
	"holdfast/manager/backup"
	"holdfast/manager/controlapi"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

// TestManagerScripts runs the scripts in testdata/manager against the real services of a manager, with a store that
// commits without raft.
func TestManagerScripts(t *testing.T) {
	testscript.Run(t, testscript.Params{
		Dir:           filepath.Join("testdata", "manager"),
		UpdateScripts: os.Getenv("UPDATE_SCRIPTS") != "",
		Setup: func(e *testscript.Env) error {
			socket, s := filepath.Join(e.WorkDir, "m.sock"), storetest.New(t)
			e.Values[storeKey{}], e.Values[registryKey{}] = s, &registrytest.Scripted{}
			stop, err := serve(&follow.Store{MemoryStore: s}, socket)
			if err != nil {
				return err
			}
			e.Defer(stop)
			e.Setenv("CTL_SOCKET", "unix://"+socket)
			e.Setenv("CTL_RESOLVE_IMAGE", "never")
			return nil
		},
		Cmds: map[string]func(*testscript.TestScript, bool, []string){
			"ctl": cmdCtl, "exits": exits, "engine": engine, "released": released, "outcome": outcome, "updating": updating, "homes": homes,
			"assigned": assigned, "attached": attached, "joined": joined, "lost": lost, "newest": newest, "registry": cmdRegistry,
			"machine": machine, "dockerd": dockerd,
			"detaching": detaching,
		},
	})
}

// storeKey is the key of a script's store.
type storeKey struct{}

// registryKey is the key of a script's registry.
type registryKey struct{}

func cmdRegistry(ts *testscript.TestScript, neg bool, args []string) {
	ts.Value(registryKey{}).(*registrytest.Scripted).Command(ts, neg, args)
}

// engine implements "engine", which lets an engine join, and the managers run services.
func engine(ts *testscript.TestScript, _ bool, _ []string) {
	_, err := ts.Value(storeKey{}).(*store.MemoryStore).Update(context.Background(), func(tx *store.Tx) error {
		if _, err := store.Clusters.Create(tx, &api.Cluster{Spec: api.ClusterSpec{Controllers: true}}); err != nil {
			return err
		}
		_, err := store.Nodes.Create(tx, &api.Node{Description: &api.NodeDescription{Hostname: "engine"}})
		return err
	})
	ts.Check(err)
}

// updating implements "updating SERVICE", which gives the cluster the newest format, and the service an update that is under way.
func updating(ts *testscript.TestScript, _ bool, args []string) {
	_, err := ts.Value(storeKey{}).(*store.MemoryStore).Update(context.Background(), func(tx *store.Tx) error {
		found, err := store.Services.FindAll(tx, store.ByName(args[0]))
		if err != nil {
			return err
		}
		s := found[0].Copy()
		s.UpdateStatus = &api.UpdateStatus{State: api.UpdateStatus_UPDATING, StartedAt: store.Timestamp(tx.Now())}
		if _, err = store.Services.Update(tx, s); err == nil {
			_, err = store.Clusters.Create(tx, &api.Cluster{Format: store.Format, Spec: rules.DefaultClusterSpec()})
		}
		return err
	})
	ts.Check(err)
}

// newest implements "newest", which gives the cluster the newest format.
func newest(ts *testscript.TestScript, _ bool, _ []string) {
	_, err := ts.Value(storeKey{}).(*store.MemoryStore).Update(context.Background(), func(tx *store.Tx) error {
		_, err := store.Clusters.Create(tx, &api.Cluster{Format: store.Format, Spec: rules.DefaultClusterSpec()})
		return err
	})
	ts.Check(err)
}

// homes implements "homes SERVICE", which changes only the reconciler's bookkeeping.
func homes(ts *testscript.TestScript, _ bool, args []string) {
	_, err := ts.Value(storeKey{}).(*store.MemoryStore).Update(context.Background(), func(tx *store.Tx) error {
		found, err := store.Services.FindAll(tx, store.ByName(args[0]))
		if err == nil {
			s := found[0].Copy()
			s.Homes = []*api.SlotHome{{Slot: 8}, {Slot: 9}}
			_, err = store.Services.Update(tx, s)
		}
		return err
	})
	ts.Check(err)
}

// assigned implements "assigned SERVICE HOSTNAME [STATE]", which adds a ready node with a task of the service.
func assigned(ts *testscript.TestScript, _ bool, args []string) {
	_, err := ts.Value(storeKey{}).(*store.MemoryStore).Update(context.Background(), func(tx *store.Tx) error {
		found, err := store.Services.FindAll(tx, store.ByName(args[0]))
		if err != nil {
			return err
		}
		n, err := store.Nodes.Create(tx, &api.Node{
			Description: &api.NodeDescription{Hostname: args[1]}, Status: api.NodeStatus{State: api.NodeStatus_READY},
		})
		if err != nil {
			return err
		}

		t := &api.Task{ServiceID: found[0].ID, Slot: 1, NodeID: n.ID, DesiredState: api.TaskState_RUNNING}
		if localdata.HasHomes(&found[0].Spec) {
			t.SlotState = &api.SlotState{Home: n.ID, HomeHostname: args[1]}
		}
		if len(args) > 2 {
			t.Status.State = api.TaskState(api.TaskState_value[args[2]])
		}
		_, err = store.Tasks.Create(tx, t)
		return err
	})
	ts.Check(err)
}

// joined implements "joined HOSTNAME [ADDRESS]", which adds a ready engine. With an address, it is a manager engine.
func joined(ts *testscript.TestScript, _ bool, args []string) {
	n := &api.Node{Description: &api.NodeDescription{Hostname: args[0]}, Status: api.NodeStatus{State: api.NodeStatus_READY}}
	if len(args) > 1 {
		n.Role, n.Spec.DesiredRole = api.NodeRole_MANAGER, api.NodeRole_MANAGER
		n.ManagerEngine = &api.ManagerEngine{RaftID: 1, Addr: args[1]}
	}
	_, err := ts.Value(storeKey{}).(*store.MemoryStore).Update(context.Background(), func(tx *store.Tx) error {
		_, err := store.Nodes.Create(tx, n)
		return err
	})
	ts.Check(err)
}

// lost implements "lost HOSTNAME", which marks the node as down.
func lost(ts *testscript.TestScript, _ bool, args []string) {
	_, err := ts.Value(storeKey{}).(*store.MemoryStore).Update(context.Background(), func(tx *store.Tx) error {
		found, err := store.Nodes.FindAll(tx, store.ByName(args[0]))
		if err == nil {
			n := found[0].Copy()
			n.Status.State = api.NodeStatus_DOWN
			_, err = store.Nodes.Update(tx, n)
		}
		return err
	})
	ts.Check(err)
}

// attached implements "attached VOLUME [HOSTNAME]", which records a cluster volume as attached to that node, or to none.
func attached(ts *testscript.TestScript, _ bool, args []string) {
	_, err := ts.Value(storeKey{}).(*store.MemoryStore).Update(context.Background(), func(tx *store.Tx) error {
		volumes, err := store.Volumes.FindAll(tx, store.ByName(args[0]))
		if err != nil {
			return err
		}
		v := volumes[0].Copy()
		v.PublishStatus = nil
		for _, hostname := range args[1:] {
			nodes, err := store.Nodes.FindAll(tx, store.ByName(hostname))
			if err != nil {
				return err
			}
			v.PublishStatus = append(v.PublishStatus, &api.VolumePublishStatus{NodeID: nodes[0].ID, State: api.VolumePublishStatus_PUBLISHED})
		}
		_, err = store.Volumes.Update(tx, v)
		return err
	})
	ts.Check(err)
}

// detaching implements "detaching VOLUME", which lets the attachments of a cluster volume wait for its driver.
func detaching(ts *testscript.TestScript, _ bool, args []string) {
	_, err := ts.Value(storeKey{}).(*store.MemoryStore).Update(context.Background(), func(tx *store.Tx) error {
		volumes, err := store.Volumes.FindAll(tx, store.ByName(args[0]))
		if err != nil {
			return err
		}
		v := volumes[0].Copy()
		for _, status := range v.PublishStatus {
			status.State = api.VolumePublishStatus_PENDING_UNPUBLISH
		}
		_, err = store.Volumes.Update(tx, v)
		return err
	})
	ts.Check(err)
}

// released implements "released RELEASE", which waits for a release such as shop.1.
func released(ts *testscript.TestScript, _ bool, args []string) { findRelease(ts, args[0]) }

func findRelease(ts *testscript.TestScript, name string) *api.Release {
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); time.Sleep(time.Millisecond) {
		found, err := store.Releases.FindAll(ts.Value(storeKey{}).(*store.MemoryStore).Root(), store.ByName(name))
		ts.Check(err)
		if len(found) > 0 {
			return found[0]
		}
	}
	ts.Fatalf("there is no release %s", name)
	return nil
}

// outcome implements "outcome RELEASE [FAILURE]", which waits for a release, and decides what becomes of it.
func outcome(ts *testscript.TestScript, _ bool, args []string) {
	r := findRelease(ts, args[0]).Copy()
	_, err := ts.Value(storeKey{}).(*store.MemoryStore).Update(context.Background(), func(tx *store.Tx) error {
		if r.Failure = strings.Join(args[1:], " "); r.Failure == "" {
			r.SucceededAt = store.Timestamp(tx.Now())
		}
		_, err := store.Releases.Update(tx, r)
		return err
	})
	ts.Check(err)
}

// committed lets the services read the committed state.
type committed struct{ *store.MemoryStore }

func (c committed) Read(ctx context.Context) (store.ReadTx, error) {
	f, err := wire.ParseFreshness(wire.Incoming(ctx, wire.Read))
	if err == nil && f.Mode == wire.At {
		return c.At(f.Revision)
	}
	return c.Root(), err
}

func (c committed) Newest(context.Context) (store.ReadTx, error) { return c.Root(), nil }

// clusterServer has only backups, the format and the manager engines that are down, and no members.
type clusterServer struct {
	unimplemented
	*backup.Sender
	store *follow.Store
}

func (c clusterServer) Status(context.Context, *holdfast.StatusRequest) (*holdfast.StatusResponse, error) {
	r := &holdfast.StatusResponse{Format: c.store.ClusterFormat()}
	managers, err := store.Nodes.FindAll(c.store.Root(), store.ByRole(api.NodeRole_MANAGER))
	for _, n := range managers {
		if n.ManagerEngine != nil && n.Status.State == api.NodeStatus_DOWN {
			r.UnfedEngines = append(r.UnfedEngines, n.Description.GetHostname())
		}
	}
	return r, err
}

func (clusterServer) Members(context.Context, *holdfast.MembersRequest) (*holdfast.MembersResponse, error) {
	return &holdfast.MembersResponse{}, nil
}

type unimplemented struct {
	holdfast.UnimplementedClusterServer
}

// serve serves the store on a unix socket until stop is called.
func serve(s *follow.Store, socket string) (stop func(), err error) {
	l, err := net.Listen("unix", socket)
	if err != nil {
		return nil, err
	}
	files, err := descriptors.New()
	if err != nil {
		return nil, err
	}
	server := grpc.NewServer(grpc.ForceServerCodecV2(codec.New()), grpc.UnaryInterceptor(
		func(ctx context.Context, req any, _ *grpc.UnaryServerInfo, h grpc.UnaryHandler) (any, error) {
			ctx = state.WithRequest(ctx, state.Request{
				ID: wire.Incoming(ctx, wire.RequestID), Caller: "test",
				Message: wire.UnescapeText(wire.Incoming(ctx, wire.Message)),
			})
			reply, err := h(ctx, req)
			trailer := metadata.Pairs(wire.Revision, wire.FormatRevision(0, s.Status().Revision))
			if trailerErr := grpc.SetTrailer(ctx, trailer); trailerErr != nil {
				return nil, trailerErr
			}
			if err != nil {
				return nil, errkind.Status(err).Err()
			}
			return reply, nil
		}), grpc.StreamInterceptor(
		func(srv any, stream grpc.ServerStream, _ *grpc.StreamServerInfo, h grpc.StreamHandler) error {
			if err := h(srv, stream); err != nil {
				return errkind.Status(err).Err()
			}
			return nil
		}))
	api.RegisterControlServer(server, controlapi.New(s, committed{s.MemoryStore}))
	holdfast.RegisterHomesServer(server, &orchestrator.Server{Store: s})
	holdfast.RegisterObjectsServer(server, objectapi.New(s, committed{s.MemoryStore}, files))
	holdfast.RegisterStacksServer(server, stackapi.New(stackapi.Config{Store: s, Reader: committed{s.MemoryStore}, Files: files}))
	holdfast.RegisterWatchServer(server, watchapi.New(watchapi.Config{
		Store: s, Reader: committed{s.MemoryStore}, HasLeader: func() bool { return true },
	}))
	holdfast.RegisterClusterServer(server, clusterServer{store: s, Sender: &backup.Sender{
		Store: s, ClusterID: "test", Version: "v1", Clock: clock, Wait: func(context.Context) error { return nil },
	}})
	var wg sync.WaitGroup
	wg.Go(func() { server.Serve(l) }) //nolint:errcheck // it returns after Stop
	return func() { server.Stop(); wg.Wait() }, nil
}
