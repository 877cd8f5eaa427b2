package orchestrator_test

import (
	"testing"
	"time"

	"holdfast/api"
	"holdfast/internal/manager/rules"
	"holdfast/manager/state/store"
)

// Docker's rollback runs the earlier job again, which completes.
func TestDockersRollbackOfAJobReleasesNoUpdate(t *testing.T) {
	inWorld(t, plain, func(w *world) {
		w.exit["done"] = api.TaskState_COMPLETE
		w.update(func(tx *store.Tx) error {
			spec := w.web().Spec.Copy()
			spec.Annotations.Name, spec.Update = "migrate", nil
			spec.Mode = &api.ServiceSpec_ReplicatedJob{ReplicatedJob: &api.ReplicatedJob{TotalCompletions: 1}}
			spec.Task.Restart, spec.Task.GetContainer().Image = &api.RestartPolicy{Condition: api.RestartPolicy_NONE}, "done"
			_, err := rules.CreateService(tx, spec)
			return err
		})
		w.deployWeb(needs("migrate", api.Dependency_COMPLETE))
		id := w.named("migrate").ID
		w.update(func(tx *store.Tx) error {
			job := store.Services.Get(tx, id).Copy()
			image("bad")(&job.Spec)
			_, err := rules.UpdateService(tx, id, &job.Meta.Version, &job.Spec)
			return err
		})
		w.deployWeb(image("app:2"))
		w.update(func(tx *store.Tx) error {
			_, err := rules.RollbackService(tx, id, &store.Services.Get(tx, id).Meta.Version)
			return err
		})
		w.pass(time.Minute)
		w.crash("web", 1)
		w.deployWeb(replicas(4))
		w.pass(time.Minute)
		w.want("after a crash and scaling", "web", "1@a:app:1 2@a:app:1 3@a:app:1 4@a:app:1")
	})
}
