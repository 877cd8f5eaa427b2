package client

import (
	"context"
	"maps"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/wire"
)

const (
	// maxGets is the number of operations that a manager accepts in one Read.
	maxGets = 64
	// largeGet is the size of a get that is sent alone. No name is that long.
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

// gets sends concurrent calls of Objects.Read that have a single get as one call. That call begins after all of them, so they remain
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
func (gs *gets) mayBeLarge(request *holdfast.GetRequest) bool {
	gs.largeMu.Lock()
	defer gs.largeMu.Unlock()
	at, wasLarge := gs.largeAt[readKind{request.Kind, request.ResourceKind}]
	return wasLarge && time.Since(at) <= largeMemory
}

// get is a get that is sent with others.
type get struct {
	holdfast.GetRequest
	atLeast uint64 // the revision for the mode wire.Min

	result   *holdfast.ReadResult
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

	wanted := request.Operations[0].GetGet()
	defer func() {
		for _, result := range reply.Results {
			gs.noteSize(wanted, result)
		}
	}()
	if gs.mayBeLarge(wanted) {
		return alone()
	}
	if gs.first() {
		defer gs.land(1)
		return alone()
	}

	g, err := gs.share(ctx, get{GetRequest: *wanted, atLeast: fresh.Revision})
	switch {
	case err != nil && (ctx.Err() != nil || isAboutManager(err)):
		return err
	case err != nil, g.revision < g.atLeast: // the error may be that of another get
		return alone()
	}
	reply.Revision, reply.Results = g.revision, []*holdfast.ReadResult{g.result}
	return nil
}

// shareable returns the read mode of a request. ok is false unless it is a single get, without other headers that matter.
func shareable(ctx context.Context, request *holdfast.ReadRequest) (fresh wire.Freshness, ok bool) {
	operations := request.GetOperations()
	if len(operations) != 1 || operations[0].GetGet() == nil || request.Size() > largeGet {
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
func (*gets) fit(waiting []*passenger[get]) int { return min(len(waiting), maxGets) }

// send implements carrier.
func (gs *gets) send(ctx context.Context, all []*passenger[get]) error {
	// The call asks for the lowest revision, so that no get waits for that of another one.
	lowest := all[0].request.atLeast
	request := &holdfast.ReadRequest{Operations: make([]*holdfast.ReadOperation, len(all))}
	for i, p := range all {
		request.Operations[i] = &holdfast.ReadOperation{Op: &holdfast.ReadOperation_Get{Get: &p.request.GetRequest}}
		lowest = min(lowest, p.request.atLeast)
	}
	if gs.mode == wire.Min {
		ctx = ReadAtLeast(ctx, lowest)
	}

	reply := &holdfast.ReadResponse{}
	if err := gs.client.invoke(gs.client.expecting(ctx), gs.conn, holdfast.Objects_Read_FullMethodName, request, reply); err != nil {
		return err
	}
	if len(reply.Results) != len(all) {
		return errkind.New(errkind.Internal, "the manager answered %d of %d gets", len(reply.Results), len(all))
	}
	for i, p := range all {
		p.request.result, p.request.revision = reply.Results[i], reply.Revision
	}
	return nil
}
