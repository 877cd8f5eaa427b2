package logs

import (
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/model/id"
	"holdfast/internal/wire/logtail"
)

// part is what a reader gets from one worker.
type part struct {
	node, name string
	late       bool // the node had no selected tasks when the reader began
	down       bool

	via          *manager  // through which it is read; nil while it is not
	subscription string    // the last one
	asked        time.Time // when that began
	pause        bool      // after a failure, until the next look at the state
	done         bool      // nothing more will come
	position     logtail.Position
	unread       []string // without follow: the IDs of the tasks whose logs have not ended yet

	problem string // why it is not read, or not to the end
	missing int    // looks at the state since it was read; time would also count while the client is slow
	told    bool   // the client knows that it is missing
}

// request returns the request for what the client has not got yet.
func (p *part) request(s *api.LogSelector, o *api.LogSubscriptionOptions, revision uint64) *holdfast.RelayRequest {
	q := &holdfast.RelayRequest{NodeID: p.node, Replaces: p.subscription, Revision: revision}
	o = o.Copy()
	if p.late {
		o.Tail = 0
	}

	if o.Follow {
		o = p.position.Options(o)
	} else {
		// An engine writes the logs of all selected tasks to one gRPC stream concurrently, which gRPC does not allow. Once the stream's
		// buffer is full, some writers may never wake up, and the logs never end. So it is asked for one task at a time.
		s = &api.LogSelector{TaskIDs: []string{p.unread[0]}}
	}

	p.asked, p.subscription = time.Now(), id.New()
	q.Subscription = &api.SubscriptionMessage{ID: p.subscription, Selector: s, Options: o}
	return q
}

// finishTask notes that the worker has sent the whole log of the task that it was asked for.
func (p *part) finishTask() {
	p.unread = p.unread[1:]
	p.done = len(p.unread) == 0
	p.via, p.subscription = nil, ""
	p.problem, p.missing = "", 0
}
