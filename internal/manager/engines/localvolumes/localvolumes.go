// Package localvolumes lists, saves, loads, removes and moves the local volumes of nodes. It also measures their disks, and has
// package prune remove their unused images (disks.go).
//
// The manager that is called carries out the whole operation. It asks the engines through their relays (host.go), and has the files packed
// and unpacked by relays that mount the volumes (mounted.go). Those connect to this manager, so a move passes through no other, and not
// through its caller. The leader decides whatever concerns records and tasks: see packages copies and controllers.
//
// Any party may die at any moment, so the steps have this order:
//
//  1. The target is mounted, and found to be empty. Only then is it held and marked as incomplete, since that mark allows its deletion.
//  2. The source is held, which stops its writers. A hold ends unless it is renewed (hold.go), and the tasks then start again.
//  3. The files are copied and verified. The source is mounted read-only.
//  4. One transaction checks that the holds have lasted, removes the mark, and changes the homes.
//
// Nothing needs to be undone. If the manager can, it ends the holds early, and empties the target again.
package localvolumes

import (
	"context"
	"fmt"
	"strings"

	"google.golang.org/grpc/metadata"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/engines/containerapi"
	"holdfast/internal/manager/engines/relay"
	"holdfast/internal/manager/server/call"
	"holdfast/internal/model/id"
	"holdfast/manager/state/store"
)

// Config configures a Server. All fields are required.
type Config struct {
	Root func() store.ReadTx
	// Read returns a linearizable view.
	Read   func(context.Context) (store.ReadTx, error)
	Relays *relay.Pool
	// Change makes one attempt to have the leader make a change.
	Change func(context.Context, *holdfast.CopiesChange) (*holdfast.MovePlan, error)
}

// Server carries out operations on local volumes.
type Server struct{ cfg Config }

// New returns a server.
func New(cfg Config) *Server { return &Server{cfg: cfg} }

// operation is one call.
type operation struct {
	Config
	request *holdfast.VolumeOperation
	caller  containerapi.Caller
	hold    *hold
	meter   meter

	// life ends when the call has cleaned up, which may be long after its caller has gone.
	life context.Context //nolint:containedctx // see above
}

// Serve carries out an operation that the caller is allowed to ask for.
func (s *Server) Serve(ctx context.Context, request *holdfast.VolumeOperation, caller containerapi.Caller) (err error) {
	message, err := call.MessageOf(ctx)
	if err != nil {
		return err
	}

	// The caller's headers must not choose how fresh a read is.
	ctx, abort := context.WithCancelCause(metadata.NewIncomingContext(ctx, nil))
	defer abort(nil)
	life, end := context.WithCancel(context.WithoutCancel(ctx))
	defer end()

	o := &operation{Config: s.cfg, request: request, caller: caller, life: life}
	o.hold = &hold{id: id.New(), cfg: s.cfg, caller: call.CallerFrom(ctx).String(), message: message}
	go o.hold.keep(life, abort)
	go o.meter.watch(ctx, caller, abort)
	// The tasks must not wait until a caller who has stopped reading lets this function return.
	context.AfterFunc(ctx, func() { o.hold.releaseSources(life) })
	defer o.hold.releaseAll(life)

	err = o.perform(ctx)
	if err != nil && ctx.Err() != nil && !o.hold.hasTriedToComplete {
		return context.Cause(ctx)
	}
	return err
}

func (o *operation) perform(ctx context.Context) error {
	switch r := o.request; {
	case r.GetList() != nil:
		return o.list(ctx, r.GetList())
	case r.GetSave() != nil:
		return errkind.Naming(o.save(ctx, r.GetSave()), "volume", r.GetSave().Volume.Name)
	case r.GetLoad() != nil:
		return errkind.Naming(o.load(ctx, *r.GetLoad()), "volume", r.GetLoad().Name)
	case r.GetRemove() != nil:
		return errkind.Naming(o.remove(ctx, *r.GetRemove()), "volume", r.GetRemove().Name)
	case r.GetMove() != nil:
		return o.move(ctx, r.GetMove())
	case r.GetSurvey() != nil:
		return o.survey(ctx, r.GetSurvey())
	case r.GetPrune() != nil:
		return o.prune(ctx, r.GetPrune())
	}
	return errkind.Field("begin.volumes", "must select an operation")
}

// read returns the current state. It waits for the end of an election.
func (o *operation) read(ctx context.Context) (store.ReadTx, error) {
	return withLeader(ctx, o.Read)
}

func (o *operation) begin() error {
	return o.caller.Send(&holdfast.ContainerResponse{Begun: &holdfast.ContainerBegun{}})
}

func (o *operation) notice(format string, args ...any) {
	o.caller.Send(&holdfast.ContainerResponse{Notice: fmt.Sprintf(format, args...)}) //nolint:errcheck,gosec // the call ends with its caller
}

func (o *operation) report(r *holdfast.VolumeResult) error {
	return o.caller.Send(&holdfast.ContainerResponse{Result: r})
}

// checkName fails unless an engine would accept the name of a volume. It becomes part of a URL, and must be no template.
func checkName(name string) error {
	const lettersAndDigits = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
	hasValidLength := len(name) >= 2 && len(name) <= 255
	if !hasValidLength || !strings.Contains(lettersAndDigits, name[:1]) || strings.Trim(name, lettersAndDigits+"_.-") != "" {
		return errkind.New(errkind.Invalid, "the name must have 2 to 255 letters, digits or characters of _.-, and begin with a letter or digit")
	}
	return nil
}
