package rules

import (
	"strings"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/encoding/jsonvalue"
	"holdfast/manager/state/store"
)

func createExtension(tx *store.Tx, e *api.Extension) (*api.Extension, error) {
	if err := checkExtension(tx, e, described{store.Extensions.AnyTable}.check(tx, nil, e)); err != nil {
		return nil, err
	}
	return store.Extensions.Create(tx, e)
}

func updateExtension(tx *store.Tx, e *api.Extension) (*api.Extension, error) {
	old, err := get(tx, store.Extensions, e.ID)
	if err != nil {
		return nil, err
	}
	if e.Schema == nil && !tx.CallerKnows(store.FormatSchemas) { // it has dropped the field without knowing
		kept := *e
		kept.Schema, e = old.Schema, &kept
	}
	updated, err := typed[*api.Extension](described{store.Extensions.AnyTable}.update(tx, e))
	return updated, checkExtension(tx, e, err)
}

// checkExtension checks the schema of an extension, unless there is an error already.
func checkExtension(tx *store.Tx, e *api.Extension, err error) error {
	if err != nil || e.Schema == nil {
		return err
	}
	if err = checkFormat(tx, e); err == nil {
		err = tx.CheckSchema(e)
	}
	return errkind.Naming(err, store.Extensions.Noun(), e.Annotations.Name)
}

// checkValue checks the value of a resource against the schema of its kind. A value that stays the same passes, so that a resource which a
// forced schema does not fit can still be relabeled. old is nil for a new resource.
func checkValue(tx *store.Tx, old, r *api.Resource) error {
	if old != nil && r.Payload.Equal(old.Payload) {
		return nil
	}
	extensions, err := store.Extensions.Find(tx, store.ByName(strings.ToLower(r.Kind)))
	if err != nil {
		return err
	}
	for e := range extensions {
		if e.Schema == nil {
			continue
		}
		err := tx.CheckValue(e.Schema.JSON, r.Payload)
		if err != nil && (old == nil || !jsonvalue.Same(old.Payload, r.Payload)) {
			return errkind.Within(err, "payload")
		}
	}
	return nil
}
