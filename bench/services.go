package main

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"holdfast/api"
)

// orchestrator is a client of a system whose controllers make tasks.
type orchestrator interface {
	control() api.ControlClient
}

func (c managerClient) control() api.ControlClient { return api.NewControlClient(c) }
func (c swarmClient) control() api.ControlClient   { return api.NewControlClient(c.conn) }

// services creates services with one replica, and measures until all their tasks exist. If it ended with the last reply, a system would
// gain by putting off the work of its controllers.
func (b *bench) services(ctx context.Context, clients int) error {
	const services = 500
	system, ok := b.clients[0].(orchestrator)
	if !ok {
		return fmt.Errorf("%s makes no tasks", b.name())
	}
	before, _, err := usage(b.processes())
	if err != nil {
		return err
	}

	var created atomic.Int64
	prefix, began := b.fresh()+"-", time.Now()
	err = b.repeat(ctx, services, clients, func(ctx context.Context, _ client) error {
		_, err := system.control().CreateService(ctx, &api.CreateServiceRequest{Spec: spec(fmt.Sprint(prefix, created.Add(1)))})
		return err
	})
	if err != nil {
		return err
	}

	err = wait(ctx, "the tasks", &output{}, func(ctx context.Context) error {
		r, err := system.control().ListTasks(ctx, &api.ListTasksRequest{Filters: &api.ListTasksRequest_Filters{NamePrefixes: []string{prefix}}})
		if err == nil && len(r.Tasks) < services {
			err = fmt.Errorf("there are %d", len(r.Tasks))
		}
		return err
	})
	if err != nil {
		return err
	}

	took := time.Since(began)
	after, memory, err := usage(b.processes())
	if err != nil {
		return err
	}
	b.add(measured{
		Work: "service and task", Clients: clients, Rate: services / took.Seconds(),
		CPU: (after - before).Seconds() / services * 100_000, Memory: float64(memory) / (1 << 20),
	})
	return b.settle(ctx)
}
