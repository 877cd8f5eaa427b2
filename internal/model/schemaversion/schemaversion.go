// Package schemaversion reads the version of a JSON Schema, and decides whether one schema may replace another.
//
//	schemaversion.Of(&api.Schema{JSON: `{"x-holdfast-version": 2}`}) // 2
//
// Programs set their schemas when they start. Without versions, the restart of an older program would take a newer schema back. Clients
// need these rules too, so this package does not import the validator.
package schemaversion

import (
	"encoding/json"
	"errors"
	"fmt"
	"strconv"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/wire/jsonvalue"
)

// Keyword is the keyword that holds the version, at the top level of a schema.
const Keyword = "x-holdfast-version"

// ErrOlder is the cause of the refusal of a schema whose version is lower than the stored one. It does not cross the wire.
var ErrOlder = errors.New("the stored schema is newer")

// Of returns the version of a schema, which may be nil. It returns 0 if the keyword is missing or malformed, since a migrated schema
// may have any value there.
func Of(s *api.Schema) uint64 {
	version, _ := parse(s.GetJSON())
	return version
}

// parse returns the version in the text of a schema. isValid is false if the keyword has anything but a version.
func parse(text string) (version uint64, isValid bool) {
	var keywords map[string]json.RawMessage // a struct would ignore the case of the keyword
	if json.Unmarshal([]byte(text), &keywords) != nil || keywords[Keyword] == nil {
		return 0, true
	}

	version, err := strconv.ParseUint(string(keywords[Keyword]), 10, 32)
	if err != nil {
		return 0, false
	}
	return version, true
}

// CheckChange fails with errkind.Refused if next has a lower version than stored, or other content under the same positive version. It
// fails with errkind.Invalid if the version of next is malformed. A forced schema may have any version, and either schema may be nil.
func CheckChange(stored, next *api.Schema) error {
	// The validator has the better message for a text that is not JSON.
	if next == nil || !json.Valid([]byte(next.JSON)) {
		return nil
	}

	version, isValid := parse(next.JSON)
	if !isValid {
		return errkind.Field("schema.json", "%s must be a whole number from 0 to 4294967295, without quotes", Keyword)
	}

	storedVersion := Of(stored)
	if next.Forced || storedVersion == 0 || version > storedVersion {
		return nil
	}

	refusal := &errkind.Error{
		Kind: errkind.Refused, Field: "schema", Hint: fmt.Sprintf("raise %s to %d, or force the schema", Keyword, storedVersion+1),
	}
	switch {
	case version < storedVersion:
		refusal.Msg = fmt.Sprintf("the new schema has version %d, but the stored schema has version %d", version, storedVersion)
		refusal.Err = ErrOlder
	case jsonvalue.Same(jsonvalue.Wrap([]byte(stored.JSON)), jsonvalue.Wrap([]byte(next.JSON))):
		return nil
	default:
		refusal.Msg = fmt.Sprintf("the new schema differs from the stored schema, but both have version %d", version)
	}
	return refusal
}
