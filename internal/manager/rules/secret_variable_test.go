package rules_test

import (
	"strings"
	"testing"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/manager/rules"
	"holdfast/manager/state/store"
)

const secretVariableField = "spec.task.container.env[0]"

// withVariable returns a spec that has the first secret at the target "password", and one variable.
func (w *world) withVariable(value string) *api.ServiceSpec {
	s := serviceSpec("db")
	c := s.Task.GetContainer()
	c.Secrets, c.Env = []*api.SecretReference{w.secretRef(0, "password")}, []string{"PASSWORD=" + value}
	return s
}

func TestSecretVariableIsStoredAsWritten(t *testing.T) {
	w := newWorld(t).withPresentFormat()
	s := w.service(w.withVariable(`{{secret "password"}}`))

	if got := s.Spec.Task.GetContainer().Env; len(got) != 1 || got[0] != `PASSWORD={{secret "password"}}` {
		t.Errorf("the variables are %q", got)
	}
}

func TestBadSecretVariables(t *testing.T) {
	for value, hint := range map[string]string{
		`{{secret "one"}}`:                    "add that secret", // its name, but not its target
		`{{secret "password"}}{{.Task.Slot}}`: "no other action",
		`{{secret "password" | printf "%s"}}`: "no other action",
	} {
		w := newWorld(t).withPresentFormat()
		err := create(w, w.withVariable(value))

		want(t, err, errkind.Invalid, secretVariableField)
		if !strings.Contains(errkind.Hint(err), hint) {
			t.Errorf("%s: %v, hint %q", value, err, errkind.Hint(err))
		}
	}
}

func TestRotationMustLeaveAVariable(t *testing.T) {
	for data, kind := range map[string]errkind.Kind{
		"hidden\x00":                            errkind.Invalid,
		"hidden\xff":                            errkind.Invalid,
		"hidden" + strings.Repeat("x", 128<<10): errkind.Limit,
	} {
		w := newWorld(t).withPresentFormat()
		w.service(w.withVariable(`{{secret "password"}}`))

		err := w.try(func(tx *store.Tx) error {
			_, err := rules.RotateSecret(tx, w.secrets[0].ID, []byte(data))
			return err
		})
		want(t, err, kind, "")
		if err != nil && strings.Contains(err.Error()+errkind.Hint(err), "hidden") {
			t.Errorf("the error quotes the value: %.200s", err)
		}
	}
}
