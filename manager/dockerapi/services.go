package dockerapi

import (
	"context"
	"net/http"
	"slices"
	"strings"

	"github.com/moby/moby/api/types/swarm"

	"holdfast/api"
	"holdfast/client"
	"holdfast/internal/filter"
	"holdfast/internal/id"
	"holdfast/internal/kinds"
	"holdfast/internal/servicelabel"
	"holdfast/internal/specwarn"
	"holdfast/manager/dockerapi/convert"
)

// sinceStatus is the first version in which a list of services can count their tasks.
const sinceStatus convert.Version = 41

func (s *Server) listServices(ctx context.Context, q *request) error {
	f, err := q.filters("name", "id", "label", "mode", "runtime")
	if err != nil {
		return err
	}
	withStatus, err := q.strictFlag("status")
	if err != nil {
		return err
	}
	services, err := client.Collect(only(s.client.Services(ctx, &api.ListServicesRequest_Filters{
		NamePrefixes: f["name"], IDPrefixes: f["id"], Labels: f.Labels("label"), Runtimes: runtimes(f),
	}), func(o *api.Service) bool { return f.Allows("mode", kinds.ServiceMode(&o.Spec)) }))
	if err != nil {
		return err
	}
	slices.SortFunc(services, func(a, b *api.Service) int { return strings.Compare(a.Spec.Annotations.Name, b.Spec.Annotations.Name) })
	all, count := make([]convert.DockerService, len(services)), &api.ListServiceStatusesRequest{}
	for i, o := range services {
		all[i], count.Services = convert.Service(o, q.version), append(count.Services, o.ID)
	}
	if withStatus && q.version >= sinceStatus {
		r, err := s.client.Control().ListServiceStatuses(client.ReadLocal(ctx), count) // the list has brought this manager up to date
		if err != nil {
			return err
		}
		for i, st := range r.Statuses {
			all[i].ServiceStatus = &swarm.ServiceStatus{RunningTasks: st.RunningTasks, DesiredTasks: st.DesiredTasks, CompletedTasks: st.CompletedTasks}
			if job := services[i].Spec.GetReplicatedJob(); job != nil { // Docker shows this also when nothing is left to do
				all[i].ServiceStatus.DesiredTasks = job.MaxConcurrent
			}
		}
	}
	return q.reply(http.StatusOK, all)
}

// runtimes returns the runtimes to list. Clients that name none expect only containers.
func runtimes(f filter.Args) []string {
	if len(f["runtime"]) == 0 {
		return []string{string(swarm.RuntimeContainer)}
	}
	return f["runtime"]
}

func (s *Server) inspectService(ctx context.Context, q *request) error {
	defaults, err := q.strictFlag("insertDefaults")
	if err != nil {
		return err
	}
	to := convert.Service
	if defaults {
		to = convert.ServiceWithDefaults
	}
	return inspect(s, func(o *api.Service) convert.DockerService { return to(o, q.version) })(ctx, q)
}

func (s *Server) createService(ctx context.Context, q *request) error {
	var in convert.DockerServiceSpec
	if err := q.decode(&in); err != nil {
		return err
	}
	if in.Name == "" {
		in.Name = id.NewName("service")
	}
	spec, err := q.serviceSpec(ctx, &in, nil)
	if err != nil {
		return err
	}
	o := &api.Service{Spec: *spec}
	if err := s.create(ctx, o); err != nil {
		return err
	}
	servicelabel.Apply(nil, spec) // as the leader has done
	return q.reply(http.StatusCreated, swarm.ServiceCreateResponse{ID: o.ID, Warnings: s.warnings(ctx, nil, spec)})
}

func (s *Server) updateService(ctx context.Context, q *request) error {
	var in convert.DockerServiceSpec
	version, err := q.decodeUpdate("service", &in)
	if err != nil {
		return err
	}
	// Without new credentials, the service keeps those that it has.
	if from := q.query.Get("registryAuthFrom"); !slices.Contains([]string{"", "spec", "previous-spec"}, from) {
		return failure(statusEngineFault, "unsupported registryAuthFrom value %q", from)
	}
	old, err := resolve[*api.Service](ctx, s, q.name)
	if err != nil {
		return err
	}
	r := &api.UpdateServiceRequest{ServiceID: old.ID, ServiceVersion: version, EvenIfEqual: true}
	switch rollback := q.query.Get("rollback"); rollback {
	case "previous":
		r.Rollback = api.UpdateServiceRequest_PREVIOUS
	case "", "none":
		if in.Name == "" {
			in.Name = old.Spec.Annotations.Name
		}
		if r.Spec, err = q.serviceSpec(ctx, &in, &old.Spec); err != nil {
			return err
		}
	default:
		return failure(statusEngineFault, "unrecognized rollback option %q", rollback)
	}
	updated, err := s.client.Control().UpdateService(ctx, r)
	if err != nil {
		err = reworded(err, "spec.annotations.name", http.StatusNotImplemented, "renaming services is not supported")
		return reworded(err, "spec.mode", http.StatusNotImplemented, "service mode change is not allowed")
	}
	return q.reply(http.StatusOK, swarm.ServiceUpdateResponse{Warnings: s.warnings(ctx, &old.Spec, &updated.Service.Spec)})
}

func (s *Server) warnings(ctx context.Context, old, spec *api.ServiceSpec) []string {
	return append(specwarn.Service(old, spec), specwarn.Socket(spec, s.client.Nodes(ctx, nil))...)
}

func (s *Server) removeService(ctx context.Context, q *request) error {
	o, err := resolve[*api.Service](ctx, s, q.name)
	if err == nil {
		_, err = s.client.Control().RemoveService(ctx, &api.RemoveServiceRequest{ServiceID: o.ID})
	}
	return q.done(http.StatusOK, err)
}
