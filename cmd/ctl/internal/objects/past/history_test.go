package past

import (
	"io"
	"testing"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/cli"
	"holdfast/internal/model/kinds"
)

// The first object that is encoded loads the descriptors of the whole API, which takes as long as the rest of a command.
func TestHistoryEncodesObjectsOnlyForJSON(t *testing.T) {
	o := &holdfast.Object{}
	o.SetValue(&api.Service{ID: "web"})

	for format, want := range map[cli.Format]bool{"": false, cli.Table: false, cli.Name: false, cli.ID: false, cli.JSON: true} {
		isEncoded := false
		p := cli.Printer{Out: io.Discard, Format: format, Encode: func(v any) ([]byte, error) {
			_, isService := v.(*api.Service)
			isEncoded = isEncoded || isService
			return []byte("{}"), nil
		}}

		if err := printHistory(p, kinds.Service(), []*holdfast.Version{{Object: o}}); err != nil || isEncoded != want {
			t.Errorf("format %q: encoded is %v, want %v; error: %v", format, isEncoded, want, err)
		}
	}
}
