package swarmkit

import (
	"context"
	"testing"
	"time"

	"github.com/gogo/protobuf/types"
	"github.com/moby/swarmkit/v2/api"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// swarmctl sends the requests of swarmctl's commands. There is one method for each kind of object, which
// checks the fields that the commands print.
type swarmctl struct {
	api.ControlClient
	ctx context.Context //nolint:containedctx // of the test
}

func TestSwarmctl(t *testing.T) {
	conn, _ := connect(t)
	s := swarmctl{api.NewControlClient(conn), t.Context()}
	t.Run("cluster", s.cluster)
	t.Run("node", s.node)
	t.Run("secret", s.secret)
	t.Run("config", s.config)
	t.Run("network", s.network)
	t.Run("service", s.service)
}

// TestTaskOfOwnController plays a controller outside of the managers, so theirs are off.
func TestTaskOfOwnController(t *testing.T) {
	conn, _ := connect(t, "--no-controllers")
	swarmctl{api.NewControlClient(conn), t.Context()}.task(t, conn)
}

// must returns a function that returns the response of a call, and fails the test if the call failed.
func must[T any](t *testing.T) func(T, error) T {
	t.Helper()
	return func(answer T, err error) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return answer
	}
}

// wantCode checks that err has a gRPC code.
func wantCode(t *testing.T, err error, want codes.Code) {
	t.Helper()
	if status.Code(err) != want {
		t.Errorf("got %v, want code %v", err, want)
	}
}

func (s swarmctl) cluster(t *testing.T) {
	// swarmctl first tries the argument as an ID, and then as a name.
	_, err := s.GetCluster(s.ctx, &api.GetClusterRequest{ClusterID: "default"})
	wantCode(t, err, codes.NotFound)
	found := must[*api.ListClustersResponse](t)(s.ListClusters(s.ctx, &api.ListClustersRequest{
		Filters: &api.ListClustersRequest_Filters{Names: []string{"default"}},
	}))
	if len(found.Clusters) != 1 {
		t.Fatalf("%d clusters", len(found.Clusters))
	}
	c := found.Clusters[0]
	heartbeat, _ := types.DurationFromProto(c.Spec.Dispatcher.HeartbeatPeriod)
	expiry, _ := types.DurationFromProto(c.Spec.CAConfig.NodeCertExpiry)
	tokens := c.RootCA.JoinTokens
	if c.Spec.Orchestration.TaskHistoryRetentionLimit != 5 || heartbeat != 5*time.Second || expiry != 90*24*time.Hour ||
		tokens.Worker == "" || tokens.Manager == "" {
		t.Errorf("cluster inspect: %+v, %+v", c.Spec, tokens)
	}
	spec := c.Spec.Copy()
	spec.Orchestration.TaskHistoryRetentionLimit = 7
	updated := must[*api.UpdateClusterResponse](t)(s.UpdateCluster(s.ctx, &api.UpdateClusterRequest{
		ClusterID: c.ID, ClusterVersion: &c.Meta.Version, Spec: spec, Rotation: api.KeyRotation{WorkerJoinToken: true},
	})).Cluster
	if updated.Spec.Orchestration.TaskHistoryRetentionLimit != 7 || updated.RootCA.JoinTokens.Worker == tokens.Worker {
		t.Errorf("cluster update: %+v", updated)
	}
}

func (s swarmctl) node(t *testing.T) {
	var all []*api.Node
	for len(all) == 0 || all[0].ManagerStatus == nil { // the leader creates its node, and then says that it is a manager
		all = must[*api.ListNodesResponse](t)(s.ListNodes(s.ctx, &api.ListNodesRequest{})).Nodes
	}
	if n := all[0]; n.Spec.Membership != api.NodeMembershipAccepted || n.Status.State != api.NodeStatus_READY ||
		n.Spec.Availability != api.NodeAvailabilityActive || n.ManagerStatus == nil || !n.ManagerStatus.Leader {
		t.Errorf("node ls: %+v", n)
	}
	hostname := all[0].Description.Hostname
	_, err := s.GetNode(s.ctx, &api.GetNodeRequest{NodeID: hostname})
	wantCode(t, err, codes.NotFound)
	n := must[*api.ListNodesResponse](t)(s.ListNodes(s.ctx, &api.ListNodesRequest{
		Filters: &api.ListNodesRequest_Filters{Names: []string{hostname}},
	})).Nodes[0]
	for _, availability := range []api.NodeSpec_Availability{
		api.NodeAvailabilityDrain, api.NodeAvailabilityPause, api.NodeAvailabilityActive,
	} {
		n.Spec.Availability = availability
		n = must[*api.UpdateNodeResponse](t)(s.UpdateNode(s.ctx, &api.UpdateNodeRequest{
			NodeID: n.ID, NodeVersion: &n.Meta.Version, Spec: &n.Spec,
		})).Node
	}
	if n.Spec.Availability != api.NodeAvailabilityActive {
		t.Errorf("node activate: %+v", n.Spec)
	}
	_, err = s.RemoveNode(s.ctx, &api.RemoveNodeRequest{NodeID: n.ID, Force: true})
	wantCode(t, err, codes.FailedPrecondition)
}

func (s swarmctl) secret(t *testing.T) {
	made := must[*api.CreateSecretResponse](t)(s.CreateSecret(s.ctx, &api.CreateSecretRequest{
		Spec: &api.SecretSpec{Annotations: api.Annotations{Name: "web.key"}, Data: []byte("s3cr3t")},
	})).Secret
	must[*api.CreateSecretResponse](t)(s.CreateSecret(s.ctx, &api.CreateSecretRequest{
		Spec: &api.SecretSpec{Annotations: api.Annotations{Name: "other"}, Data: []byte("x")},
	}))
	for _, input := range []string{"web.key", made.ID, made.ID[:len(made.ID)-1]} {
		found := must[*api.ListSecretsResponse](t)(s.ListSecrets(s.ctx, &api.ListSecretsRequest{
			Filters: &api.ListSecretsRequest_Filters{Names: []string{input}, IDPrefixes: []string{input}},
		})).Secrets
		if len(found) != 1 || found[0].ID != made.ID || found[0].Meta.CreatedAt == nil || len(found[0].Spec.Data) > 0 {
			t.Errorf("secret inspect %s: %+v", input, found)
		}
	}
	must[*api.RemoveSecretResponse](t)(s.RemoveSecret(s.ctx, &api.RemoveSecretRequest{SecretID: made.ID}))
	if left := must[*api.ListSecretsResponse](t)(s.ListSecrets(s.ctx, &api.ListSecretsRequest{})).Secrets; len(left) != 1 {
		t.Errorf("secret ls after remove: %+v", left)
	}
}

func (s swarmctl) config(t *testing.T) {
	made := must[*api.CreateConfigResponse](t)(s.CreateConfig(s.ctx, &api.CreateConfigRequest{
		Spec: &api.ConfigSpec{Annotations: api.Annotations{Name: "web.conf"}, Data: []byte("text")},
	})).Config
	for _, input := range []string{"web.conf", made.ID, made.ID[:len(made.ID)-1]} {
		found := must[*api.ListConfigsResponse](t)(s.ListConfigs(s.ctx, &api.ListConfigsRequest{
			Filters: &api.ListConfigsRequest_Filters{Names: []string{input}, IDPrefixes: []string{input}},
		})).Configs
		if len(found) != 1 || found[0].ID != made.ID || string(found[0].Spec.Data) != "text" {
			t.Errorf("config inspect %s: %+v", input, found)
		}
	}
	must[*api.RemoveConfigResponse](t)(s.RemoveConfig(s.ctx, &api.RemoveConfigRequest{ConfigID: made.ID}))
	if left := must[*api.ListConfigsResponse](t)(s.ListConfigs(s.ctx, &api.ListConfigsRequest{})).Configs; len(left) > 0 {
		t.Errorf("config ls after remove: %+v", left)
	}
}

func (s swarmctl) network(t *testing.T) {
	made := must[*api.CreateNetworkResponse](t)(s.CreateNetwork(s.ctx, &api.CreateNetworkRequest{Spec: &api.NetworkSpec{
		Annotations: api.Annotations{Name: "back"},
		IPAM: &api.IPAMOptions{Configs: []*api.IPAMConfig{{
			Family: api.IPAMConfig_IPV4, Subnet: "10.7.0.0/24", Gateway: "10.7.0.1",
		}}},
	}})).Network
	for _, n := range must[*api.ListNetworksResponse](t)(s.ListNetworks(s.ctx, &api.ListNetworksRequest{})).Networks {
		// swarmctl's network ls dereferences DriverState without a nil check.
		if n.DriverState == nil || n.ID == made.ID && n.DriverState.Name != "overlay" {
			t.Errorf("network ls: the driver is %v", n.DriverState)
		}
	}
	_, err := s.GetNetwork(s.ctx, &api.GetNetworkRequest{NetworkID: "back"})
	wantCode(t, err, codes.NotFound)
	found := must[*api.ListNetworksResponse](t)(s.ListNetworks(s.ctx, &api.ListNetworksRequest{
		Filters: &api.ListNetworksRequest_Filters{Names: []string{"back"}},
	})).Networks
	if len(found) != 1 || found[0].ID != made.ID {
		t.Errorf("network inspect: %+v", found)
	}
	must[*api.RemoveNetworkResponse](t)(s.RemoveNetwork(s.ctx, &api.RemoveNetworkRequest{NetworkID: made.ID}))
}
