package dockerapi

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/moby/moby/api/types/swarm"

	"holdfast/api"
	"holdfast/client"
	"holdfast/internal/manager/docker/dockerview"
	"holdfast/internal/model/convert"
	"holdfast/internal/model/id"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/servicelabel"
	"holdfast/internal/model/orchestration/specwarn"
	"holdfast/internal/model/selector"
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
	asked := &api.ListServicesRequest_Filters{NamePrefixes: f["name"], IDPrefixes: f["id"], Labels: f.Labels("label")}
	all, err := s.list(ctx, q, listing{
		method: api.Control_ListServices_FullMethodName, form: "service",
		request: func(limit uint32, token string) any {
			return &api.ListServicesRequest{Filters: asked, Limit: limit, Continue: token}
		},
		shower: func() shower {
			return func(encoded []byte) (*listed, error) { return listedService(encoded, q.version) }
		},
	})
	if err != nil {
		return err
	}
	all = slices.DeleteFunc(withRuntimes(all, f), func(l *listed) bool { return !f.Allows("mode", l.mode) })
	slices.SortFunc(all, func(a, b *listed) int { return strings.Compare(a.name, b.name) })
	if !withStatus || q.version < sinceStatus {
		return q.replyListed(all, nil)
	}
	count := &api.ListServiceStatusesRequest{Services: make([]string, len(all))}
	for i, l := range all {
		count.Services[i] = l.id
	}
	r, err := s.client.Control().ListServiceStatuses(client.ReadLocal(ctx), count) // the list has brought this manager up to date
	if err != nil {
		return err
	}
	var member []byte
	return q.replyListed(all, func(i int) []byte {
		st := r.Statuses[i]
		desired := cmp.Or(all[i].maxConcurrent, &st.DesiredTasks) // Docker shows that of a job also when nothing is left to do
		member = fmt.Appendf(member[:0], `,"ServiceStatus":{"RunningTasks":%d,"DesiredTasks":%d,"CompletedTasks":%d}`,
			st.RunningTasks, *desired, st.CompletedTasks)
		return member
	})
}

func listedService(encoded []byte, version convert.Version) (*listed, error) {
	var s api.Service
	if err := s.Unmarshal(encoded); err != nil {
		return nil, err
	}
	l := listed{id: s.ID, name: s.Spec.Annotations.Name, runtime: kinds.Runtime(&s.Spec.Task), mode: kinds.ServiceMode(&s.Spec)}
	if job := s.Spec.GetReplicatedJob(); job != nil {
		l.maxConcurrent = &job.MaxConcurrent
	}
	return l.withJSON(convert.Service(dockerview.Service(&s), version))
}

// withRuntimes leaves the objects that have one of the runtimes to list. The manager has no index for that, so each page would decode all.
func withRuntimes(all []*listed, f selector.Filters) []*listed {
	wanted := runtimes(f)
	return slices.DeleteFunc(all, func(l *listed) bool { return !slices.Contains(wanted, l.runtime) })
}

// runtimes returns the runtimes to list. Clients that name none expect only containers.
func runtimes(f selector.Filters) []string {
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
	return inspect(s, func(o *api.Service) convert.DockerService { return to(dockerview.Service(o), q.version) })(ctx, q)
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
		return err
	}
	warnings := s.warnings(ctx, &old.Spec, &updated.Service.Spec)
	if r.Spec != nil { // a rollback returns to what engines have kept
		tasks := s.client.Tasks(ctx, &api.ListTasksRequest_Filters{ServiceIDs: []string{old.ID}})
		warnings = append(warnings, specwarn.Aliases(&old.Spec, &updated.Service.Spec, s.client.Nodes(ctx, nil))...)
		warnings = append(warnings, specwarn.Changes(&old.Spec, &updated.Service.Spec, tasks)...)
	}
	return q.reply(http.StatusOK, swarm.ServiceUpdateResponse{Warnings: warnings})
}

func (s *Server) warnings(ctx context.Context, old, spec *api.ServiceSpec) []string {
	nodes := s.client.Nodes(ctx, nil)
	return slices.Concat(specwarn.Service(old, spec), specwarn.Socket(spec, nodes), specwarn.Engines(spec, nodes))
}

func (s *Server) removeService(ctx context.Context, q *request) error {
	o, err := resolve[*api.Service](ctx, s, q.name)
	if err == nil {
		_, err = s.client.Control().RemoveService(ctx, &api.RemoveServiceRequest{ServiceID: o.ID})
	}
	return q.done(http.StatusOK, err)
}
