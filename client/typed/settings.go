package typed

import (
	"context"
	"errors"
	"strings"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/model/kinds"
)

// IndexLabel lets the managers index the items by a label, for all programs. A selector that names values of that label then reads only the
// items that have them. It writes nothing if the index exists, and otherwise needs the same rights as a change of the schema.
func (t *Table[T]) IndexLabel(ctx context.Context, key string) error {
	_, err := t.c.AddIndex(latest(ctx), t.kind, api.IndexedLabel{Key: key})
	return err
}

// UniqueLabel is IndexLabel, and lets the managers refuse each transaction after which two items would have the same value: see TakenLabel.
// Values are case-sensitive, and items without the label are exempt. An item holds its value until it is gone, even while it is being
// deleted. UniqueLabel fails with errkind.Refused if two stored items have the same value.
func (t *Table[T]) UniqueLabel(ctx context.Context, key string) error {
	_, err := t.c.AddIndex(latest(ctx), t.kind, api.IndexedLabel{Key: key, Unique: true})
	return err
}

// TakenLabel returns the key of the unique label for whose value a write was refused, or "" for any other error. In a transaction, that
// error comes from Atomically.
func TakenLabel(err error) (key string) {
	e, ok := errors.AsType[*errkind.Error](err)
	if !ok || e.Kind != errkind.Refused || !strings.HasPrefix(e.Field, kinds.LabelField("")) {
		return ""
	}
	return strings.TrimPrefix(e.Field, kinds.LabelField(""))
}

// SetMaxVersions limits how many earlier versions each item of the table keeps, for all programs. Versions take most of the memory of items
// that change often. See client.Client.SetMaxVersions.
func (t *Table[T]) SetMaxVersions(ctx context.Context, versions uint64) error {
	_, err := t.c.SetMaxVersions(latest(ctx), t.kind, versions)
	return err
}
