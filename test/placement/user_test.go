package placement

import (
	"fmt"
	"slices"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/internal/manager/rules"
	"holdfast/internal/model/orchestration/localdata"
	"holdfast/manager/state/store"
)

// The services of which each node can have one task.
const (
	heavy = "heavy" // needs more than half of its CPUs
	port  = "port"  // publishes one of its ports
)

// broker is a service whose slots each have a volume of their own, and whose updates start first.
const broker = "broker"

// single reports whether each node can have one task of a service.
func single(s *api.Service) bool {
	return s.Spec.Annotations.Name == heavy || s.Spec.Annotations.Name == port
}

// completions is how many tasks of the job must be complete.
const completions = 3

// small is a network with few addresses, so that they are soon used again.
const small = "small"

func named(name string) *api.ServiceSpec {
	return &api.ServiceSpec{
		Annotations: api.Annotations{Name: name}, Mode: &api.ServiceSpec_Replicated{Replicated: &api.ReplicatedService{Replicas: 2}},
		Task: api.TaskSpec{Runtime: &api.TaskSpec_Container{Container: &api.ContainerSpec{Image: server}}},
	}
}

// someServices chooses the services of a run. With fewer of them, more happens to each.
func (w *world) someServices() []*api.ServiceSpec {
	if w.pick(6) == 5 {
		return wiredServices()
	}
	all := append(services(), delicateServices()...)
	first := w.pick(len(all))
	return append(all, all...)[first : first+1+w.pick(6)]
}

// delicateServices returns the services that have rules of their own.
func delicateServices() []*api.ServiceSpec {
	db, sticky, pay, typo, picky := named("db"), named("sticky"), named("pay"), named("typo"), named("picky")
	db.Task.GetContainer().Mounts = []*api.Mount{{Type: api.Mount_VOLUME, Source: "data", Target: "/data"}}
	db.Task.GetContainer().StopGracePeriod, db.Rebalance = types.DurationProto(90*time.Second), true
	sticky.Sticky = true
	pay.Mode = &api.ServiceSpec_ReplicatedJob{ReplicatedJob: &api.ReplicatedJob{TotalCompletions: completions, MaxConcurrent: 2}}
	pay.Task.GetContainer().Image, pay.Task.Restart = batch, &api.RestartPolicy{Condition: api.RestartPolicy_NONE}
	typo.Task.GetContainer().Image = absent
	typo.Task.Restart = &api.RestartPolicy{Condition: api.RestartPolicy_ANY, Delay: types.DurationProto(20 * time.Second), MaxAttempts: 3}
	typo.Update = &api.UpdateConfig{Parallelism: 1, FailureAction: api.UpdateConfig_CONTINUE}
	picky.Task.Placement = &api.Placement{Constraints: []string{"node.labels.avoid!=yes"}}
	one := &api.GenericResource_DiscreteResourceSpec{DiscreteResourceSpec: &api.DiscreteGenericResource{Kind: "GPU", Value: 1}}
	picky.Task.Resources = &api.ResourceRequirements{Reservations: &api.Resources{Generic: []*api.GenericResource{{Resource: one}}}}
	picky.NodeLoss = &api.NodeLoss{Delay: types.DurationProto(2 * time.Minute)}
	canary := named("canary")
	canary.Update = &api.UpdateConfig{Parallelism: 2, Canary: 1}
	brokers := named(broker)
	brokers.Task.GetContainer().Mounts = []*api.Mount{{Type: api.Mount_VOLUME, Source: "log-{{.Task.Slot}}", Target: "/data"}}
	brokers.Task.GetContainer().StopGracePeriod = types.DurationProto(30 * time.Second)
	brokers.Update = &api.UpdateConfig{Parallelism: 1, Order: api.UpdateConfig_START_FIRST}
	return []*api.ServiceSpec{db, brokers, canary, sticky, pay, typo, picky}
}

// services returns the specs of the services that users create. All of them together fit on the nodes.
func services() []*api.ServiceSpec {
	large, published, agent, once, open, plain := named(heavy), named(port), named("agent"), named("once"), named("open"), named("plain")
	open.Endpoint = &api.EndpointSpec{Ports: []*api.PortConfig{{TargetPort: 80}}}
	open.Task.Networks = []*api.NetworkAttachmentConfig{{Target: small}}
	agent.Task.Networks = []*api.NetworkAttachmentConfig{{Target: small}}
	large.Task.Resources = &api.ResourceRequirements{Reservations: &api.Resources{NanoCPUs: cpus/2 + 1}}
	published.Endpoint = &api.EndpointSpec{Ports: []*api.PortConfig{{TargetPort: 80, PublishedPort: 80, PublishMode: api.PortConfig_HOST}}}
	agent.Mode = &api.ServiceSpec_Global{Global: &api.GlobalService{}}
	startFirst := func(action api.UpdateConfig_FailureAction) *api.UpdateConfig {
		return &api.UpdateConfig{Parallelism: 1, Order: api.UpdateConfig_START_FIRST, FailureAction: action}
	}
	open.Rebalance, large.Rebalance = true, true
	open.Update, open.Rollback = startFirst(api.UpdateConfig_ROLLBACK), startFirst(api.UpdateConfig_PAUSE)
	agent.Update, agent.Rollback = startFirst(api.UpdateConfig_CONTINUE), startFirst(api.UpdateConfig_CONTINUE)
	large.NodeLoss = &api.NodeLoss{Wait: true}
	large.Update = &api.UpdateConfig{Parallelism: 1, Delay: types.DurationProto(10 * time.Second), Order: api.UpdateConfig_START_FIRST}
	large.Task.GetContainer().StopGracePeriod = types.DurationProto(20 * time.Second)
	once.Task.GetContainer().Image = batch
	once.Task.Restart = &api.RestartPolicy{Condition: api.RestartPolicy_ON_FAILURE, Delay: types.DurationProto(0)}
	job := named("job")
	job.Mode = &api.ServiceSpec_ReplicatedJob{ReplicatedJob: &api.ReplicatedJob{TotalCompletions: completions, MaxConcurrent: 2}}
	job.Task.GetContainer().Image = batch
	front := named("front")
	front.DependsOn = []*api.Dependency{{Service: "open", Condition: api.Dependency_HEALTHY}, {Service: "job", Condition: api.Dependency_COMPLETE}}
	scheduled := named(minutely)
	scheduled.Mode, scheduled.Task.GetContainer().Image = job.Mode, batch
	scheduled.Schedule = &api.Schedule{Cron: "* * * * *"}
	return []*api.ServiceSpec{large, published, agent, once, open, job, front, plain, scheduled}
}

// use lets a user create, change or remove a service.
func (w *world) use() {
	spec := w.specs[w.pick(len(w.specs))].Copy()
	name := spec.Annotations.Name
	found, err := store.Services.FindAll(w.store.Root(), store.ByName(name))
	if err != nil {
		w.fail("find %s: %v", name, err)
	}
	if len(found) == 0 {
		w.update("create "+name, func(tx *store.Tx) error {
			_, err := rules.CreateService(tx, spec)
			return err
		})
		return
	}
	s := found[0]
	next, what := s.Spec.Copy(), ""
	switch n := w.pick(12); {
	case (name == wired || name == rewired) && w.pick(4) > 0:
		if w.pick(3) == 2 {
			w.hurry()
		}
		w.rewire(s)
		return
	case localdata.HasHomes(&s.Spec) && w.pick(6) == 5:
		w.chooseHome(s)
		return
	case n < 4 && next.GetReplicated() != nil:
		next.GetReplicated().Replicas = uint64(w.pick(engines + 1)) //nolint:gosec // small
		what = fmt.Sprintf("scale %s to %d", name, next.GetReplicated().Replicas)
	case n < 4 && next.Schedule != nil:
		what = w.reschedule(next)
	case n < 7:
		w.names++
		next.Task.GetContainer().Env = []string{fmt.Sprint("VERSION=", w.names)}
		if c := next.Task.GetContainer(); mayBreak(name) {
			c.Image = []string{server, server, absent}[w.pick(3)]
		}
		what = fmt.Sprintf("update %s to %d, with %s", name, w.names, next.Task.GetContainer().Image)
	case n < 9:
		w.tracef("rebalance %s", name)
		w.rebalance(s, false)
		return
	case n < 11:
		w.steer(s)
		return
	default:
		w.update("remove "+name, func(tx *store.Tx) error {
			_, err := rules.RemoveService(tx, s.ID)
			return err
		})
		return
	}
	w.deploy(what, s, next)
}

// mayBreak reports whether users update a service to an image that cannot be pulled.
func mayBreak(name string) bool {
	return slices.Contains([]string{"plain", "db", "canary", "open", "front", heavy, port, "picky"}, name)
}

func (w *world) deploy(what string, s *api.Service, spec *api.ServiceSpec) {
	w.update(what, func(tx *store.Tx) error {
		_, err := rules.UpdateService(tx, s.ID, &s.Meta.Version, spec)
		return err
	})
}

// resume lets users update the services again whose update is paused or whose image is wrong, and promote all canaries.
func (w *world) resume() {
	for _, s := range w.services() {
		name, next := s.Spec.Annotations.Name, s.Spec.Copy()
		if mayBreak(name) {
			next.Task.GetContainer().Image = server
		}
		if paused(s) || !next.Equal(&s.Spec) {
			w.names++
			next.Task.GetContainer().Env = []string{fmt.Sprint("VERSION=", w.names)}
			next.Task.ForceUpdate++
			w.deploy("resume the update of "+name, s, next)
		}
	}
	w.resumeAfterSkippedJob()
	w.work(2 * time.Minute)
	for _, s := range w.services() {
		if next := s.Spec.Copy(); next.Update.GetCanary() > 0 {
			next.Update.Canary = 0
			w.deploy("end the canaries of "+s.Spec.Annotations.Name, s, next)
		}
	}
}
