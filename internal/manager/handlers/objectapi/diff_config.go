package objectapi

import (
	"bytes"
	"context"
	"strconv"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/manager/server/call"
	"holdfast/internal/wire/fielddiff"
	"holdfast/manager/state/store"
)

// replacedData compares the data of a config with that of the last config that had its name by a revision. The data of a config never
// changes: new data comes in a new config, which takes over the name. Viewers may not see the data, so they get nothing.
func replacedData(ctx context.Context, log store.Log, c *api.Config, revision uint64) []holdfast.FieldDiff {
	if call.CallerFrom(ctx).IsViewer() {
		return nil
	}
	before := lastNamed(log, c.Spec.Annotations.Name, revision)
	if before == nil || bytes.Equal(before.Spec.Data, c.Spec.Data) {
		return nil
	}
	return []holdfast.FieldDiff{{
		Path: "spec.data", Old: strconv.Quote(fielddiff.Digest(before.Spec.Data)), New: strconv.Quote(fielddiff.Digest(c.Spec.Data)),
		Lines: fielddiff.Lines(before.Spec.Data, c.Spec.Data),
	}}
}

// lastNamed returns the last config that had a name by a revision and has lost it since, or nil.
func lastNamed(log store.Log, name string, revision uint64) (last *api.Config) {
	for id := range log.OnceNamed(store.Configs.AnyTable, name) {
		for v := range log.Versions(store.Configs.AnyTable, id) {
			c, _ := v.Object.(*api.Config)
			if v.Since() <= revision && v.Since() > last.GetMeta().SpecVersion.Index && strings.EqualFold(c.Spec.Annotations.Name, name) {
				last = c
			}
		}
	}
	return last
}
