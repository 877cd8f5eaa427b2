package rules_test

import (
	"testing"

	"holdfast/api"
	"holdfast/internal/manager/rules"
	"holdfast/internal/manager/server/query"
	"holdfast/manager/state/store"
)

func withCredentials(spec *api.ServiceSpec, image, auth string) *api.ServiceSpec {
	spec = spec.Copy()
	c := spec.Task.GetContainer()
	c.Image, c.PullOptions = image, nil
	if auth != "" {
		c.PullOptions = &api.ContainerSpec_PullOptions{RegistryAuth: auth}
	}
	return spec
}

func credentialsOf(s *api.TaskSpec) string {
	return s.GetContainer().GetPullOptions().GetRegistryAuth()
}

// Clients do not see the credentials for registries, so an update without any keeps them, but only for the same registry.
func TestCredentials(t *testing.T) {
	for name, c := range map[string]struct{ image, auth, want string }{
		"another tag":         {"r.example/app:2", "", "old"},
		"new credentials":     {"r.example/app:1", "new", "new"},
		"another registry":    {"other.example/app:1", "", ""},
		"the public registry": {"nginx", "", ""},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			s := w.service(withCredentials(serviceSpec("web"), "r.example/app:1", "old"))
			if seen := query.Redact(s); credentialsOf(&seen.Spec.Task) != "" || credentialsOf(&s.Spec.Task) != "old" {
				t.Error("clients see the credentials, or they are lost")
			}
			given := withCredentials(&s.Spec, c.image, c.auth)
			w.must(func(tx *store.Tx) (err error) {
				s, err = rules.UpdateService(tx, s.ID, &s.Meta.Version, given)
				return err
			})
			if got := credentialsOf(&s.Spec.Task); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
			if got := credentialsOf(&given.Task); got != c.auth {
				t.Errorf("the caller's spec has changed to %q", got)
			}
			if seen := query.Redact(s); credentialsOf(&seen.PreviousSpec.Task) != "" {
				t.Error("clients see the credentials of the previous spec")
			}
		})
	}
}

// Controllers outside of the managers make tasks from what they see of a service.
func TestCredentialsOfTasks(t *testing.T) {
	w := newWorld(t)
	s := w.service(withCredentials(serviceSpec("web"), "r.example/app:1", "old"))
	var made *api.Task
	w.must(func(tx *store.Tx) (err error) {
		made, err = rules.CreateTask(tx, &api.Task{ServiceID: s.ID, Spec: query.Redact(s).Spec.Task})
		return err
	})
	if got := credentialsOf(&made.Spec); got != "old" {
		t.Errorf("created with %q", got)
	}
	seen := query.Redact(made).Copy()
	seen.DesiredState = api.TaskState_RUNNING
	w.must(func(tx *store.Tx) (err error) {
		made, err = rules.UpdateTask(tx, seen)
		return err
	})
	if got := credentialsOf(&made.Spec); got != "old" || credentialsOf(&seen.Spec) != "" {
		t.Errorf("updated with %q", got)
	}
}
