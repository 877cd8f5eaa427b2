package stackapi_test

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"strings"
	"testing"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/handlers/stackapi"
	"holdfast/internal/manager/rules"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// withCluster returns a fixture that has a cluster object. Nobody runs its services.
func withCluster(t *testing.T) *fixture {
	f := newFixture(t)
	f.update(func(tx *store.Tx) error {
		_, err := store.Clusters.Create(tx, &api.Cluster{ID: "c", Format: store.Format})
		return err
	})
	return f
}

// dropRecords makes the releases look like stored ones from before releases recorded what they change.
func (f *fixture) dropRecords() {
	f.update(func(tx *store.Tx) error {
		for _, r := range must(store.Releases.FindAll(tx, store.All())) {
			r = r.Copy()
			r.Undo = nil
			if _, err := store.Releases.Update(tx, r); err != nil {
				return err
			}
		}
		return nil
	})
}

// edit changes a service outside of a deployment, and returns the revision of that.
func (f *fixture) edit(origin holdfast.Origin, name string, change func(*api.ServiceSpec)) uint64 {
	s := f.service(name).Copy()
	change(&s.Spec)
	return must(f.store.Update(state.WithRequest(f.t.Context(), state.Request{Origin: origin}), func(tx *store.Tx) error {
		_, err := rules.UpdateService(tx, s.ID, &s.Meta.Version, &s.Spec)
		return err
	})).Revision
}

// editWithDocker also records the release for that.
func (f *fixture) editWithDocker(name string, change func(*api.ServiceSpec)) {
	if err := stackapi.Record(f.t.Context(), f.store, "a", f.edit(holdfast.Origin_ORIGIN_DOCKER, name, change)); err != nil {
		f.t.Fatal(err)
	}
}

func (f *fixture) rollBack() *holdfast.DeployResponse {
	return must(f.Rollback(f.t.Context(), &holdfast.RollbackRequest{Name: "a"}))
}

func (f *fixture) newestRelease() *api.Release {
	number := must(f.GetRelease(f.t.Context(), &holdfast.GetReleaseRequest{Name: "a"})).Release.Number
	return must(store.Releases.FindAll(f.store.Root(), store.ByName(fmt.Sprint("a.", number))))[0]
}

func mounting(source string) func(*api.ServiceSpec) {
	return func(s *api.ServiceSpec) {
		s.Task.GetContainer().Mounts = []*api.Mount{{Type: api.Mount_BIND, Source: source, Target: "/data"}}
	}
}

func withReplicas(n uint64) func(*api.ServiceSpec) {
	return func(s *api.ServiceSpec) { s.GetReplicated().Replicas = n }
}

// moveAndDeploy moves the database by hand, and then deploys a version of web with a file that knows of the move.
func (f *fixture) moveAndDeploy(compose string) {
	first, second := version(1), version(2)
	mounting("/old")(&first.Services[1])
	mounting("/new")(&second.Services[1])
	second.Compose = compose
	f.deploy(first)
	f.edit(holdfast.Origin_ORIGIN_GRPC, "a_db", mounting("/new"))
	f.deploy(second)
}

func TestRollbackKeepsWhatTheReleaseDidNotChange(t *testing.T) {
	for name, c := range map[string]struct {
		compose                   string
		isOld, compacts, isStored bool
	}{
		"with a record":            {compacts: true, isStored: true},
		"from the log":             {isOld: true},
		"from versions":            {isOld: true, compacts: true},
		"without room for records": {compose: noise(3 << 19)},
	} {
		t.Run(name, func(t *testing.T) {
			f := withCluster(t)
			f.moveAndDeploy(c.compose)
			if c.isOld {
				f.dropRecords()
			}
			if got := f.newestRelease(); (got.Undo != nil) != c.isStored {
				t.Fatalf("the release of %d bytes has a record: %v", got.Size(), got.Undo != nil)
			}
			f.edit(holdfast.Origin_ORIGIN_GRPC, "a_web", func(s *api.ServiceSpec) { s.Task.GetContainer().User = "web" })
			if c.compacts {
				must(f.store.Compact(t.Context(), 0))
			}
			resp := f.rollBack()
			f.wantVersion(1)
			var kept []string
			for _, o := range resp.Kept {
				for _, field := range o.Fields {
					kept = append(kept, o.Name+" "+field.New)
				}
			}
			if got := strings.Join(kept, ", "); resp.RollbackOf != 1 || got != `a_db "/new", a_web "web"` {
				t.Errorf("it returns to release %d, and keeps: %s", resp.RollbackOf, got)
			}
			if f.service("a_web").Spec.Task.GetContainer().GetPullOptions().GetRegistryAuth() != canary {
				t.Error("the service has lost its credentials")
			}
		})
	}
}

func TestRollbackWithoutHistoryChangesNoMount(t *testing.T) {
	f := withCluster(t)
	f.moveAndDeploy("")
	f.dropRecords()
	for n := range uint64(120) {
		f.edit(holdfast.Origin_ORIGIN_GRPC, "a_db", withReplicas(n+2))
	}
	must(f.store.Compact(t.Context(), 0))
	_, err := f.Rollback(t.Context(), &holdfast.RollbackRequest{Name: "a"})
	wantError(t, err, errkind.Refused, "", "the mount at /data of service a_db")

	f.edit(holdfast.Origin_ORIGIN_GRPC, "a_db", mounting("/old"))
	f.rollBack()
	f.wantVersion(1)
}

func TestRecordHasNoCredentials(t *testing.T) {
	f := withCluster(t)
	f.moveAndDeploy("")
	changes := must(io.ReadAll(must(gzip.NewReader(bytes.NewReader(f.newestRelease().Undo.Changes)))))
	if !bytes.Contains(changes, []byte("a_web")) || bytes.Contains(changes, []byte(canary)) {
		t.Errorf("the record is %q", changes)
	}
}

// No release has the rotated secret in its file.
func TestRecordKeepsItsSecrets(t *testing.T) {
	f := withCluster(t)
	f.deploy(version(1))
	var rotated *api.Secret
	f.update(func(tx *store.Tx) (err error) {
		rotated, err = rules.RotateSecret(tx, f.secret("a_key").ID, []byte("rotated"))
		// Without the label, it does not count as staged, and so is removed as soon as nothing keeps it.
		rotated = rotated.Copy()
		delete(rotated.Spec.Annotations.Labels, "holdfast.stack.name")
		must(store.Secrets.Update(tx, rotated))
		return err
	})
	f.deploy(version(2))
	f.rollBack()
	if got := f.service("a_web").Spec.Task.GetContainer().Secrets[0].SecretID; got != rotated.ID || f.secret("a_key").ID != rotated.ID {
		t.Errorf("the service has the secret %s, want %s", got, rotated.ID)
	}
}

func TestScalingsFoldIntoOneRelease(t *testing.T) {
	f := withCluster(t)
	f.deploy(version(1))
	f.deploy(version(2))
	for range 10 {
		f.editWithDocker("a_db", withReplicas(0))
		f.editWithDocker("a_db", withReplicas(1))
	}
	if got := f.history("a"); got != "1 superseded, 2 superseded, 22 deployed" {
		t.Errorf("got %s", got)
	}
	f.rollBack()
	f.wantVersion(1)
}

func TestRollbackOfDockersChangeKeepsThatOfCtl(t *testing.T) {
	f := withCluster(t)
	f.deploy(version(1))
	f.edit(holdfast.Origin_ORIGIN_GRPC, "a_db", mounting("/new"))
	want := f.service("a_db").Spec
	f.editWithDocker("a_db", func(s *api.ServiceSpec) { s.Task.GetContainer().Image = "busybox:2" })
	f.rollBack()
	if got := f.service("a_db").Spec; !got.Equal(&want) {
		t.Errorf("got %v", &got)
	}
}

// While a cluster follows a swarm, the swarm gives IDs to new objects, and a release is stored after them.
func TestRollbackOfAReleaseThatWasStoredAfterItsChanges(t *testing.T) {
	f := withCluster(t)
	f.deploy(version(1))
	f.deploy(version(2))
	f.deploy(version(3))
	r := f.newestRelease().Copy()
	f.update(func(tx *store.Tx) error { _, err := store.Releases.Delete(tx, r.ID); return err })
	r.ID, r.Meta, r.Undo = "", api.Meta{}, nil
	f.update(func(tx *store.Tx) error { _, err := store.Releases.Create(tx, r); return err })
	f.rollBack()
	f.wantVersion(2)
}

func TestRecordKeepsNoSecretsWithoutItsTarget(t *testing.T) {
	f := withCluster(t)
	f.deploy(version(1))
	old, next := f.secret("a_key").ID, version(2)
	next.MaxHistory = 1
	f.deploy(next)
	f.update(func(tx *store.Tx) error {
		if store.Secrets.Get(tx, old) != nil {
			t.Error("the secret of the removed release is kept")
		}
		return nil
	})
}

// The newest release only catches up with a rotation, and the one before it has changed only the secret that was rotated.
func TestRollbackThatWouldWriteNothingIsRefused(t *testing.T) {
	f := withCluster(t)
	deployKey := func(data string) {
		r := version(1)
		r.Secrets[0].Data = []byte(data)
		f.deploy(r)
	}
	deployKey("first")
	deployKey("second")
	f.update(func(tx *store.Tx) error {
		_, err := rules.RotateSecret(tx, f.secret("a_key").ID, []byte("third"))
		return err
	})
	deployKey("third")

	for _, dryRun := range []bool{true, false} {
		_, err := f.Rollback(t.Context(), &holdfast.RollbackRequest{Name: "a", DryRun: dryRun})
		wantError(t, err, errkind.NotFound, "", "a rollback to release 1 would change nothing")
	}

	must(f.Rollback(t.Context(), &holdfast.RollbackRequest{Name: "a", Number: 1})) // as the hint says
	if got := string(f.secret("a_key").Spec.Data); got != "first" {
		t.Errorf("the secret has the data %q", got)
	}
}
