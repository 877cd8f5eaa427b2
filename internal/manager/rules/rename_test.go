package rules_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/manager/rules"
	"holdfast/manager/state/store"
)

// user returns a service that uses the first secret and the first config.
func (w *world) user(name string) *api.Service {
	w.t.Helper()
	spec := serviceSpec(name)
	c := spec.Task.GetContainer()
	c.Secrets, c.Configs = []*api.SecretReference{w.secretRef(0, "s")}, []*api.ConfigReference{w.configRef(0, "c")}
	c.Privileges = &api.Privileges{CredentialSpec: &api.Privileges_CredentialSpec{
		Source: &api.Privileges_CredentialSpec_Config{Config: w.configs[0].ID},
	}}
	return w.service(spec)
}

// References by any name that an object has or had are valid, and others are not.
func TestReferencesAfterARename(t *testing.T) {
	w := newWorld(t)
	for _, name := range []string{"first", "second", "first", "third"} {
		w.must(func(tx *store.Tx) error {
			if _, err := rules.RenameSecret(tx, w.secrets[0].ID, name); err != nil {
				return err
			}
			_, err := rules.RenameConfig(tx, w.configs[0].ID, name)
			return err
		})
	}
	w.must(func(tx *store.Tx) error { // a client that replaces the labels does not remove the former names
		for _, name := range []string{"first", "one"} { // others can have them now
			if _, err := rules.CreateSecret(tx, secretSpec(name)); err != nil {
				return err
			}
		}
		o := store.Secrets.Get(tx, w.secrets[0].ID)
		o, err := rules.UpdateSecret(tx, o.ID, &o.Meta.Version, &api.SecretSpec{Annotations: api.Annotations{
			Name: "third", Labels: map[string]string{"a": "b"},
		}})
		if got := rules.FormerNames(&o.Spec.Annotations); !slices.Equal(got, []string{"one", "first", "second"}) {
			t.Errorf("the former names are %v", got)
		}
		return err
	})
	for name, field := range map[string]string{
		"one": "", "first": "", "second": "", "third": "",
		"two": "spec.task.container.secrets[0].secret_name", "FIRST": "spec.task.container.secrets[0].secret_name",
	} {
		err := w.try(func(tx *store.Tx) error {
			spec := serviceSpec("web-" + name)
			secret, config := w.secretRef(0, "s"), w.configRef(0, "c")
			secret.SecretName, config.ConfigName = name, name
			spec.Task.GetContainer().Secrets = []*api.SecretReference{secret}
			spec.Task.GetContainer().Configs = []*api.ConfigReference{config}
			_, err := rules.CreateService(tx, spec)
			return err
		})
		if field != "" {
			want(t, err, errkind.Invalid, field)
		} else if err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestRenameRefuses(t *testing.T) {
	w := newWorld(t)
	for _, c := range []struct {
		id, name string
		kind     errkind.Kind
		field    string
	}{
		{w.secrets[0].ID, "TWO", errkind.Exists, "spec.annotations.name"},
		{w.secrets[0].ID, "a b", errkind.Invalid, "spec.annotations.name"},
		{"gone", "three", errkind.NotFound, ""},
	} {
		want(t, w.try(func(tx *store.Tx) error { _, err := rules.RenameSecret(tx, c.id, c.name); return err }), c.kind, c.field)
	}
}

func TestSpareName(t *testing.T) {
	w := newWorld(t)
	w.must(func(tx *store.Tx) error {
		long := strings.Repeat("n", 64)
		for range 2 {
			name := rules.SpareName(tx, store.Secrets, long, "0123456789abcdefghijklmno")
			if len(name) != 64 || !strings.HasPrefix(name, long[:51]+"-") {
				t.Errorf("got %s", name)
			}
			if _, err := rules.CreateSecret(tx, secretSpec(name)); err != nil { // the next one must be another one
				return err
			}
		}
		if got := rules.SpareName(tx, store.Secrets, "db", "0123456789abcdefghijklmno"); got != "db-defghijklmno" {
			t.Errorf("got %s", got)
		}
		return nil
	})
}

func TestRotate(t *testing.T) {
	w := newWorld(t)
	web, idle := w.user("web"), w.service(serviceSpec("idle"))
	var secret *api.Secret
	var config *api.Config
	w.must(func(tx *store.Tx) (err error) {
		if secret, err = rules.RotateSecret(tx, w.secrets[0].ID, []byte("new")); err != nil {
			return err
		}
		config, err = rules.RotateConfig(tx, w.configs[0].ID, []byte("new"))
		return err
	})
	if secret.ID == w.secrets[0].ID || secret.Spec.Annotations.Name != "one" || string(secret.Spec.Data) != "new" ||
		config.Spec.Annotations.Name != "one" || len(rules.FormerNames(&secret.Spec.Annotations)) != 0 {
		t.Errorf("got %v, %v", secret, config)
	}
	old := store.Secrets.Get(w.Root(), w.secrets[0].ID)
	if name := old.Spec.Annotations.Name; !strings.HasPrefix(name, "one-") || string(old.Spec.Data) != "data of one" {
		t.Errorf("the old secret is %s: %q", name, old.Spec.Data)
	}
	now := store.Services.Get(w.Root(), web.ID)
	c := now.Spec.Task.GetContainer()
	if c.Secrets[0].SecretID != secret.ID || c.Secrets[0].SecretName != "one" || c.Secrets[0].GetFile().Name != "s" ||
		c.Configs[0].ConfigID != config.ID || c.Privileges.CredentialSpec.GetConfig() != config.ID {
		t.Errorf("the service has %v", c)
	}
	if got := store.Services.Get(w.Root(), idle.ID); got.Meta.Version.Index != idle.Meta.Version.Index {
		t.Errorf("a service that does not use the secret was changed")
	}
	w.must(func(tx *store.Tx) error { _, err := rules.RollbackService(tx, web.ID, &now.Meta.Version); return err })

	repeat := func(tx *store.Tx) error {
		same, err := rules.RotateSecret(tx, secret.ID, []byte("new"))
		if same.GetID() != secret.ID {
			t.Errorf("equal data made another secret")
		}
		return err
	}
	w.must(repeat)
	if got := store.Services.Get(w.Root(), web.ID).Spec.Task.GetContainer().Secrets[0]; got.SecretID != secret.ID {
		t.Errorf("after a rollback and another rotation, the service still uses %v", got)
	}
	revision := w.Root().Revision()
	w.must(repeat)
	if now := w.Root().Revision(); now != revision {
		t.Errorf("equal data moved the revision from %d to %d", revision, now)
	}
}

func TestRotateRefuses(t *testing.T) {
	w := newWorld(t)
	var driven *api.Secret
	w.must(func(tx *store.Tx) (err error) {
		spec := secretSpec("driven")
		spec.Data, spec.Driver = nil, &api.Driver{Name: "vault"}
		driven, err = store.Secrets.Create(tx, &api.Secret{Spec: *spec})
		return err
	})
	for i := range 511 {
		w.user(fmt.Sprint("s", i))
	}
	for _, c := range []struct {
		name, id, data string
		kind           errkind.Kind
		field          string
	}{
		{"missing", "gone", "new", errkind.NotFound, ""},
		{"data of a driver", driven.ID, "new", errkind.Refused, ""},
		{"no data", w.secrets[1].ID, "", errkind.Invalid, "spec.data"},
		{"too large", w.secrets[1].ID, strings.Repeat("x", 512_000), errkind.Limit, "spec.data"},
		{"too many services", w.secrets[0].ID, "new", errkind.Limit, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			want(t, w.try(func(tx *store.Tx) error {
				_, err := rules.RotateSecret(tx, c.id, []byte(c.data))
				return err
			}), c.kind, c.field)
		})
	}
	w.must(func(tx *store.Tx) error { // the largest number of services
		last, err := store.Services.FindAll(tx, store.ByName("s510"))
		if err != nil {
			return err
		}
		_, err = rules.RemoveService(tx, last[0].ID)
		return err
	})
	w.must(func(tx *store.Tx) error { _, err := rules.RotateSecret(tx, w.secrets[0].ID, []byte("new")); return err })
}
