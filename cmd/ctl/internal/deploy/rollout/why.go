package rollout

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/containers/diagnosis"
	"holdfast/internal/model/clustervolume"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/orchestration/servicestate"
	"holdfast/internal/model/orchestration/task"
)

// statusPage is the number of services in one request for their status.
const statusPage = 10_000

// Why returns the lines of "ctl service why". The tasks are those of TasksOf.
func Why(ctx context.Context, c *client.Client, s *api.Service, tasks []*api.Task, nodes map[string]*api.Node) ([]string, error) {
	lines := progress.Explain(s, tasks, nodes)
	if crashes := servicestate.Crashes(tasks, time.Now()); crashes != "" {
		lines = append(lines, crashes)
	}
	lines = append(lines, diagnosis.Remedies(tasks, nodes)...)
	if progress.LacksSlots(s, tasks) { // the note of "service ls" says if that is because of the task limit
		statuses, err := StatusesOf(ctx, c, []kinds.Object{s})
		if err != nil {
			return nil, err
		}
		if note := statuses[s.ID].GetNote(); note != "" && !slices.Contains(lines, note) {
			lines = append(lines, note)
		}
	}
	earlier, err := EarlierData(ctx, c, s)
	if err != nil {
		return nil, err
	}
	volumes, err := volumeFaults(ctx, c, s, nodes)
	if err != nil {
		return nil, err
	}
	lines = slices.Concat(lines, earlier, slices.DeleteFunc(volumes, func(fault string) bool {
		_, why, _ := strings.Cut(fault, ": ")
		return slices.ContainsFunc(lines, func(line string) bool { return strings.Contains(line, why) }) // a task waits for that reason
	}))
	if len(kinds.NetworksOf(&s.Spec)) == 0 {
		return lines, nil
	}
	networks, err := command.FindAs[*api.Network](ctx, c, kinds.Network(), holdfast.Selector{})
	return append(lines, progress.Collisions(s, networks)...), err
}

// volumeFaults says what is wrong with the cluster volumes that a service mounts.
func volumeFaults(ctx context.Context, c *client.Client, s *api.Service, nodes map[string]*api.Node) (lines []string, _ error) {
	mounts := task.ClusterMounts(&s.Spec.Task)
	if len(mounts) == 0 {
		return nil, nil
	}
	volumes, err := command.FindAs[*api.Volume](ctx, c, kinds.Volume(), holdfast.Selector{})
	for _, v := range volumes {
		name := v.Spec.Annotations.Name
		isSource := func(m *api.Mount) bool {
			return strings.EqualFold(m.Source, name) || m.Source == task.GroupPrefix+v.Spec.Group
		}
		if !slices.ContainsFunc(mounts, isSource) {
			continue
		}
		faults := []string{clustervolume.Failure(v), clustervolume.TopologyWarning(v, maps.Values(nodes))}
		if v.Spec.AccessMode.GetBlock() != nil {
			faults = append(faults, clustervolume.BlockWarning)
		}
		for _, fault := range faults {
			if fault != "" {
				lines = append(lines, "volume "+name+": "+fault)
			}
		}
	}
	slices.Sort(lines)
	return lines, err
}

// EarlierData names the secrets and configs of a service that were replaced since. Such an object has given its name to its successor.
func EarlierData(ctx context.Context, c *client.Client, s *api.Service) (lines []string, _ error) {
	secrets, configs := map[string]string{}, map[string]string{} // the names by which the service refers to them, by ID
	for _, r := range s.Spec.Task.GetContainer().GetSecrets() {
		secrets[r.SecretID] = r.SecretName
	}
	for _, r := range s.Spec.Task.GetContainer().GetConfigs() {
		configs[r.ConfigID] = r.ConfigName
	}
	for k, usedAs := range map[*kinds.Kind]map[string]string{kinds.Secret(): secrets, kinds.Config(): configs} {
		if len(usedAs) == 0 {
			continue
		}
		selector := holdfast.Selector{IDs: slices.Sorted(maps.Keys(usedAs))}
		for o, err := range command.Find(ctx, c, k, &holdfast.ListRequest{Selector: selector}) {
			if err != nil {
				return nil, err
			}
			if name := usedAs[o.GetID()]; !strings.EqualFold(k.Name(o), name) {
				lines = append(lines, fmt.Sprintf("it uses an earlier version of the %s %s, which is now called %s", k.Noun, name, k.Name(o)))
			}
		}
	}
	slices.Sort(lines)
	return lines, nil
}

// NodesByID returns all nodes.
func NodesByID(ctx context.Context, c *client.Client) (map[string]*api.Node, error) {
	all, err := command.FindAs[*api.Node](ctx, c, kinds.Node(), holdfast.Selector{})
	nodes := make(map[string]*api.Node, len(all))
	for _, n := range all {
		nodes[n.ID] = n
	}
	return nodes, err
}

// Status has the numbers of a service's tasks, and why some are missing.
type Status = api.ListServiceStatusesResponse_ServiceStatus

// StatusesOf returns the status of each service, by its ID.
func StatusesOf[T kinds.Object](ctx context.Context, c *client.Client, services []T) (map[string]*Status, error) {
	statuses := map[string]*Status{}
	for page := range slices.Chunk(services, statusPage) {
		req := &api.ListServiceStatusesRequest{Notes: true}
		for _, s := range page {
			req.Services = append(req.Services, s.GetID())
		}
		r, err := c.Control().ListServiceStatuses(ctx, req)
		if err != nil {
			return nil, err
		}
		if len(r.Statuses) != len(page) {
			return nil, fmt.Errorf("the manager sent the status of %d services instead of %d", len(r.Statuses), len(page))
		}
		for _, status := range r.Statuses {
			statuses[status.ServiceID] = status
		}
	}
	return statuses, nil
}
