package past

import (
	"holdfast/api/holdfast"
	"holdfast/internal/wire/descriptors"
	"holdfast/internal/wire/fielddiff"
)

// Differ compares objects as the managers do. The zero value is ready to use, and loads the descriptors when it first needs them.
type Differ struct{ differ *fielddiff.Differ }

// Fields returns the fields in which two objects of one kind differ.
func (d *Differ) Fields(before, after fielddiff.Message) ([]holdfast.FieldDiff, error) {
	if d.differ == nil {
		files, err := descriptors.New()
		if err != nil {
			return nil, err
		}
		d.differ = new(fielddiff.New(files))
	}
	found, err := d.differ.Diff(before, after, before, after)
	fields := make([]holdfast.FieldDiff, len(found))
	for i, f := range found {
		fields[i] = holdfast.FieldDiff{Path: f.Path, Old: f.Old, New: f.New}
	}
	return fields, err
}
