package relay

import (
	"cmp"
	"strings"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/cli/display"
	"holdfast/internal/manager/engines/relay/tunnel"
	"holdfast/internal/model/kinds"
)

const hintSSH = "use the node's own engine instead: ssh NODE docker exec -it CONTAINER COMMAND"

// failure explains the status of a relay that has ended before it connected. Engines have no codes for their errors, only texts.
func (l launch) failure(s *api.TaskStatus) error {
	code := s.GetContainer().GetExitCode()
	switch {
	case len(l.volumes) > 0 && code != tunnel.ExitUnreachable:
		return errkind.New(errkind.Refused, "its engine refuses a mount: %s", cmp.Or(s.Err, s.Message)).
			WithHint("create the directory or the device on that node, and check its disk")
	case strings.Contains(s.Err, "No such image"):
		return errkind.New(errkind.Refused, "lacks the image %s, in which the relay was to run, and cannot pull it", l.image.reference).
			WithHint("load the image on that node, or check the registry and its credentials")
	case code == tunnel.ExitNoEngine, strings.Contains(s.Err, "bind source path does not exist"), strings.Contains(s.Err, "absolute path"):
		return errkind.New(errkind.Refused, "the engine's socket is not at %s", socketOf(l.node)).
			WithHint("set the socket's path: ctl node update --label-add %s=PATH %s", SocketLabel, display.ShellWord(kinds.Node().Name(l.node)))
	case strings.Contains(s.Err, "user namespaces are enabled"):
		return errkind.New(errkind.Refused, "its engine uses userns-remap, so a container cannot use the engine's socket").WithHint(hintSSH)
	case code == tunnel.ExitDenied:
		return errkind.New(errkind.Refused, "a container is not permitted to use the engine's socket %s", socketOf(l.node)).WithHint(hintSSH)
	case code == tunnel.ExitUnreachable:
		return errkind.New(errkind.Refused, "the relay could not connect to the manager at %s", strings.Join(l.managers, " or ")).
			WithHint("check that the node can reach this address, and that its clock is correct")
	}
	return errkind.New(errkind.Refused, "the engine could not start the relay: %s", cmp.Or(s.Err, s.Message)).WithHint(hintSSH)
}

// waitsForRegistry reports whether a relay in a state is probably held up by the registry of its image.
func (l launch) waitsForRegistry(state api.TaskState) bool {
	return state == api.TaskState_PREPARING && l.image.asksRegistry()
}

// timeout explains why a relay in a state has not connected in time.
func (l launch) timeout(state api.TaskState) error {
	if l.waitsForRegistry(state) {
		return errkind.New(errkind.DeadlineReached, "the registry of the image %s did not answer within %v", l.image.reference, startTimeout).
			WithHint("no registry is needed if a task on the node has an image with a digest: see --resolve-image. Otherwise, " + hintSSH)
	}
	return errkind.New(errkind.DeadlineReached, "the relay did not start within %v; its last state was %s", startTimeout, display.Word(state)).
		WithHint(hintSSH)
}
