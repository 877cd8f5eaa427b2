package cluster

import (
	"github.com/spf13/cobra"

	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
)

func newSnapshot(env *command.Env) *cobra.Command {
	return usage.Group("snapshot", "Save and inspect encrypted backups of the cluster", newSnapshotSave(env), newSnapshotInspect(env))
}
