package engines

import (
	"context"
	"time"

	"google.golang.org/grpc/metadata"

	"holdfast/api/holdfast"
	"holdfast/internal/manager/engines/dispatcher"
	"holdfast/internal/manager/engines/gossip"
	"holdfast/internal/manager/engines/logs"
	"holdfast/internal/manager/engines/relay"
	"holdfast/internal/manager/member/peers"
	"holdfast/manager/state/store"
)

// Workers joins the dispatcher, the logs of containers, and gossip. It implements holdfast.WorkersServer, and its Leader
// is also a task of the leader.
type Workers struct {
	*dispatcher.Leader
	Dispatcher *dispatcher.Server
	Broker     *logs.Broker
	Logs       *logs.Server

	member *peers.Member
	gossip *gossip.Gossip // nil if this manager takes no part
}

// NewWorkers returns the parts. gossipAddr may be empty. started is called when a task runs, with the time since its creation.
func NewWorkers(m *peers.Member, gossipAddr string, started func(time.Duration), provide dispatcher.ProvideFunc) (w *Workers, err error) {
	w = &Workers{member: m}
	w.Leader = &dispatcher.Leader{Store: m.Store, ClusterID: m.ClusterID, Clock: m.Clock, Started: started, Logger: m.Logger}
	m.SetConfirmed(w.Confirmed)
	w.Dispatcher = dispatcher.New(dispatcher.Config{
		Store: m.Store, ClusterID: m.ClusterID, HasLeader: m.HasLeader, Report: w.toLeader, Starts: w.freePort, Provide: provide,
		Supervisor: relay.Supervisor,
		Read: func(ctx context.Context) (store.ReadTx, error) {
			return m.Reader().Read(metadata.NewIncomingContext(ctx, nil)) // the worker does not choose how fresh the state is
		},
	})
	w.Broker = logs.NewBroker(logs.BrokerConfig{Store: m.Store, Reach: func(ctx context.Context, revision uint64) error {
		return m.Node.WaitFor(ctx, func() bool { return m.Store.Root().Revision() >= revision })
	}})
	w.Logs = logs.New(logs.Config{Store: m.Store, Read: m.Reader().Read, Own: w.Broker, Self: m.NodeID, Dial: w.relay})
	if gossipAddr != "" {
		w.gossip, err = gossip.New(gossip.Config{
			Store: m.Store, ClusterID: m.ClusterID, NodeID: m.NodeID, Listen: gossipAddr, Advertise: m.Addr(), Logger: m.Logger,
		})
	}
	return w, err
}

func (w *Workers) relay(ctx context.Context, addr string) (logs.Relay, error) {
	conn, err := w.member.Proxy.ConnTo(addr)
	if err != nil {
		return nil, err
	}
	return holdfast.NewWorkerLogsClient(conn).Relay(ctx)
}

func (w *Workers) toLeader(ctx context.Context, r *holdfast.WorkersReport) error {
	if w.member.Node.Leading() {
		_, err := w.Report(ctx, r)
		return err
	}
	return w.member.Proxy.Call(ctx, holdfast.Workers_Report_FullMethodName, r, &holdfast.WorkersReported{})
}
