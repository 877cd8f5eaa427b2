package migrate

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/handlers/stackapi"
	"holdfast/internal/manager/upgrade/format1"
	"holdfast/internal/model/id"
	"holdfast/internal/wire/descriptors"
	"holdfast/manager/state/store"
)

// convertReleases replaces the secrets that stored releases with release objects.
func (c *conversion) convertReleases(exported []*format1.Release) error {
	stacks := map[string][]*format1.Release{}
	for _, r := range c.old.StoredReleases() {
		if r.Stack == "" || r.Number == 0 {
			c.notef("Secret %s describes a release without naming its stack and number. It stays a secret.", r.Parts[0])
			continue
		}
		stacks[r.Stack] = append(stacks[r.Stack], r)
	}
	if err := addExported(stacks, exported); err != nil {
		return err
	}
	files, err := descriptors.New()
	if err != nil {
		return err
	}
	for _, stack := range slices.Sorted(maps.Keys(stacks)) {
		all := stacks[stack]
		slices.SortFunc(all, func(a, b *format1.Release) int { return cmp.Compare(a.Number, b.Number) })
		if len(exported) == 0 && len(all) == 1 && all[0].Number > 1 {
			c.notef("The state directory contains only release %[2]d of stack %[1]s. If --release-driver stored the other releases, "+
				"migrate again with --releases.", stack, all[0].Number)
		}
		c.convertStack(all, descriptors.NewJSON(files))
	}
	return nil
}

// addExported adds the releases that the directory lacks. With every release driver, the directory has each deployed release.
func addExported(stacks map[string][]*format1.Release, exported []*format1.Release) error {
	for _, r := range exported {
		known := stacks[r.Stack]
		i := slices.IndexFunc(known, func(k *format1.Release) bool { return k.Number == r.Number })
		if i < 0 && r.Deployed() || i >= 0 && known[i].Digest != r.Digest {
			return errkind.Field("--releases", "release %d of stack %q does not match the state directory", r.Number, r.Stack).
				WithHint("export the releases of this cluster again, after its last deployment")
		}
		if i < 0 {
			stacks[r.Stack] = append(known, r)
		}
	}
	return nil
}

// convertStack converts the releases of one stack, oldest first. Format 1 stored which one was deployed. Now that is the one with the
// highest number, unless it is uninstalled.
func (c *conversion) convertStack(all []*format1.Release, converter descriptors.JSON) {
	deployed := slices.IndexFunc(all, (*format1.Release).Deployed)
	for i, old := range all {
		if deployed >= 0 && i > deployed {
			c.notef("Release %d of stack %s (%s) is left out: it would take the place of the deployed release %d.",
				old.Number, old.Stack, old.Status, all[deployed].Number)
			continue
		}
		r := old.Summary()
		r.ID = id.New()
		r.Annotations = api.Annotations{
			Name: fmt.Sprintf("%s.%d", old.Stack, old.Number), Labels: map[string]string{store.StackLabel: old.Stack},
		}
		if deployed < 0 && i == len(all)-1 {
			r.Uninstalled = true
		}
		if r.Meta.Version.Index == 0 { // it was never committed, and version 0 means that an object does not exist
			r.Meta.Version.Index = c.old.Revision
		}
		c.old.Objects[format1.Key{Kind: holdfast.Kind_KIND_RELEASE, ID: r.ID}] = r
		if err := c.convertRequest(r, old, converter); err != nil {
			// The release keeps its place in the history, and the secrets that stored it stay.
			r.Failure = fmt.Sprintf("its content could not be migrated: %v", err)
			c.notef("Release %d of stack %s is marked as failed, and cannot be deployed again: %v.", old.Number, old.Stack, err)
			continue
		}
		for _, part := range old.Parts {
			delete(c.old.Objects, format1.Key{Kind: holdfast.Kind_KIND_SECRET, ID: part})
		}
	}
}

func (c *conversion) convertRequest(r *api.Release, old *format1.Release, converter descriptors.JSON) error {
	request, err := old.Request(converter)
	if err != nil {
		return err
	}
	var secrets, configs []api.Release_Object
	for _, spec := range request.Secrets {
		secrets = append(secrets, api.Release_Object{Name: spec.Annotations.Name, ObjectName: request.StagedSecrets[spec.Annotations.Name]})
	}
	for _, spec := range request.Configs {
		configs = append(configs, api.Release_Object{Name: spec.Annotations.Name, ObjectName: request.StagedConfigs[spec.Annotations.Name]})
	}
	r.Secrets, r.Configs = c.identify(old, store.Secrets.AnyTable, secrets), c.identify(old, store.Configs.AnyTable, configs)
	return stackapi.SetRequest(r, request)
}

// identify adds the IDs to the secrets or configs of a release, which format 1 listed apart from their names.
func (c *conversion) identify(old *format1.Release, t *store.AnyTable, used []api.Release_Object) []api.Release_Object {
	for _, objectID := range old.Uses() {
		o := c.old.Objects[format1.Key{Kind: t.Kind(), ID: objectID}]
		if o == nil {
			continue // of the other kind, or removed
		}
		name := o.Annotated().Name
		if i := slices.IndexFunc(used, func(u api.Release_Object) bool { return strings.EqualFold(u.ObjectName, name) }); i >= 0 {
			used[i].ID = objectID
		} else { // the request declares it as external
			used = append(used, api.Release_Object{ID: objectID, ObjectName: name})
		}
	}
	for i, u := range used {
		if u.ID == "" {
			// With an ID that nothing has, a rollback is refused as it was before, instead of deploying empty data.
			used[i].ID = id.New()
			c.notef("Release %d of stack %s cannot be deployed again: its %s %s was removed.", old.Number, old.Stack, t.Noun(), u.ObjectName)
		}
	}
	return used
}
