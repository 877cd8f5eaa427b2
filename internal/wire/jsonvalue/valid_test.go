package jsonvalue_test

import (
	"encoding/json"
	"testing"
	"unicode/utf8"

	"holdfast/errkind"
	"holdfast/internal/wire/jsonvalue"
)

// Clients read values with encoding/json, so the managers must accept exactly what that does.
func FuzzCheckAgreesWithEncodingJSON(f *testing.F) {
	for _, seed := range []string{
		``, ` `, `1 2`, `{"a":1,"a":2}`, `"\ud800"`, `"\udc00\ud800x"`, `"\u12"`, "\"\x01\"", "\"\xff\"", "\ufeff1", `-`, `01`, `1e999`,
		`[1,]`, ` [ {"a" : null} ] `, `tru`, `{1:2}`,
	} {
		f.Add([]byte(seed))
	}

	f.Fuzz(func(t *testing.T, data []byte) {
		err := jsonvalue.Check("value", data)
		if isValid := json.Valid(data) && utf8.Valid(data); (err == nil) != isValid && !errkind.Is(err, errkind.Limit) {
			t.Errorf("%q: got %v, but encoding/json says %v", data, err, isValid)
		}
	})
}
