// Package stackapi serves the Stacks service. It deploys stacks, rolls them back, compares them, and removes them.
//
//	server := stackapi.New(stackapi.Config{Store: memoryStore, Reader: reader, Files: files, Key: key})
//	holdfast.RegisterStacksServer(grpcServer, server)
//
// A stack consists of the services, networks, secrets and configs whose label com.docker.stack.namespace is the
// stack's name, and of one release for each deployment. Deploy goes through these steps:
//
//  1. newPlan checks the request (plan.go), and newRelease compresses it for the release. This
//     happens before the transaction, since a transaction keeps all other writers waiting.
//  2. deployment.apply makes the stack's objects match the plan, in one transaction (apply.go).
//     Secrets and configs never change: new data makes a new object (data.go).
//  3. deployment.writeRelease ends the transaction with the new release. It removes old releases,
//     and the secrets and configs that only they used (release.go).
//  4. Server.deploy returns the changes. If the same request was committed before, replay finds
//     out what it changed (replay.go).
//
// A rollback to a numbered release goes through the same steps with the request of that release. Any other rollback takes back what the
// deployed release has changed:
//
//  1. Each release stores its changes, and the release to return to (lineage.go). They include those of the failed releases just before
//     it. step.go and snapshot.go read what the release itself has done.
//  2. deployment.wayBack chooses the changes to take back, or refuses (way.go).
//  3. Package undo computes the wanted state, and deployment.takeBack writes it (takeback.go).
//
// Package rules validates the single objects. No reply holds the data of a secret. The methods of a Server may be called concurrently.
package stackapi

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"holdfast/api/holdfast"
	"holdfast/internal/manager/auth/rights"
	"holdfast/internal/wire/descriptors"
	"holdfast/internal/wire/fielddiff"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// Store is the part of the store that the server uses.
type Store interface {
	// Update runs fn in a transaction and returns when its outcome is known. fn may run
	// twice, and does not run if the request was committed before.
	Update(ctx context.Context, fn func(*store.Tx) error) (store.Result, error)
	// At returns the state at a revision, or an errkind.OutOfRange error whose Now is the
	// oldest revision that can be read.
	At(revision uint64) (store.ReadTx, error)
}

// Reader returns a view of the store that is as fresh as the caller asked for.
type Reader interface {
	Read(ctx context.Context) (store.ReadTx, error)
}

// Config configures a server. All fields are required.
type Config struct {
	Store  Store
	Reader Reader
	Files  *descriptors.Files // descriptors of the API's messages
	// Key is a random secret. It is part of the digests of secrets in replies, so that nobody can find out a secret by
	// trying likely values.
	Key []byte
}

// Server implements holdfast.StacksServer and holdfast.StopsServer.
type Server struct {
	holdfast.UnimplementedStacksServer
	holdfast.UnimplementedStopsServer
	store  Store
	reader Reader
	key    []byte
	differ fielddiff.Differ
}

var _ holdfast.StacksServer = (*Server)(nil)

// New returns a server.
func New(c Config) *Server {
	return &Server{store: c.Store, reader: c.Reader, key: c.Key, differ: fielddiff.New(c.Files)}
}

// Deploy makes the stack's objects match the request, and writes a release.
func (s *Server) Deploy(ctx context.Context, r *holdfast.DeployRequest) (*holdfast.DeployResponse, error) {
	who := rights.Of(ctx)
	if err := cmp.Or(who.CheckStack(r.Name), who.CheckHistory(r.MaxHistory)); err != nil {
		return nil, err
	}
	p, err := newPlan(r)
	if err != nil {
		return nil, err
	}
	p.ignoresRecorded = r.ExpectIgnoresRecorded
	if p.release, err = newRelease(r); err != nil {
		return nil, err
	}
	return s.deploy(ctx, r.Name, r.DryRun, func(d *deployment) error { return d.applyAndStart(p) })
}

// errDryRun ends the transaction of a dry run, so that nothing is written. The store returns it only
// after everything that the transaction read is committed.
var errDryRun = errors.New("a dry run writes nothing")

// deploy runs a deployment in a transaction, and returns what it changed.
func (s *Server) deploy(
	ctx context.Context, stack string, dryRun bool, run func(*deployment) error,
) (*holdfast.DeployResponse, error) {
	d, result, err := s.update(ctx, stack, dryRun, func(d *deployment) error {
		d.was = takeSnapshot(d.tx, stack)
		err := run(d)
		if d.hadStopped {
			d.stopped = stoppedNames(d.tx, stack)
		}
		return err
	})
	switch {
	case dryRun && errors.Is(err, errDryRun):
	case err != nil:
		return nil, withHint(refusedAsWhole(err), stack, hintParts)
	case result.Given != nil:
		for _, c := range d.changes {
			c.ID = cmp.Or(result.Given[c.ID], c.ID)
		}
	case result.Replayed:
		changes, release := s.replay(stack, result)
		return &holdfast.DeployResponse{
			Revision: result.Revision, Changes: sorted(changes), Release: release.GetNumber(), RollbackOf: rollbackIn(release, result.Revision),
		}, nil
	}
	who := rights.Of(ctx)
	for _, u := range d.updates {
		if u.change.Fields, err = s.fields(who, u.before, u.after); err != nil {
			return nil, err
		}
	}
	resp := &holdfast.DeployResponse{Revision: result.Revision, Changes: sorted(d.changes), Release: d.release, RollbackOf: d.rollbackOf}
	resp.KeptRotations, resp.UndoneRotations, resp.Collisions = d.keptRotations, d.undoneRotations, d.collisions
	resp.Started, resp.Stopped = d.started, d.stopped
	resp.Kept, err = s.diff(who, d.target, d.result, false)
	return resp, err
}

// update runs a change of a stack in a transaction. A dry run ends with errDryRun.
func (s *Server) update(
	ctx context.Context, stack string, dryRun bool, run func(*deployment) error,
) (*deployment, store.Result, error) {
	request := state.RequestFrom(ctx)
	d := &deployment{}
	result, err := s.store.Update(ctx, func(tx *store.Tx) error {
		d = newDeployment(tx, stack)
		d.request, d.dryRun, d.differ = request, dryRun, s.differ
		if err := run(d); err != nil || !dryRun {
			return err
		}
		if err := d.checkSize(); err != nil {
			return err
		}
		return errDryRun
	})
	return d, result, err
}

// checkSize refuses a dry run whose transaction would be too large. Otherwise the store checks this, when it encodes
// the transaction.
func (d *deployment) checkSize() error {
	if d.bytes <= store.MaxTransactionBytes {
		return nil
	}
	return tooLarge(d.stack, "4 MiB", hintParts, "transaction of %d bytes is over the limit of 4 MiB", d.bytes)
}

// sorted sorts changes by kind, then by name.
func sorted(changes []*holdfast.StackChange) []*holdfast.StackChange {
	slices.SortFunc(changes, func(a, b *holdfast.StackChange) int {
		return cmp.Or(
			cmp.Compare(a.Kind, b.Kind),
			strings.Compare(strings.ToLower(a.Name), strings.ToLower(b.Name)),
			strings.Compare(a.ID, b.ID),
		)
	})
	return changes
}
