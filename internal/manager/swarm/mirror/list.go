package mirror

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"google.golang.org/grpc"

	"holdfast/api"
	"holdfast/internal/manager/swarm/follow/swarmdir"
	"holdfast/internal/wire/connection"
	"holdfast/manager/state/store"
)

// list returns what a manager's lists have, and the highest version in them. They lack the data of secrets and the cluster's keys.
func list(ctx context.Context, conn grpc.ClientConnInterface) (s *api.StoreSnapshot, newest uint64, err error) {
	c, large := api.NewControlClient(conn), grpc.MaxCallRecvMsgSize(connection.MaxEngineList)
	clusters, errClusters := c.ListClusters(ctx, &api.ListClustersRequest{}, large)
	nodes, errNodes := c.ListNodes(ctx, &api.ListNodesRequest{}, large)
	networks, errNetworks := c.ListNetworks(ctx, &api.ListNetworksRequest{}, large)
	services, errServices := c.ListServices(ctx, &api.ListServicesRequest{}, large)
	tasks, errTasks := c.ListTasks(ctx, &api.ListTasksRequest{}, large)
	secrets, errSecrets := c.ListSecrets(ctx, &api.ListSecretsRequest{}, large)
	configs, errConfigs := c.ListConfigs(ctx, &api.ListConfigsRequest{}, large)
	volumes, _ := c.ListVolumes(ctx, &api.ListVolumesRequest{}, large) // Engine 20.10 has none
	s = &api.StoreSnapshot{
		Clusters: clusters.GetClusters(), Nodes: nodes.GetNodes(), Networks: networks.GetNetworks(), Services: services.GetServices(),
		Tasks: tasks.GetTasks(), Secrets: secrets.GetSecrets(), Configs: configs.GetConfigs(), Volumes: volumes.GetVolumes(),
	}
	for _, n := range s.Nodes {
		n.ManagerStatus = nil // it is not stored
	}
	for o := range swarmdir.Objects(s) {
		newest = max(newest, o.GetMeta().Version.Index)
	}
	return s, newest, cmp.Or(errClusters, errNodes, errNetworks, errServices, errTasks, errSecrets, errConfigs)
}

// readRemote returns a swarm's whole state, and an index from which a watch brings all that has changed while it was read. What lists
// lack comes with the events of updates that change nothing.
func (c *Copy) readRemote(ctx context.Context, leader grpc.ClientConnInterface) (uint64, *api.StoreSnapshot, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	_, index, err := list(ctx, leader)
	if err != nil {
		return 0, nil, err
	}
	s, _, err := list(ctx, leader)
	if err != nil {
		return 0, nil, err
	}
	events, err := open(ctx, leader, nil)
	if err != nil {
		return 0, nil, err
	}
	control, tx := api.NewControlClient(leader), c.Store.Root()
	for i, o := range s.Secrets {
		if stored := store.Secrets.Get(tx, o.ID); stored != nil { // data never changes
			o.Spec.Data = stored.Spec.Data
			continue
		}
		_, err := control.UpdateSecret(ctx, &api.UpdateSecretRequest{SecretID: o.ID, SecretVersion: &o.Meta.Version, Spec: &o.Spec})
		if s.Secrets[i], err = eventOf(events, err, (*api.Object).GetSecret, o.ID); err != nil {
			return 0, nil, err
		}
	}
	for i, o := range s.Clusters {
		if stored := store.Swarms.Get(tx, o.ID); has(tx, o) {
			s.Clusters[i] = &stored.Cluster
			continue
		}
		_, err := control.UpdateCluster(ctx, &api.UpdateClusterRequest{ClusterID: o.ID, ClusterVersion: &o.Meta.Version, Spec: &o.Spec})
		if s.Clusters[i], err = eventOf(events, err, (*api.Object).GetCluster, o.ID); err != nil {
			return 0, nil, err
		}
	}
	return index, s, nil
}

// eventOf returns an object as the next event about it has it, unless its update has failed.
func eventOf[T interface{ GetID() string }](events api.Watch_WatchClient, failed error, of func(*api.Object) T, id string) (o T, _ error) {
	for failed == nil {
		var m *api.WatchMessage
		m, failed = events.Recv()
		if i := slices.IndexFunc(m.GetEvents(), func(e *api.WatchMessage_Event) bool { return of(e.Object).GetID() == id }); i >= 0 {
			return of(m.Events[i].Object), nil
		}
	}
	return o, errors.Join(errors.New("the no-op update that is needed to read an object's data has failed"), failed)
}
