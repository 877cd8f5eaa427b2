package logs

import (
	"context"
	"maps"
	"slices"

	"holdfast/api/holdfast"
	"holdfast/errkind"
)

// Relay is the connection of one reader to the workers of one manager: a holdfast.WorkerLogs_RelayClient. It ends with its context. Send
// and Recv may be called at the same time, and Send does not wait for Recv.
type Relay interface {
	Send(r *holdfast.RelayRequest) error
	Recv() (*holdfast.RelayReply, error)
}

// relay is a Relay to the workers of this manager. The Broker's mutex guards workers and ended.
type relay struct {
	broker  *Broker
	ctx     context.Context //nolint:containedctx // it is that of the call that reads
	lines   chan *holdfast.RelayReply
	changed signal

	greeted bool                   // the first reply was taken
	workers map[string]bool        // those that have connected, or disconnected, since the last reply
	ended   []*holdfast.RelayReply // subscriptions that have ended since the last reply
}

// Open returns a relay to the workers of this manager.
func (b *Broker) Open(ctx context.Context) Relay {
	r := &relay{broker: b, ctx: ctx, lines: make(chan *holdfast.RelayReply), changed: make(signal, 1), workers: map[string]bool{}}
	b.mu.Lock()
	defer b.mu.Unlock()
	for node := range b.workers {
		r.workers[node] = true
	}
	b.relays[r] = struct{}{}
	context.AfterFunc(ctx, func() { b.close(r) })
	return r
}

// close closes the subscriptions of a reader that has gone.
func (b *Broker) close(r *relay) {
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.relays, r)
	for _, s := range b.subscriptions {
		if s.relay == r {
			b.finish(s, "")
		}
	}
}

// Send implements Relay.
func (r *relay) Send(q *holdfast.RelayRequest) error {
	if m := q.Subscription; m.GetID() == "" || m.Selector == nil || m.Options == nil { // the engine would crash
		return errkind.Field("subscription", "needs an ID, a selector and options")
	}
	b := r.broker
	b.mu.Lock()
	defer b.mu.Unlock()
	w := b.workers[q.NodeID]
	problem := ""
	switch {
	case r.ctx.Err() != nil:
		return r.ctx.Err()
	case b.subscriptions[q.Subscription.ID] != nil:
		return errkind.New(errkind.Exists, "the ID is in use").On("subscription", q.Subscription.ID)
	case w == nil:
		problem = errLost().Error()
	case len(w.subscriptions) >= maxSubscriptions:
		problem = "too many clients are reading logs from this worker"
	}
	if problem != "" {
		r.ended = append(r.ended, &holdfast.RelayReply{SubscriptionID: q.Subscription.ID, Ended: true, Problem: problem})
		r.changed.wake()
		return nil
	}
	s := &subscription{request: q, worker: w, relay: r}
	b.subscriptions[s.id()], w.subscriptions[s.id()] = s, s
	w.changed.wake()
	return nil
}

// Recv implements Relay.
func (r *relay) Recv() (*holdfast.RelayReply, error) {
	for {
		if m := r.news(); m != nil {
			return m, nil
		}
		select {
		case <-r.changed:
		case m := <-r.lines:
			return m, nil
		case <-r.ctx.Done():
			return nil, context.Cause(r.ctx)
		}
	}
}

// news returns first which workers there are, then those that have come or gone, else the end of a subscription, or nil.
func (r *relay) news() *holdfast.RelayReply {
	r.broker.mu.Lock()
	defer r.broker.mu.Unlock()
	if len(r.workers) > 0 || !r.greeted {
		r.greeted = true
		m := &holdfast.RelayReply{}
		for _, node := range slices.Sorted(maps.Keys(r.workers)) {
			if r.workers[node] {
				m.Connected = append(m.Connected, node)
			} else {
				m.Disconnected = append(m.Disconnected, node)
			}
		}
		clear(r.workers)
		return m
	}
	if len(r.ended) > 0 {
		m := r.ended[0]
		r.ended = r.ended[1:]
		return m
	}
	return nil
}

// Relay implements holdfast.WorkerLogsServer.
func (b *Broker) Relay(stream holdfast.WorkerLogs_RelayServer) error {
	ctx, end := context.WithCancelCause(stream.Context())
	defer end(nil)
	r := b.Open(ctx)
	go func() {
		for {
			q, err := stream.Recv()
			if err == nil {
				err = r.Send(q)
			}
			if err != nil {
				end(err)
				return
			}
		}
	}()
	for {
		m, err := r.Recv()
		if err == nil {
			err = stream.Send(m)
		}
		if err != nil {
			return err
		}
	}
}
