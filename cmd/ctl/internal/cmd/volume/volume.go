// Package volume holds the commands that manage volumes: ctl volume.
package volume

import (
	"github.com/spf13/cobra"

	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/cmd/ctl/internal/objects/past"
	"holdfast/cmd/ctl/internal/objects/verbs"
	"holdfast/internal/model/kinds"
)

// help describes how the managers work with drivers and engines.
const help = `Manage cluster volumes, which CSI drivers provide. ls, save, load and rm also reach the local volumes of the nodes.

A call to a driver may take five minutes. A volume has one call at a time, and a driver has at most 32. A failed call is
repeated after a pause that grows from one second to one minute. A new leader repeats the calls that were under way.
If the driver refuses a node three times with RESOURCE_EXHAUSTED, NOT_FOUND or INVALID_ARGUMENT, the task avoids that
node for a minute. If a task stays in preparing for 20 seconds, the volume is attached again, with pauses that grow to
five minutes. Engines get a rotated secret of a volume within five seconds.

These risks remain:
  - Engines do not report whether a mount has succeeded. The managers therefore make the engine mount the volume again
    before each new task. If another task on the node uses the volume, or the engine already has the task, they can only
    send the volume again and wait two seconds. If that mount fails or takes longer, the task starts on an empty
    directory. So does a task whose plugin restarts in the seconds before it starts.
  - Unstaging relies on how engines treat the ID of a volume. It was tested with Docker Engine 28.
  - If you remove a volume before its driver has confirmed the creation, the driver may be left with an empty volume.
  - CSI cannot reject a call from a former leader. A manager confirms its leadership right before each call, but a
    process that is suspended at that moment can still make its call late.`

// New returns the command "volume" with its subcommands.
func New(env *command.Env) *cobra.Command {
	k := kinds.Volume()
	cmd := usage.Group("volume", "Manage cluster volumes and local volumes",
		newCreate(env),
		newUpdate(env),
		newLs(env),
		newSave(env),
		newLoad(env),
		verbs.NewInspect(env, k),
		past.NewHistory(env, k),
		past.NewDiff(env, k),
		past.NewRestore(env, k, past.AfterRestore{}),
		newRm(env),
	)
	cmd.Long = help
	return cmd
}
