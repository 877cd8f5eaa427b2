package copies

import (
	"fmt"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/internal/cli/display"
	"holdfast/internal/model/orchestration/localdata"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/orchestration/servicelabel"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/model/servicespec"
	"holdfast/manager/state/store"
)

// Twin returns why a task must not join another service on a node's copy of a volume, or "".
//
// docker stack deploy keeps a service that was renamed, and the new one would be a second database server on the same directory. Services
// that share a volume on purpose run different commands, come from one deployment, or have shared it before.
func Twin(tx store.ReadTx, s *api.Service, t *api.Task, nodeID string) string {
	if servicespec.IsJob(&s.Spec) {
		return ""
	}

	for _, m := range localdata.Kept(&s.Spec, &t.Spec) {
		writers := Get(tx, nodeID, m.Source).GetWriters()
		hasWritten := slices.ContainsFunc(writers, func(w api.LocalVolume_Writer) bool { return w.Service == s.Spec.Annotations.Name })
		if m.Readonly || hasWritten || servicelabel.IsShared(&s.Spec, &t.Spec, m) {
			continue
		}

		for _, w := range writers {
			others, _ := store.Services.FindAll(tx, store.ByName(w.Service)) // every table has this index
			isApart := len(others) == 1 && others[0].Meta.CreatedVersion.Index != s.Meta.CreatedVersion.Index
			if isApart && doesTheSame(others[0].Spec.Task.GetContainer(), t.Spec.GetContainer(), m) && isActive(tx, others[0]) {
				return fmt.Sprintf("the service %s runs the same program on the volume %s; remove that service, or let both write there: "+
					"ctl service update --container-label-add %s=true %s",
					w.Service, m.Source, servicelabel.ShareVolumes, display.ShellWord(s.Spec.Annotations.Name))
			}
		}
	}
	return ""
}

// doesTheSame reports whether another container writes to a mount of ours at the same path, with some version of the same program.
func doesTheSame(theirs, ours *api.ContainerSpec, m *api.Mount) bool {
	writesThere := slices.ContainsFunc(theirs.GetMounts(), func(other *api.Mount) bool {
		return other.GetSource() == m.Source && other.Target == m.Target && !other.Readonly
	})
	return writesThere && repository(theirs.Image) == repository(ours.Image) &&
		slices.Equal(theirs.Command, ours.Command) && slices.Equal(theirs.Args, ours.Args)
}

// repository returns an image without its tag and digest.
func repository(image string) string {
	name, _, _ := strings.Cut(image, "@")
	if colon := strings.LastIndex(name, ":"); colon > strings.LastIndex(name, "/") {
		return name[:colon]
	}
	return name
}

// isActive reports whether a service has a task, or is about to get one.
func isActive(tx store.ReadTx, s *api.Service) bool {
	tasks, _ := store.Tasks.FindAll(tx, store.ByServiceID(s.ID)) // the table has this index
	return !servicespec.IsJob(&s.Spec) && (!progress.WantsNoTasks(s) || slices.ContainsFunc(tasks, task.OnNode))
}
