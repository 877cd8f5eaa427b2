package rules_test

import (
	"testing"
	"time"

	"holdfast/api"
	"holdfast/internal/manager/rules"
	"holdfast/internal/manager/rules/jobrun"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state/store"
)

// jobStep changes a job whose first spec was first.
type jobStep func(tx *store.Tx, s *api.Service, first *api.ServiceSpec) error

func deployFrom(source rules.Source, change func(*api.ServiceSpec)) jobStep {
	return func(tx *store.Tx, s *api.Service, first *api.ServiceSpec) error {
		spec := first.Copy()
		change(spec)
		_, err := source.UpdateService(tx, s.ID, &s.Meta.Version, spec)
		return err
	}
}

func endRun(outcome api.JobRun_Outcome) jobStep {
	return func(tx *store.Tx, s *api.Service, _ *api.ServiceSpec) error {
		next := *s
		jobrun.End(&next, outcome, "", time.Now())
		_, err := store.Services.Update(tx, &next)
		return err
	}
}

func rotateSecret(tx *store.Tx, s *api.Service, _ *api.ServiceSpec) error {
	_, err := rules.RotateSecret(tx, s.Spec.Task.GetContainer().Secrets[0].SecretID, []byte("new data"))
	return err
}

func updateAsDocker(tx *store.Tx, s *api.Service, _ *api.ServiceSpec) error {
	_, err := rules.UpdateAsDocker(tx, s.ID, &s.Meta.Version, &s.Spec)
	return err
}

func TestCompletedJobIsRepeatedOnlyOnRequest(t *testing.T) {
	same := func(*api.ServiceSpec) {}
	inStack := func(s *api.ServiceSpec) { s.Annotations.Labels = map[string]string{kinds.StackLabel: "shop"} }
	second, back := deployFrom(rules.Declared, image("migrate:2")), deployFrom(rules.Earlier, same)
	for name, c := range map[string]struct {
		spec  func(*api.ServiceSpec)
		steps []jobStep
		want  string
	}{
		"a rotation":                 {same, []jobStep{rotateSecret}, "1 complete"},
		"back from a completed run":  {same, []jobStep{second, endRun(api.JobRun_COMPLETE), back}, "2 complete, 1 complete"},
		"back from a failed run":     {same, []jobStep{second, endRun(api.JobRun_FAILED), back}, "3 complete, 2 failed, 1 complete"},
		"back from a running job":    {same, []jobStep{second, back}, "3 complete, 2 replaced, 1 complete"},
		"back to a spec never run":   {same, []jobStep{second, deployFrom(rules.Earlier, image("x"))}, "3 running, 2 replaced, 1 complete"},
		"the first spec is deployed": {same, []jobStep{second, deployFrom(rules.Declared, same)}, "3 running, 2 replaced, 1 complete"},
		"docker service update":      {same, []jobStep{updateAsDocker}, "2 running, 1 complete"},
		"docker stack deploy":        {inStack, []jobStep{updateAsDocker}, "1 complete"},
	} {
		w, spec := newWorld(t).withPresentFormat(), serviceSpec("migrate")
		both(job(1, 1), c.spec)(spec)
		spec.Task.GetContainer().Secrets = []*api.SecretReference{w.secretRef(0, "key")}
		id := w.service(spec).ID
		for _, step := range append([]jobStep{endRun(api.JobRun_COMPLETE)}, c.steps...) {
			w.must(func(tx *store.Tx) error { return step(tx, store.Services.Get(tx, id), spec) })
		}
		if got := runs(store.Services.Get(w.Root(), id)); got != c.want {
			t.Errorf("%s: the runs are %q, want %q", name, got, c.want)
		}
	}
}
