package rules

import (
	"holdfast/api"
	"holdfast/internal/progress"
	"holdfast/internal/task"
	"holdfast/internal/verdict"
	"holdfast/manager/internal/versionrecord"
	"holdfast/manager/state/store"
)

// pauseProtectsNothing reports whether an update was paused only after its spec had replaced the old one everywhere, and that spec runs.
// Scaling ends such an update, as in Swarm. Otherwise, stopping and starting the service would bring the old spec back, and the docker CLI
// would report the pause as the error of each scaling.
func pauseProtectsNothing(tx *store.Tx, s *api.Service) (works bool) {
	if !progress.IsPaused(s.UpdateStatus) || versionrecord.AwaitsPromotion(tx, s) {
		return false
	}
	tasks, _ := store.Tasks.FindAll(tx, store.ByServiceID(s.ID)) // the table has this index
	for _, t := range tasks {
		if !task.Current(t) {
			continue
		}
		if !task.UpToDate(s, t) {
			return false
		}
		works = works || task.Running(t) && !verdict.InCrashLoop(t, tx.Now())
	}
	return works
}
