package objectapi_test

import (
	"slices"
	"testing"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/ca"
	"holdfast/internal/manager/server/call"
)

// The lines of a config are compared with those of the config that had its name, even after a compaction. Viewers do not see them.
func TestDiffOfReplacedConfig(t *testing.T) {
	const kind = holdfast.Kind_KIND_CONFIG
	f, s := newLog(t)
	id := f.txn(create(&api.Config{Spec: api.ConfigSpec{Annotations: annotations("site"), Data: []byte("a\n")}})).Objects[0].GetConfig().ID
	f.txn(&holdfast.Operation{Op: &holdfast.Operation_Rotate{Rotate: &holdfast.Rotate{Kind: kind, ID: id, Data: []byte("b\n")}}})
	f.txn(create(network("later")))
	for _, isCompacted := range []bool{false, true} {
		if isCompacted {
			compact(t, s, 0)
		}
		for role, want := range map[ca.Role][]string{ca.Admin: {"@@ -1 +1 @@", "-a", "+b"}, ca.Viewer: nil} {
			ctx := call.WithCaller(t.Context(), call.Caller{Identity: ca.Identity{Role: role}})
			diff, err := f.Diff(ctx, &holdfast.DiffRequest{Kind: kind, Name: "site"})
			if err != nil {
				t.Fatal(err)
			}
			timeline, err := f.History(ctx, &holdfast.HistoryRequest{
				Kind: kind, ID: diff.Objects[0].ID, Fields: true,
				Timeline: &holdfast.Timeline{},
			})
			if err != nil {
				t.Fatal(err)
			}
			for _, fields := range [][]holdfast.FieldDiff{diff.Objects[0].Fields, timeline.Versions[0].Fields} {
				if len(fields) != min(1, len(want)) || len(fields) > 0 && !slices.Equal(fields[0].Lines, want) {
					t.Errorf("compacted: %v; a caller with the role %v gets %v", isCompacted, role, fields)
				}
			}
		}
	}
}
