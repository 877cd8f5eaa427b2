package schemaversion_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"holdfast/api"
	"holdfast/internal/model/schemaversion"
)

func versioned(version string) *api.Schema {
	return &api.Schema{JSON: `{"x-holdfast-version": ` + version + `}`}
}

func TestOf(t *testing.T) {
	for text, want := range map[string]uint64{
		``: 0, `true`: 0, `{}`: 0, `{"x-holdfast-version" : 12 }`: 12, `{"X-Holdfast-Version": 2}`: 0,
		`{"x-holdfast-version": "2"}`: 0, `{"not": {"x-holdfast-version": 2}}`: 0, `{"x-holdfast-version": 99999999999}`: 0,
	} {
		if got := schemaversion.Of(&api.Schema{JSON: text}); got != want {
			t.Errorf("%s: got %d, want %d", text, got, want)
		}
	}
}

func TestCheckChange(t *testing.T) {
	const lower, malformed = "but the stored schema has version 2", "must be a whole number"
	two := versioned("2")
	for name, c := range map[string]struct {
		stored, next *api.Schema
		want         string
	}{
		"the first schema":           {nil, two, "<nil>"},
		"a removal":                  {two, nil, "<nil>"},
		"no versions":                {&api.Schema{JSON: "true"}, &api.Schema{JSON: "false"}, "<nil>"},
		"a higher version":           {two, versioned("10"), "<nil>"},
		"another spelling":           {two, versioned(" 2 "), "<nil>"},
		"a lower version":            {two, versioned("1"), lower},
		"a missing version":          {two, &api.Schema{JSON: "true"}, lower},
		"other content":              {two, versioned(`2, "type": "object"`), "both have version 2"},
		"a forced lower version":     {two, &api.Schema{JSON: "true", Forced: true}, "<nil>"},
		"a forced stored schema":     {&api.Schema{JSON: two.JSON, Forced: true}, versioned("1"), lower},
		"a malformed stored version": {versioned(`"9"`), versioned("1"), "<nil>"},
		"a version in quotes":        {two, versioned(`"3"`), malformed},
		"a negative version":         {nil, versioned("-1"), malformed},
		"a fraction":                 {nil, versioned("1.5"), malformed},
		"text that is not JSON":      {two, &api.Schema{JSON: "{"}, "<nil>"},
	} {
		err := schemaversion.CheckChange(c.stored, c.next)
		if !strings.Contains(fmt.Sprint(err), c.want) || errors.Is(err, schemaversion.ErrOlder) != (c.want == lower) {
			t.Errorf("%s: got %v, want %s", name, err, c.want)
		}
	}
}
