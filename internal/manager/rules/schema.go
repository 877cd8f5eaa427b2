package rules

import (
	"errors"
	"strings"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/manager/rules/olderclient"
	"holdfast/internal/model/schema"
	"holdfast/internal/model/schemaversion"
	"holdfast/internal/wire/jsonvalue"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

func createExtension(tx *store.Tx, e *api.Extension) (*api.Extension, error) {
	if err := checkExtension(tx, nil, e, described{store.Extensions.AnyTable}.check(tx, nil, e)); err != nil {
		return nil, err
	}
	return store.Extensions.Create(tx, e)
}

func updateExtension(tx *store.Tx, e *api.Extension) (*api.Extension, error) {
	old, err := get(tx, store.Extensions, e.ID)
	if err != nil {
		return nil, err
	}
	if KeepsNewerSchema(tx, old, e) {
		return old, nil
	}
	e = olderclient.KeptExtensionFields(tx, old, e)
	updated, err := typed[*api.Extension](described{store.Extensions.AnyTable}.update(tx, e))
	return updated, checkExtension(tx, old.Schema, e, err)
}

// KeepsNewerSchema reports whether an update succeeds without changing anything, because a client that knows no versions of schemas sends
// an older schema. Such a program sets its schema whenever it starts, and could not start after a refusal. The objects may be nil, or of
// other kinds.
func KeepsNewerSchema(tx *store.Tx, stored, given state.Object) bool {
	old, _ := stored.(*api.Extension)
	e, _ := given.(*api.Extension)
	if old == nil || !tx.CallerIsUndeclared() || !hasVersionRules(e.GetSchema()) {
		return false
	}

	changesOnlySchema := e.Annotations.Equal(old.Annotations) && e.Description == old.Description
	return changesOnlySchema && errors.Is(schemaversion.CheckChange(old.Schema, e.Schema), schemaversion.ErrOlder)
}

// hasVersionRules reports whether the version of a new schema must be checked. A schema that is too large is refused anyway, and must not
// be parsed under the write lock.
func hasVersionRules(s *api.Schema) bool {
	return s != nil && len(s.JSON) <= schema.MaxBytes
}

// checkExtension checks the settings of an extension, unless there is an error already. stored is its earlier schema, or nil.
func checkExtension(tx *store.Tx, stored *api.Schema, e *api.Extension, err error) error {
	if err != nil {
		return err
	}

	err = checkFormat(tx, e)
	hasNewSchema := e.Schema != nil && !e.Schema.Equal(stored)
	if err == nil && hasNewSchema && hasVersionRules(e.Schema) {
		err = schemaversion.CheckChange(stored, e.Schema)
	}
	if err == nil && hasNewSchema {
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
