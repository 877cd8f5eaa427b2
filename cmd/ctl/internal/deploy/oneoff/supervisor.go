package oneoff

import (
	"context"
	"os"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/errkind"
	"holdfast/internal/model/kinds"
	"holdfast/internal/wire/clusterformat"
	"holdfast/internal/wire/supervised"
)

// isAttached reports whether the command's streams go through an exec instead of the log.
func (o Options) isAttached() bool { return o.Interactive || o.TTY }

// supervisorMode returns the mode of the job's supervisor, or "" if it has none.
func (p *plan) supervisorMode() string { return p.spec.Task.GetContainer().Labels[supervised.Label] }

// planSupervisor checks that the cluster can give the job the supervisor that it asks for.
func (r *Runner) planSupervisor(ctx context.Context, p *plan) error {
	clusters, err := command.FindAs[*api.Cluster](ctx, r.Client, kinds.Cluster(), holdfast.Selector{})
	if err != nil || len(clusters) == 0 {
		return err
	}

	switch c := clusters[0]; {
	case c.Spec.DisableExec && p.supervisorMode() == supervised.Attached:
		return errkind.New(errkind.NotAllowed, "-i and -t need exec, which is turned off in this cluster").
			WithHint("to turn it on: ctl cluster update --exec")
	case c.Format < clusterformat.Newest: // a manager of the last release would ignore the label
		return r.forgoSupervisor(p, errkind.New(errkind.Refused, "the supervisor needs cluster format %d", clusterformat.Newest).
			WithHint(clusterformat.Remedy))
	}
	return nil
}

// missingSupervisor returns why a task could not start with its supervisor, or nil if that is not what has ended it.
// t may be nil.
func (p *plan) missingSupervisor(t *api.Task) *errkind.Error {
	if t == nil || p.supervisorMode() == "" {
		return nil
	}

	switch why := t.Status.Err; {
	case t.Status.State == api.TaskState_REJECTED && strings.HasPrefix(why, supervised.Unavailable):
		return errkind.New(errkind.Refused, "%s", why).
			WithHint("use a managerd that was built with make, and a node with Linux on amd64 or arm64")

	// The engine looks for its own init process before it creates the container's process, although the supervisor covers that file.
	case t.Status.State == api.TaskState_FAILED && strings.Contains(why, `"docker-init": executable file not found`):
		return errkind.New(errkind.Refused, "%s, because the node lacks docker-init", supervised.Unavailable).
			WithHint("install docker-init on the node")
	}
	return nil
}

// forgoSupervisor changes the job so that it runs without a supervisor. It fails if a wrong result could then go unnoticed.
func (r *Runner) forgoSupervisor(p *plan, why *errkind.Error) error {
	outputType := os.ModeIrregular
	if file, ok := r.Env.Streams.Out.(*os.File); ok {
		if info, err := file.Stat(); err == nil {
			outputType = info.Mode().Type()
		}
	}

	switch {
	case p.supervisorMode() == supervised.Attached:
		return errkind.New(errkind.Refused, "the command cannot have an input or a terminal: %v", why).WithHint("%s", why.Hint)
	case outputType.IsRegular():
		return errkind.New(errkind.Refused, "the output goes to a file, and cannot be checked for gaps: %v", why).
			WithHint("%s; or use ctl service exec; or, if lines may be missing, pipe the output through cat", why.Hint)
	case outputType == os.ModeNamedPipe:
		r.Env.Notef("warning: the output cannot be checked for gaps: %v", why)
	}

	p.spec.Task.GetContainer().Labels = nil
	return nil
}
