package manager

import (
	"context"

	"google.golang.org/grpc/metadata"

	"holdfast/api/holdfast"
	"holdfast/manager/call"
	"holdfast/manager/dispatcher"
	"holdfast/manager/gossip"
	"holdfast/manager/logs"
	"holdfast/manager/state/store"
)

// newDispatchers makes the part that serves workers, the part that the leader needs for them, and the part in their gossip.
func (m *Manager) newDispatchers() (err error) {
	clusterID := m.node.Identity().ClusterID
	reads := call.Reader{Node: m.node, Store: m.store}
	m.workers = &dispatcher.Leader{Store: m.store, ClusterID: clusterID, Clock: m.cfg.clock, Started: m.metrics.Started}
	m.dispatcher = dispatcher.New(dispatcher.Config{
		Store: m.store, ClusterID: clusterID, HasLeader: func() bool { return m.node.Leader() != 0 }, Report: m.reportWorkers, Starts: m.freePort,
		Read: func(ctx context.Context) (store.ReadTx, error) {
			return reads.Read(metadata.NewIncomingContext(ctx, nil)) // the worker does not choose how fresh the state is
		},
	})
	m.broker = logs.NewBroker(logs.BrokerConfig{Store: m.store, Reach: func(ctx context.Context, revision uint64) error {
		return m.node.WaitFor(ctx, func() bool { return m.store.Root().Revision() >= revision })
	}})
	m.logs = logs.New(logs.Config{
		Store: m.store, Read: reads.Read, Own: m.broker, Self: m.nodeID,
		Dial: func(ctx context.Context, addr string) (logs.Relay, error) {
			conn, err := m.proxy.ConnTo(addr)
			if err != nil {
				return nil, err
			}
			return holdfast.NewWorkerLogsClient(conn).Relay(ctx)
		},
	})
	if m.cfg.Gossip != "" {
		m.gossip, err = gossip.New(gossip.Config{
			Store: m.store, ClusterID: clusterID, NodeID: m.nodeID, Listen: m.cfg.Gossip, Advertise: m.addr(), Logger: m.cfg.Logger,
		})
	}
	return err
}

// reportWorkers passes a report of workers to the leader.
func (m *Manager) reportWorkers(ctx context.Context, r *holdfast.WorkersReport) error {
	if m.node.Leading() {
		_, err := m.workers.Report(ctx, r)
		return err
	}
	return m.proxy.Call(ctx, holdfast.Workers_Report_FullMethodName, r, &holdfast.WorkersReported{})
}
