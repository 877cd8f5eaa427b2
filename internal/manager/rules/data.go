package rules

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/manager/rules/validate"
	"holdfast/internal/model/errcode"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/inuse"
	"holdfast/manager/state/store"
)

// dataKind describes secrets or configs: kinds of objects that hold named data. Only the labels of such an object can
// be changed.
type dataKind[T kinds.Typed[T]] struct {
	table *store.Table[T]
	limit int // the data must be smaller
	parts func(T) dataParts
	users func(id string) store.By // the services that use an object
	// point makes a container that uses one object use another one, which has the given name.
	point func(c *api.ContainerSpec, from, to, name string)
}

// dataParts are the common parts of the specs of secrets and configs. They point into the object.
type dataParts struct {
	annotations *api.Annotations
	data        *[]byte
	templating  *api.Driver
	driver      *api.Driver // for secrets: the driver that provides the data
}

func (k dataKind[T]) create(tx *store.Tx, o T) (T, error) {
	if err := k.check(tx, k.parts(o)); err != nil {
		var zero T
		return zero, errkind.Naming(err, k.table.Noun(), k.table.Name(o))
	}
	return k.table.Create(tx, o)
}

func (k dataKind[T]) check(tx *store.Tx, p dataParts) error {
	if err := validate.Annotations("spec.annotations", p.annotations, validate.DataName()); err != nil {
		return err
	}
	if err := checkDriver("spec.templating", p.templating); err != nil {
		return err
	}
	if p.driver != nil {
		if err := checkDriver("spec.driver", p.driver); err != nil || store.Verbatim(tx) { // a swarm's managers ask the driver for the data
			return err
		}
		if len(*p.data) > 0 {
			return errkind.Field("spec.data", "must be empty, because the driver provides the value")
		}
		return nil
	}
	switch n := len(*p.data); {
	case n == 0:
		return errcode.Empty.At("spec.data")
	case n >= k.limit:
		e := errcode.DataTooLarge.At("spec.data", n, k.limit)
		e.Max = fmt.Sprintf("%d bytes", k.limit-1)
		return e
	}
	return nil
}

// update sets an object's labels to those in spec. The other fields of spec must be unset or unchanged. They may be
// unset because a client does not know a secret's data.
func (k dataKind[T]) update(tx *store.Tx, id string, version *api.Version, spec dataParts) (T, error) {
	var zero T
	old, err := typed[T](forUpdate(tx, k.table.AnyTable, id, version))
	if err != nil {
		return zero, err
	}
	if err := k.checkSame(k.parts(old), spec); err != nil {
		return zero, errkind.Naming(err, k.table.Noun(), k.table.Name(old))
	}
	if err := validate.Labels("spec.annotations", spec.annotations); err != nil {
		return zero, errkind.Naming(err, k.table.Noun(), k.table.Name(old))
	}
	o := old.Copy()
	k.parts(o).annotations.Labels = spec.annotations.Labels
	return k.table.Update(tx, o)
}

func (k dataKind[T]) checkSame(old, spec dataParts) error {
	field := ""
	switch {
	case spec.annotations.Name != old.annotations.Name:
		field = "spec.annotations.name"
	case len(*spec.data) > 0 && !bytes.Equal(*spec.data, *old.data):
		field = "spec.data"
	case spec.templating != nil && !spec.templating.Equal(old.templating):
		field = "spec.templating"
	case spec.driver != nil && !spec.driver.Equal(old.driver):
		field = "spec.driver"
	default:
		return nil
	}
	return errcode.OnlyLabelsChange.At(field).
		WithHint("create another %s and change the services to use it", k.table.Noun())
}

func (k dataKind[T]) remove(tx *store.Tx, id string) (T, error) {
	o, err := get(tx, k.table, id)
	if err == nil {
		err = removeEndedOneOffs(tx, k.users(id))
	}
	if err != nil {
		return o, err
	}
	usesIt := func(s *api.Service) bool { return slices.Contains(inuse.Data(s), id) }
	if err := cmp.Or(notUsedByServices(tx, k.users(id), usesIt), notNeededByRollback(tx, id)); err != nil {
		var zero T
		return zero, errkind.Naming(err, k.table.Noun(), k.table.Name(o))
	}
	return k.table.Delete(tx, id)
}
