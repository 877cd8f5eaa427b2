package page

import (
	"context"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/inuse"
)

// readUsers returns the users of networks, secrets or configs, by the IDs of these objects. The managers refuse to remove an object that
// has a user.
func readUsers(ctx context.Context, q *request, k *kinds.Kind, objects []*holdfast.Object) (map[string][]link, error) {
	services, err := command.FindAs[*api.Service](ctx, q.client, kinds.Service(), holdfast.Selector{})
	if err != nil {
		return nil, err
	}
	if k.Number == holdfast.Kind_KIND_NETWORK {
		return networkUsers(ctx, q, objects, services)
	}
	users := serviceLinks(usersOf(services, inuse.Data))
	if k.Number == holdfast.Kind_KIND_SECRET && q.cluster.Spec.Controllers { // only controllers call the drivers of volumes
		err = addVolumeUsers(ctx, q, users, objects)
	}
	return users, err
}

// addVolumeUsers adds the volumes that pass secrets to their drivers.
func addVolumeUsers(ctx context.Context, q *request, users map[string][]link, secrets []*holdfast.Object) error {
	all, err := readVolumes(ctx, q)
	for _, v := range all {
		for _, o := range secrets {
			if s, name := o.GetSecret(), v.Spec.Annotations.Name; s != nil && inuse.VolumeUsesSecret(v, s) {
				users[s.ID] = append(users[s.ID], link{"volume " + name, address("volumes", "text", name)})
			}
		}
	}
	return err
}

func networkUsers(ctx context.Context, q *request, networks []*holdfast.Object, services []*api.Service) (map[string][]link, error) {
	var ingress []string
	for _, o := range networks {
		if n := o.GetNetwork(); n != nil && n.Spec.Ingress {
			ingress = append(ingress, n.ID)
		}
	}
	users := serviceLinks(usersOf(services, func(s *api.Service) []string {
		if inuse.Ingress(s) {
			return slices.Concat(inuse.Networks(s), ingress)
		}
		return inuse.Networks(s)
	}))
	return users, addTaskUsers(ctx, q, users, networks, services)
}

// addTaskUsers adds the tasks on the networks that no service uses: standalone containers, and tasks that an update has yet to replace.
// It does not read the tasks on the other networks, because these can be all tasks of the cluster.
func addTaskUsers(ctx context.Context, q *request, users map[string][]link, networks []*holdfast.Object, services []*api.Service) error {
	var selector holdfast.Selector
	for _, o := range networks {
		if id := o.GetNetwork().GetID(); len(users[id]) == 0 {
			selector.NetworkIDs = append(selector.NetworkIDs, id)
		}
	}
	if len(selector.NetworkIDs) == 0 { // an empty selector would select all tasks
		return nil
	}
	tasks, err := command.FindAs[*api.Task](ctx, q.client, kinds.Task(), selector)
	exists := map[string]bool{}
	for _, s := range services {
		exists[s.ID] = true
	}
	slices.SortFunc(tasks, func(a, b *api.Task) int { return strings.Compare(kinds.TaskName(a), kinds.TaskName(b)) })
	networksOf := kinds.Task().Field("network").Values
	for _, t := range tasks {
		if !inuse.TaskHoldsNetworks(t, exists[t.ServiceID], q.cluster.Spec.Controllers) {
			continue
		}
		for _, id := range networksOf(t) {
			if slices.Contains(selector.NetworkIDs, id) {
				users[id] = append(users[id], taskUser(t, exists[t.ServiceID]))
			}
		}
	}
	return err
}

func taskUser(t *api.Task, serviceExists bool) link {
	if serviceExists {
		return link{"task " + taskName(t), address("service", "name", t.ServiceID)}
	}
	return link{Text: "task " + shortID(t.ID)}
}

// usersOf returns the sorted names of services, by the keys that uses returns for them.
func usersOf(services []*api.Service, uses func(*api.Service) []string) map[string][]string {
	users := map[string][]string{}
	for _, s := range services {
		for _, key := range uses(s) {
			users[key] = append(users[key], s.Spec.Annotations.Name)
		}
	}
	for key, names := range users {
		slices.Sort(names)
		users[key] = slices.Compact(names)
	}
	return users
}

func serviceLinks(users map[string][]string) map[string][]link {
	links := map[string][]link{}
	for id, names := range users {
		for _, name := range names {
			links[id] = append(links[id], link{name, address("service", "name", name)})
		}
	}
	return links
}
