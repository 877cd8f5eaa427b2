package managerengine

import (
	"cmp"

	"holdfast/api"
	"holdfast/internal/manager/docker/dockerview"
	"holdfast/internal/model/convert"
)

// showAsSwarm gives the objects in a reply the status messages and the defaults that they have in a Docker swarm. It replaces the objects,
// because the store shares them.
func showAsSwarm(request, reply any) {
	switch r := reply.(type) {
	case *api.GetTaskResponse:
		r.Task = dockerview.Task(r.Task)
	case *api.ListTasksResponse:
		replaceEach(r.Tasks, new(dockerview.Wordings).Task)
	case *api.GetServiceResponse:
		r.Service = dockerview.Service(r.Service)
		if asked, _ := request.(*api.GetServiceRequest); asked.GetInsertDefaults() {
			r.Service = withEmptyParts(r.Service)
		}
	case *api.ListServicesResponse:
		replaceEach(r.Services, dockerview.Service)
	case *api.GetClusterResponse:
		r.Cluster = withNetworkDefaults(r.Cluster)
	case *api.ListClustersResponse:
		replaceEach(r.Clusters, withNetworkDefaults)
	}
}

func replaceEach[T any](list []T, with func(T) T) {
	for i, o := range list {
		list[i] = with(o)
	}
}

// withEmptyParts adds the empty parts that Swarm inserts along with the defaults. Templates of docker service inspect rely on them.
func withEmptyParts(s *api.Service) *api.Service {
	s = s.Copy()
	t := &s.Spec.Task
	t.Resources, t.Placement = cmp.Or(t.Resources, &api.ResourceRequirements{}), cmp.Or(t.Placement, &api.Placement{})
	if c := t.GetContainer(); c != nil {
		c.DNSConfig = cmp.Or(c.DNSConfig, &api.ContainerSpec_DNSConfig{})
	}
	return s
}

// withNetworkDefaults fills in the network settings that are in effect if the cluster does not set them. docker info shows them.
func withNetworkDefaults(c *api.Cluster) *api.Cluster {
	shown, effective := *c, convert.Swarm(c)
	shown.SubnetSize, shown.VXLANUDPPort = effective.SubnetSize, effective.DataPathPort
	if len(c.DefaultAddressPool) == 0 {
		shown.DefaultAddressPool = []string{effective.DefaultAddrPool[0].String()}
	}
	return &shown
}
