package rules

import (
	"bytes"
	"fmt"
	"slices"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/kinds"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// Rotate is RotateSecret or RotateConfig.
func Rotate(tx *store.Tx, t *store.AnyTable, id string, data []byte) (state.Object, error) {
	switch t.Kind() {
	case holdfast.Kind_KIND_SECRET:
		return untyped(RotateSecret(tx, id, data))
	case holdfast.Kind_KIND_CONFIG:
		return untyped(RotateConfig(tx, id, data))
	}
	return nil, errkind.Field("kind", "only secrets and configs can be rotated").On(t.Noun(), id)
}

// RotateSecret replaces a secret by a new one with other data, and returns the new one. The new secret gets the name and
// the labels, and the old one another name. All services that use the old secret are changed to use the new one.
//
// The old secret is kept, so that these services can be rolled back. Equal data changes nothing. The result contains the
// data: redact it before you return it to a client.
func RotateSecret(tx *store.Tx, id string, data []byte) (*api.Secret, error) {
	return secrets().rotate(tx, id, data)
}

// RotateConfig is RotateSecret for configs.
func RotateConfig(tx *store.Tx, id string, data []byte) (*api.Config, error) {
	return configs().rotate(tx, id, data)
}

func (k dataKind[T]) rotate(tx *store.Tx, id string, data []byte) (T, error) {
	var zero T
	old, err := get(tx, k.table, id)
	if err != nil || bytes.Equal(*k.parts(old).data, data) {
		return old, err
	}
	noun, name := k.table.Noun(), k.table.Name(old)
	if k.parts(old).driver != nil {
		return zero, errkind.New(errkind.Refused, "cannot be rotated, because a secret driver provides its data").On(noun, name).
			WithHint("change the data where the driver reads it")
	}
	users, err := store.Services.FindAll(tx, k.users(id))
	if err != nil {
		return zero, err
	}
	// Services that use it only in an earlier spec are left alone.
	users = slices.DeleteFunc(users, func(s *api.Service) bool { return !kinds.UsesData(&s.Spec.Task, id) })
	const most = store.MaxOperations - 2 // the old and the new object change, too
	if len(users) > most {
		e := errkind.New(errkind.Limit, "%d services use it, and one transaction can change at most %d", len(users), most)
		e.Max = fmt.Sprintf("%d services", most)
		return zero, e.On(noun, name).WithHint("create another %s, and change the services to use it in several steps", noun)
	}
	if _, err := k.rename(tx, id, SpareName(tx, k.table, name, id)); err != nil {
		return zero, err
	}
	next := old.Copy()
	next.SetID("")
	a := k.parts(next).annotations
	a.Indices = slices.DeleteFunc(a.Indices, func(x *api.IndexEntry) bool { return x.GetKey() == formerName })
	*k.parts(next).data = data
	if next, err = k.create(tx, next); err != nil {
		return zero, err
	}
	for _, s := range users {
		spec := s.Spec.Copy()
		k.point(spec.Task.GetContainer(), id, next.GetID(), name)
		if _, err := rotated.UpdateService(tx, s.ID, &s.Meta.Version, spec); err != nil {
			return zero, err
		}
	}
	return next, nil
}
