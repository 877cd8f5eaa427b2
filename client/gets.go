package client

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/wire"
)

const (
	// fewGets is the number of gets up to which a Read is sent with others.
	fewGets = 8
	// largeGet is the size of a Read that is sent alone. No name is that long.
	largeGet = 1 << 10

	// largeResult is the size of a result for which other gets should not wait. On a slow link, 64 of them take half a second.
	largeResult = 16 << 10
	// largeMemory is how long the gets of a kind are sent alone after such a result.
	largeMemory = time.Second

	// getPatience is how long a get waits for others, which may be slow for reasons of their own.
	getPatience = 10 * time.Millisecond
	// urgentGet is the time to its deadline below which a get does not wait at all.
	urgentGet = 10 * getPatience
)

// gets sends concurrent calls of Objects.Read that have a few gets as one call. That call begins after all of them, so they remain
// linearizable. All gets have the same read mode, since a manager without a leader can answer only some modes.
type gets struct {
	gatherer[get]
	client *Client
	conn   *grpc.ClientConn
	mode   wire.Mode

	largeMu sync.Mutex
	largeAt map[readKind]time.Time // when each kind last had a large result
}

// readKind is what a get reads, apart from its name.
type readKind struct {
	kind         holdfast.Kind
	resourceKind string
}

// noteSize remembers whether the result of a get was large. result may be nil.
func (gs *gets) noteSize(request *holdfast.GetRequest, result *holdfast.ReadResult) {
	if result.Size() < largeResult {
		return
	}

	gs.largeMu.Lock()
	defer gs.largeMu.Unlock()
	maps.DeleteFunc(gs.largeAt, func(_ readKind, at time.Time) bool { return time.Since(at) > largeMemory })
	gs.largeAt[readKind{request.Kind, request.ResourceKind}] = time.Now()
}

// mayBeLarge reports whether a get is of a kind that has just had a large result. A shared reply arrives only as a whole.
func (gs *gets) mayBeLarge(operation *holdfast.ReadOperation) bool {
	request := operation.GetGet()
	gs.largeMu.Lock()
	defer gs.largeMu.Unlock()
	at, wasLarge := gs.largeAt[readKind{request.Kind, request.ResourceKind}]
	return wasLarge && time.Since(at) <= largeMemory
}

// get is a Read that is sent with others.
type get struct {
	wanted  []holdfast.GetRequest // copies, since the caller may leave before they are sent
	atLeast uint64                // the revision for the mode wire.Min

	results  []*holdfast.ReadResult
	revision uint64 // that was read
}

func newGets(c *Client, conn *grpc.ClientConn, mode wire.Mode) *gets {
	g := &gets{client: c, conn: conn, mode: mode, largeAt: map[readKind]time.Time{}}
	g.carrier, g.patience = g, getPatience
	return g
}

// read makes the first attempt of a call of Objects.Read, together with other gets if it can. alone makes it in a call of its own.
func (e *endpoint) read(ctx context.Context, request *holdfast.ReadRequest, reply *holdfast.ReadResponse, alone func() error) error {
	fresh, ok := shareable(ctx, request)
	gs := e.gets[fresh.Mode]
	if !ok || gs == nil {
		return alone()
	}

	operations := request.Operations
	defer func() {
		for i := range min(len(operations), len(reply.Results)) {
			gs.noteSize(operations[i].GetGet(), reply.Results[i])
		}
	}()
	if slices.ContainsFunc(operations, gs.mayBeLarge) {
		return alone()
	}
	if gs.first() {
		defer gs.land(1)
		return alone()
	}

	wanted := make([]holdfast.GetRequest, len(operations))
	for i, operation := range operations {
		wanted[i] = *operation.GetGet()
	}
	g, err := gs.share(ctx, get{wanted: wanted, atLeast: fresh.Revision})
	switch {
	case err != nil && (ctx.Err() != nil || isAboutManager(err)):
		return err
	case err != nil, g.revision < g.atLeast: // the error may be that of another get
		return alone()
	}
	reply.Revision, reply.Results = g.revision, g.results
	return nil
}

// shareable returns the read mode of a request. ok is false unless it has only a few gets, without other headers that matter.
func shareable(ctx context.Context, request *holdfast.ReadRequest) (fresh wire.Freshness, ok bool) {
	operations := request.GetOperations()
	isList := func(o *holdfast.ReadOperation) bool { return o.GetGet() == nil }
	if len(operations) == 0 || len(operations) > fewGets || slices.ContainsFunc(operations, isList) || request.Size() > largeGet {
		return fresh, false
	}
	if deadline, has := ctx.Deadline(); has && time.Until(deadline) < urgentGet {
		return fresh, false
	}

	headers, _ := metadata.FromOutgoingContext(ctx) // a copy
	headers.Delete(wire.Message)                    // only writes have a reason
	modes := headers.Get(wire.Read)
	if len(modes) != 1 {
		return fresh, len(headers) == 0
	}
	fresh, err := wire.ParseFreshness(modes[0])
	return fresh, err == nil && len(headers) == 1
}

// isAboutManager reports whether any other get would have failed with the same error.
func isAboutManager(err error) bool {
	return isUnavailable(err) || errkind.Is(errkind.FromStatus(err), errkind.NoLeader)
}

// fit implements carrier.
func (*gets) fit(waiting []*passenger[get]) (n int) {
	for room := wire.MaxReads; n < len(waiting) && len(waiting[n].request.wanted) <= room; n++ {
		room -= len(waiting[n].request.wanted)
	}
	return n
}

// send implements carrier.
func (gs *gets) send(ctx context.Context, all []*passenger[get]) error {
	// The call asks for the lowest revision, so that no get waits for that of another one.
	lowest := all[0].request.atLeast
	request := &holdfast.ReadRequest{Operations: make([]*holdfast.ReadOperation, 0, len(all))}
	for _, p := range all {
		for i := range p.request.wanted {
			request.Operations = append(request.Operations, &holdfast.ReadOperation{Op: &holdfast.ReadOperation_Get{Get: &p.request.wanted[i]}})
		}
		lowest = min(lowest, p.request.atLeast)
	}
	if gs.mode == wire.Min {
		ctx = ReadAtLeast(ctx, lowest)
	}

	reply := &holdfast.ReadResponse{}
	if err := gs.client.invoke(gs.client.expecting(ctx), gs.conn, holdfast.Objects_Read_FullMethodName, request, reply); err != nil {
		return err
	}
	if len(reply.Results) != len(request.Operations) {
		return errkind.New(errkind.Internal, "the manager answered %d of %d gets", len(reply.Results), len(request.Operations))
	}

	rest := reply.Results
	for _, p := range all {
		n := len(p.request.wanted)
		p.request.results, rest = rest[:n:n], rest[n:]
		p.request.revision = reply.Revision
	}
	return nil
}
