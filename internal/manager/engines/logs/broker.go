package logs

import (
	"context"
	"sync"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/server/call"
	"holdfast/manager/state/store"
)

// maxSubscriptions is how many subscriptions a worker gets at once. It sends each on a stream, of which a connection has 1000, and it
// needs some of them to stay in the cluster.
const maxSubscriptions = 500

// Store is the part of the store that the package reads.
type Store interface {
	Root() store.ReadTx
}

// BrokerConfig configures a Broker. All fields are required.
type BrokerConfig struct {
	Store Store
	// Reach waits until the store has a revision.
	Reach func(ctx context.Context, revision uint64) error
}

// Broker asks the workers that are connected to this manager for logs.
type Broker struct {
	api.UnimplementedLogBrokerServer
	holdfast.UnimplementedWorkerLogsServer
	cfg BrokerConfig

	mu            sync.Mutex
	workers       map[string]*worker // by node ID
	relays        map[*relay]struct{}
	subscriptions map[string]*subscription // by ID
}

// NewBroker returns a Broker.
func NewBroker(c BrokerConfig) *Broker {
	return &Broker{cfg: c, workers: map[string]*worker{}, relays: map[*relay]struct{}{}, subscriptions: map[string]*subscription{}}
}

// worker is an engine that listens for subscriptions. The Broker's mutex guards its subscriptions.
type worker struct {
	node          string
	end           context.CancelCauseFunc
	changed       signal
	subscriptions map[string]*subscription // by ID
}

// subscription is what one reader gets from one worker.
type subscription struct {
	request   *holdfast.RelayRequest
	worker    *worker
	relay     *relay
	published bool // the worker has begun to send
}

func (s *subscription) id() string { return s.request.Subscription.ID }

// signal wakes one goroutine. It remembers one call of wake.
type signal chan struct{}

func (s signal) wake() {
	select {
	case s <- struct{}{}:
	default:
	}
}

// ListenSubscriptions implements api.LogBrokerServer. An engine ends its session when this call fails.
func (b *Broker) ListenSubscriptions(_ *api.ListenSubscriptionsRequest, stream api.LogBroker_ListenSubscriptionsServer) error {
	ctx, end := context.WithCancelCause(stream.Context())
	defer end(nil)
	w := &worker{node: call.CallerFrom(ctx).Name, end: end, changed: make(signal, 1), subscriptions: map[string]*subscription{}}
	b.connect(w)
	defer b.disconnect(w)
	sent := map[string]bool{}
	for {
		for _, m := range b.next(w, sent) {
			if err := stream.Send(m); err != nil {
				return err
			}
		}
		select {
		case <-w.changed:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// next returns what the worker must be told, and notes in sent which subscriptions it has then.
func (b *Broker) next(w *worker, sent map[string]bool) (all []*api.SubscriptionMessage) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for id := range sent {
		if w.subscriptions[id] == nil {
			all = append(all, closing(id))
			delete(sent, id)
		}
	}
	for id, s := range w.subscriptions {
		if sent[id] {
			continue
		}
		if s.request.Replaces != "" {
			all = append(all, closing(s.request.Replaces))
		}
		all = append(all, s.request.Subscription)
		sent[id] = true
	}
	return all
}

// closing returns the message that closes a subscription. Engines crash on one without a selector and options, if they do not know it.
func closing(id string) *api.SubscriptionMessage {
	return &api.SubscriptionMessage{ID: id, Selector: &api.LogSelector{}, Options: &api.LogSubscriptionOptions{}, Close: true}
}

func (b *Broker) connect(w *worker) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if old := b.workers[w.node]; old != nil {
		old.end(errkind.New(errkind.Refused, "the worker has connected again"))
		for _, s := range old.subscriptions {
			b.finish(s, errLost().Error())
		}
	}
	b.workers[w.node] = w
	b.tell(w.node, true)
}

func (b *Broker) disconnect(w *worker) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.workers[w.node] == w {
		delete(b.workers, w.node)
		b.tell(w.node, false)
		for _, s := range w.subscriptions {
			if !s.published { // the streams of the others end, too, but may have more to read
				b.finish(s, errLost().Error())
			}
		}
	}
}

// tell lets all relays know whether a worker is connected.
func (b *Broker) tell(node string, connected bool) {
	for r := range b.relays {
		r.workers[node] = connected
		r.changed.wake()
	}
}

func errLost() error { return errkind.New(errkind.Refused, "the connection was lost") }

// finish removes a subscription, and tells the reader that nothing more follows. It does nothing if that has happened before.
func (b *Broker) finish(s *subscription, problem string) {
	if b.subscriptions[s.id()] != s {
		return
	}
	delete(b.subscriptions, s.id())
	delete(s.worker.subscriptions, s.id())
	s.worker.changed.wake()
	s.relay.ended = append(s.relay.ended, &holdfast.RelayReply{SubscriptionID: s.id(), Ended: true, Problem: problem})
	s.relay.changed.wake()
}
