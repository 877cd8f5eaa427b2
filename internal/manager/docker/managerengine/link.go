package managerengine

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/protobuf/proto"

	"holdfast/api"
	"holdfast/internal/ca"
	"holdfast/internal/wire/connection"
	"holdfast/manager/state"
)

const (
	// partBytes is the size of an entry, and of a part of a snapshot. Engines accept messages of 4 MiB, and an object has 1 MiB at most.
	partBytes   = 1 << 20
	callTimeout = 5 * time.Second  // for one part
	listTimeout = 30 * time.Second // for all objects
)

// link reaches a manager engine. Its answers to messages come back as calls of its own.
type link interface {
	send(ctx context.Context, m *pb.Message) error
	// cluster and objects read the engine's own store. The cluster is nil if that is empty.
	cluster(ctx context.Context) (*api.Cluster, error)
	objects(ctx context.Context) ([]state.Object, error)
	Close() error
}

type grpcLink struct{ *grpc.ClientConn }

// dial returns the link to the engine of a node.
func dial(keys *ca.Keychain, nodeID, addr string) (grpcLink, error) {
	conn, err := connection.New(addr, onlyNode{ca.OfDocker(keys.Client()), nodeID}, time.Second)
	return grpcLink{conn}, err
}

// onlyNode accepts one node as the server. An engine that was demoted still has a manager's certificate, and must not get another's feed.
type onlyNode struct {
	credentials.TransportCredentials
	id string
}

// Clone implements credentials.TransportCredentials.
func (o onlyNode) Clone() credentials.TransportCredentials { return o }

// ClientHandshake implements credentials.TransportCredentials.
func (o onlyNode) ClientHandshake(ctx context.Context, name string, raw net.Conn) (net.Conn, credentials.AuthInfo, error) {
	conn, info, err := o.TransportCredentials.ClientHandshake(ctx, name, raw)
	if err != nil {
		return nil, nil, err
	}
	tls, _ := info.(credentials.TLSInfo)
	if found := tls.State.PeerCertificates[0].Subject.CommonName; found != o.id {
		return nil, nil, errors.Join(fmt.Errorf("a different node, %s, answers at this address", found), conn.Close())
	}
	return conn, info, nil
}

func (l grpcLink) send(ctx context.Context, m *pb.Message) error {
	ctx, cancel := context.WithTimeout(ctx, timeFor(m))
	defer cancel()
	stream, err := l.stage(ctx, m)
	if err == nil {
		_, err = stream.CloseAndRecv()
	}
	return err
}

func timeFor(m *pb.Message) time.Duration {
	return callTimeout * time.Duration(1+len(m.GetSnapshot().GetData())/partBytes)
}

// stage sends a message, which the engine does not look at before the stream is closed.
func (l grpcLink) stage(ctx context.Context, m *pb.Message) (api.Raft_StreamRaftMessageClient, error) {
	data := m.GetSnapshot().GetData()
	stream, err := api.NewRaftClient(l).StreamRaftMessage(ctx)
	if err != nil {
		return nil, err
	}
	parts := [][]byte{nil}
	if len(data) > 0 {
		parts = slices.Collect(slices.Chunk(data, partBytes))
	}
	for _, part := range parts {
		if part != nil {
			m.Snapshot.Data = part
		}
		encoded, err := proto.Marshal(m)
		if err != nil {
			return nil, err
		}
		if stream.Send(&api.StreamRaftMessageRequest{Message: encoded}) != nil {
			break // the reason comes when it is closed
		}
	}
	return stream, nil
}

func (l grpcLink) cluster(ctx context.Context) (*api.Cluster, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	r, err := api.NewControlClient(l).ListClusters(ctx, &api.ListClustersRequest{})
	if err != nil || len(r.Clusters) == 0 {
		return nil, err
	}
	return r.Clusters[0], nil
}

func (l grpcLink) objects(ctx context.Context) ([]state.Object, error) {
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	c, large := api.NewControlClient(l), grpc.MaxCallRecvMsgSize(connection.MaxEngineList)
	nodes, errNodes := c.ListNodes(ctx, &api.ListNodesRequest{}, large)
	services, errServices := c.ListServices(ctx, &api.ListServicesRequest{}, large)
	networks, errNetworks := c.ListNetworks(ctx, &api.ListNetworksRequest{}, large)
	secrets, errSecrets := c.ListSecrets(ctx, &api.ListSecretsRequest{}, large)
	configs, errConfigs := c.ListConfigs(ctx, &api.ListConfigsRequest{}, large)
	return slices.Concat(
		asObjects(nodes.GetNodes()), asObjects(services.GetServices()), asObjects(networks.GetNetworks()),
		asObjects(secrets.GetSecrets()), asObjects(configs.GetConfigs()),
	), errors.Join(errNodes, errServices, errNetworks, errSecrets, errConfigs)
}

func asObjects[T state.Object](list []T) []state.Object {
	all := make([]state.Object, len(list))
	for i, o := range list {
		all[i] = o
	}
	return all
}
