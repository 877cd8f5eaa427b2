package rules

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/rules/validate"
	"holdfast/internal/manager/rules/versionrecord"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/orchestration/servicelabel"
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
// the labels, and the old one another name. All services that use the old secret, or an earlier one of that name, get the new one.
//
// The old secret is kept, so that these services can be rolled back. With equal data there is no new secret, and only the services
// with an earlier one change. The result contains the data: redact it before you return it to a client.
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
	if err != nil {
		return zero, err
	}
	noun, name := k.table.Noun(), k.table.Name(old)
	isNew := !bytes.Equal(*k.parts(old).data, data)
	if isNew && k.parts(old).driver != nil {
		return zero, errkind.New(errkind.Refused, "cannot be rotated, because a secret driver provides its data").On(noun, name).
			WithHint("change the data where the driver reads it")
	}
	replaced := k.predecessors(tx, name)
	if isNew {
		replaced = append(replaced, id)
	}
	users, err := k.usersOf(tx, replaced, id, name)
	if err != nil {
		return zero, err
	}
	const most = store.MaxOperations - 2 // the old and the new object change, too
	if len(users) > most {
		e := errkind.New(errkind.Limit, "%d services use it, and one transaction can change at most %d", len(users), most)
		e.Max = fmt.Sprintf("%d services", most)
		return zero, e.On(noun, name).WithHint("create another %s, and change the services to use it in several steps", noun)
	}
	next := old
	if isNew {
		if next, err = k.succeed(tx, old, data); err != nil {
			return zero, err
		}
	}
	for _, u := range users {
		if err := k.repoint(tx, u, next.GetID(), name); err != nil {
			return zero, err
		}
	}
	return next, nil
}

// predecessors returns the IDs of the objects that have had a name before. A rollback can leave a service with any of them.
func (k dataKind[T]) predecessors(tx *store.Tx, name string) (ids []string) {
	// Such an object has a spare name, which begins with as much of the name as there is room for.
	found, _ := k.table.Find(tx, store.ByNamePrefix(name[:min(len(name), validate.DataName().Max-spareSuffix)])) // every table finds names
	hadTheName := func(former string) bool { return strings.EqualFold(former, name) }
	for o := range found {
		if !hadTheName(k.table.Name(o)) && slices.ContainsFunc(FormerNames(k.parts(o).annotations), hadTheName) {
			ids = append(ids, o.GetID())
		}
	}
	return ids
}

// dataUser is a service with the IDs of the objects that a rotation replaces in its spec.
type dataUser struct {
	service *api.Service
	ids     []string
}

// usersOf returns the services whose present specs use some objects. Except for the current object, a service must refer to it by the given
// name: who refers to a spare name wants exactly that data.
func (k dataKind[T]) usersOf(tx *store.Tx, ids []string, current, name string) (users []*dataUser, _ error) {
	byService := map[string]*dataUser{}
	for _, id := range ids {
		services, err := store.Services.Find(tx, k.users(id))
		if err != nil {
			return nil, err
		}
		for s := range services {
			if servicelabel.IsOneOff(&s.Spec) { // another spec would run a failed command again
				continue
			}

			usedAs, uses := nameOfReference(s.Spec.Task.GetContainer(), id)
			if !uses || id != current && !strings.EqualFold(usedAs, name) {
				continue
			}
			if byService[s.ID] == nil {
				byService[s.ID] = &dataUser{service: s}
				users = append(users, byService[s.ID])
			}
			byService[s.ID].ids = append(byService[s.ID].ids, id)
		}
	}
	return users, nil
}

// nameOfReference returns the name by which a container refers to a secret or config.
func nameOfReference(c *api.ContainerSpec, id string) (name string, found bool) {
	for _, r := range c.GetSecrets() {
		if r.SecretID == id {
			return r.SecretName, true
		}
	}
	for _, r := range c.GetConfigs() {
		if r.ConfigID == id {
			return r.ConfigName, true
		}
	}
	return "", false
}

// succeed gives an object a spare name, and creates another one with its name and the given data.
func (k dataKind[T]) succeed(tx *store.Tx, old T, data []byte) (T, error) {
	if _, err := k.rename(tx, old.GetID(), SpareName(tx, k.table, k.table.Name(old), old.GetID())); err != nil {
		var zero T
		return zero, err
	}
	next := old.Copy()
	next.SetID("")
	a := k.parts(next).annotations
	a.Indices = slices.DeleteFunc(a.Indices, func(x *api.IndexEntry) bool { return x.GetKey() == formerName })
	*k.parts(next).data = data
	return k.create(tx, next)
}

// repoint makes a service use the object with the given ID and name.
func (k dataKind[T]) repoint(tx *store.Tx, u *dataUser, to, name string) error {
	old, spec := u.service, u.service.Spec.Copy()
	for _, from := range u.ids {
		k.point(spec.Task.GetContainer(), from, to, name)
	}
	// If the service awaits no promotion, the rotation itself may become its canary, and an abort then takes it back.
	outlastsAbort := !store.Verbatim(tx) && versionrecord.AwaitsPromotion(tx, old)
	s, err := rotated.UpdateService(tx, old.ID, &old.Meta.Version, spec)
	if err != nil || !outlastsAbort {
		return err
	}
	s = s.Copy()
	for _, from := range u.ids {
		if i := slices.IndexFunc(s.Rotations, func(r *api.DataRotation) bool { return r.ToID == from }); i >= 0 {
			s.Rotations[i].ToID = to
		} else {
			s.Rotations = append(s.Rotations, &api.DataRotation{FromID: from, ToID: to})
		}
	}
	// A later deployment may have replaced what was rotated. This also bounds the list.
	s.Rotations = slices.DeleteFunc(s.Rotations, func(r *api.DataRotation) bool { return !kinds.UsesData(&spec.Task, r.ToID) })
	_, err = store.Services.Update(tx, s)
	return err
}

// KeepRotations returns an earlier spec of a service, with the secrets and configs that were rotated while the service waited for a
// promotion. Who aborts canaries does not want an old password back.
func KeepRotations(s *api.Service, earlier api.ServiceSpec) api.ServiceSpec {
	isAbort := progress.IsUnfinished(s.UpdateStatus) && !s.UpdateStatus.Canary.GetPromoted() || s.UpdateStatus == nil
	if len(s.Rotations) == 0 || !isAbort || earlier.Task.GetContainer() == nil {
		return earlier
	}
	spec := earlier.Copy()
	for _, r := range s.Rotations {
		if name, inUse := nameOfReference(s.Spec.Task.GetContainer(), r.ToID); inUse {
			from := cmp.Or(counterpart(s.Spec.Task.GetContainer(), spec.Task.GetContainer(), r.ToID), r.FromID)
			secrets().point(spec.Task.GetContainer(), from, r.ToID, name)
			configs().point(spec.Task.GetContainer(), from, r.ToID, name)
		}
	}
	return *spec
}

// counterpart returns the ID of what an earlier container has under the name of a secret or config of the present one, or "". That can be
// older than what a rotation has replaced, if the canaries began with another rotation.
func counterpart(now, earlier *api.ContainerSpec, id string) string {
	for _, references := range []func(*api.ContainerSpec) []dataReference{secretReferences, configReferences} {
		for _, present := range references(now) {
			for _, r := range references(earlier) {
				if present.id == id && r.name == present.name {
					return r.id
				}
			}
		}
	}
	return ""
}
