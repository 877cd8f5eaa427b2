package schemaversion_test

import (
	"testing"

	"holdfast/api"
	"holdfast/internal/model/schemaversion"
)

func TestMissingIn(t *testing.T) {
	const size = `{"required": ["size"]}`
	for _, c := range []struct{ schema, value, want string }{
		{size, `{"size": null}`, ""},
		{size, `{"Size": 1}`, "size"},
		{size, `"text"`, ""},
		{`{"properties": {"disk": ` + size + `}}`, `{}`, ""},
		{`{"properties": {"disk": ` + size + `}}`, `{"disk": {}}`, "disk.size"},
		{`{"properties": {"disks": {"items": ` + size + `}}}`, `{"disks": [{"size": 1}, {}]}`, "disks[1].size"},
		{`{"properties": {"a": true}, "additionalProperties": ` + size + `}`, `{"a": {}, "b": {}}`, "b.size"},
		{`{"allOf": [{"$ref": "#/$defs/a~1b"}], "$defs": {"a/b": ` + size + `}}`, `{}`, "size"},
		{`{"required": ["size"], "properties": {"next": {"$ref": "#"}}}`, `{"size": 1, "next": {"size": 1, "next": {}}}`, "next.next.size"},
		{`{"$ref": "#", "required": ["size"]}`, `{"size": 1}`, ""},
		{`{"anyOf": [` + size + `, {"required": ["gigabytes"]}]}`, `{"gigabytes": 1}`, ""},
	} {
		if got := schemaversion.RequiredBy(&api.Schema{JSON: c.schema}).MissingIn([]byte(c.value)); got != c.want {
			t.Errorf("under %s, %s lacks %q, want %q", c.schema, c.value, got, c.want)
		}
	}
}
