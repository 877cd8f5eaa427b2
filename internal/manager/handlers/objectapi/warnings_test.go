package objectapi_test

import (
	"strings"
	"testing"

	"github.com/gogo/protobuf/types"

	"holdfast/api/holdfast"
	"holdfast/internal/wire/jsonvalue"
)

func TestJSONWithoutTypeURLGetsAWarning(t *testing.T) {
	for _, c := range []struct {
		name            string
		payload, status *types.Any
		warnsOf         string
	}{
		{"payload", &types.Any{Value: []byte(`{"a":1}`)}, nil, "payload"},
		{"status", nil, &types.Any{Value: []byte(`[1]`)}, "status"},
		{"marked", jsonvalue.Wrap([]byte(`{"a":1}`)), nil, ""},
		{"other-type", &types.Any{TypeUrl: "mine", Value: []byte(`{"a":1}`)}, nil, ""},
		{"opaque", &types.Any{Value: []byte(`{"a"`)}, &types.Any{}, ""},
	} {
		f, r := withKinds(t, "widget"), resource("widget", c.name, "")
		r.Payload, r.Status = c.payload, c.status
		created := f.txn(create(r))
		if stored := created.Objects[0].GetResource(); !stored.Payload.Equal(c.payload) {
			t.Errorf("%s: the stored payload is %v", c.name, stored.Payload)
		}
		updated := f.txn(&holdfast.Operation{Op: &holdfast.Operation_Update{Update: &holdfast.Update{Object: created.Objects[0]}}})
		for _, got := range [][]string{created.Warnings, updated.Warnings} {
			isWanted := len(got) == 0
			if c.warnsOf != "" {
				isWanted = len(got) == 1 && strings.HasPrefix(got[0], "resource widget/"+c.name+": "+c.warnsOf) &&
					strings.Contains(got[0], jsonvalue.TypeURL)
			}
			if !isWanted {
				t.Errorf("%s: the warnings are %q", c.name, got)
			}
		}
	}
}
