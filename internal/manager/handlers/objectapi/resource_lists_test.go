package objectapi_test

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/manager/handlers/objectapi"
	"holdfast/manager/state/store"
)

// requirement is a part of a selector, with its meaning. It shares no code with the server.
type requirement struct {
	text  string
	holds func(r *api.Resource) bool
}

func requirements() []requirement {
	has := func(r *api.Resource, key string, values ...string) bool {
		value, ok := r.Annotations.Labels[key]
		return ok && (len(values) == 0 || slices.Contains(values, value))
	}
	return []requirement{
		{"tier=a", func(r *api.Resource) bool { return has(r, "tier", "a") }},
		{"tier!=a", func(r *api.Resource) bool { return !has(r, "tier", "a") }},
		{`tier=""`, func(r *api.Resource) bool { return has(r, "tier", "") }},
		{"tier in (a,ab)", func(r *api.Resource) bool { return has(r, "tier", "a", "ab") }},
		{"tie notin (b,ab)", func(r *api.Resource) bool { return !has(r, "tie", "b", "ab") }},
		{"tie", func(r *api.Resource) bool { return has(r, "tie") }},
		{"!tier", func(r *api.Resource) bool { return !has(r, "tier") }},
		{".name!=ab", func(r *api.Resource) bool { return !strings.EqualFold(r.Annotations.Name, "ab") }},
	}
}

// changeResources makes a few random changes. Without the rules, names can repeat, as in the stores of early releases.
func (f *fixture) changeResources(t *rapid.T, most int) {
	stored := f.allResources()
	f.write(func(tx *store.Tx) (err error) {
		for range rapid.IntRange(0, most).Draw(t, "changes") {
			r := resource(rapid.SampledFrom([]string{"widget", "Widget", "widgets", "w"}).Draw(t, "kind"), drawName(t, 1), `{"tier":"a"}`)
			if len(stored) > 0 && rapid.Bool().Draw(t, "exists") {
				r, stored = stored[0].Copy(), stored[min(len(stored), rapid.IntRange(1, 5).Draw(t, "step")):]
			}
			keys, values := rapid.SampledFrom([]string{"tier", "tie"}), rapid.SampledFrom([]string{"", "a", "b", "ab"})
			r.Annotations.Labels = rapid.MapOfN(keys, values, 0, 2).Draw(t, "labels")

			switch {
			case r.ID == "":
				_, err = store.Resources.Create(tx, r)
			case rapid.Bool().Draw(t, "removes"):
				_, err = store.Resources.Delete(tx, r.ID)
			default:
				_, err = store.Resources.Update(tx, r)
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
}

func drawName(t *rapid.T, least int) string {
	return rapid.StringOfN(rapid.SampledFrom([]rune("abAc")), least, 3, -1).Draw(t, "name")
}

func (f *fixture) allResources() []*api.Resource {
	all, err := store.Resources.FindAll(f.store.Root(), store.All())
	if err != nil {
		f.t.Fatal(err)
	}
	return all
}

// drawList returns a list of widgets, and the IDs that it must find among some resources.
func drawList(t *rapid.T, all []*api.Resource) (r *holdfast.ListRequest, ids []string) {
	sorts := []holdfast.Sort{holdfast.Sort_SORT_NAME, holdfast.Sort_SORT_ID, holdfast.Sort_SORT_CHANGED}
	r = &holdfast.ListRequest{
		Kind: resources, Selector: holdfast.Selector{Where: ".kind=widget"}, Limit: rapid.Uint32Range(0, 6).Draw(t, "limit"),
		Sort:       rapid.SampledFrom(sorts).Draw(t, "sort"),
		Descending: rapid.Bool().Draw(t, "descending"), SkipCount: rapid.Bool().Draw(t, "skips"), KeysOnly: rapid.Bool().Draw(t, "keys"),
	}
	keep := func(holds func(*api.Resource) bool) {
		all = slices.DeleteFunc(slices.Clone(all), func(r *api.Resource) bool { return !holds(r) })
	}
	name := func(r *api.Resource) string { return strings.ToLower(r.Annotations.Name) }
	keep(func(r *api.Resource) bool { return strings.EqualFold(r.Kind, "widget") })

	for _, one := range rapid.SliceOfN(rapid.SampledFrom(requirements()), 0, 2).Draw(t, "requirements") {
		r.Selector.Where += "," + one.text
		keep(one.holds)
	}
	if rapid.IntRange(0, 4).Draw(t, "map") == 4 {
		value := rapid.SampledFrom([]string{"", "a"}).Draw(t, "value")
		r.Selector.Labels = map[string]string{"tie": value}
		keep(func(r *api.Resource) bool {
			got, ok := r.Annotations.Labels["tie"]
			return ok && (value == "" || got == value)
		})
	}
	if rapid.IntRange(0, 3).Draw(t, "prefixed") == 3 {
		prefix := drawName(t, 0)
		r.Selector.NamePrefixes = []string{prefix}
		keep(func(r *api.Resource) bool { return strings.HasPrefix(name(r), strings.ToLower(prefix)) })
	}

	sign := map[bool]int{false: 1, true: -1}[r.Descending]
	if r.Sort == holdfast.Sort_SORT_NAME && rapid.Bool().Draw(t, "bounded") {
		r.StartName, r.EndName = drawName(t, 0), drawName(t, 0)
		keep(func(o *api.Resource) bool {
			return r.StartName == "" || sign*cmp.Compare(name(o), strings.ToLower(r.StartName)) >= 0
		})
		keep(func(o *api.Resource) bool {
			return r.EndName == "" || sign*cmp.Compare(name(o), strings.ToLower(r.EndName)) < 0
		})
	}

	slices.SortFunc(all, func(a, b *api.Resource) int {
		order := map[holdfast.Sort]int{
			holdfast.Sort_SORT_NAME: cmp.Compare(name(a), name(b)), holdfast.Sort_SORT_ID: cmp.Compare(a.ID, b.ID),
			holdfast.Sort_SORT_CHANGED: cmp.Compare(a.Meta.Version.Index, b.Meta.Version.Index),
		}[r.Sort]
		return cmp.Or(sign*order, cmp.Compare(a.ID, b.ID))
	})
	for _, o := range all {
		ids = append(ids, o.ID)
	}
	return r, ids
}

// Lists of one kind find what a scan of the decoded resources finds, although resources change between the pages.
func TestListsOfOneKindMatchAScan(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		f := withKinds(t)
		for range 4 {
			f.changeResources(rt, 40)
		}
		for range 8 {
			revision := f.store.Root().Revision()
			r, want := drawList(rt, f.allResources())

			var got []string
			for more := true; more; more = r.Continue != "" {
				page, err := f.List(t.Context(), r)
				if err != nil {
					rt.Fatalf("%v: %v", r, err)
				}
				got = append(got, ids(page.Objects)...)
				left := uint64(max(len(want)-len(got), 0))
				isLowerBound := r.SkipCount && page.Remaining > 0 && page.Remaining <= left
				if page.Remaining != left && !isLowerBound {
					rt.Fatalf("%v: %d remain after %d of %d", r, page.Remaining, len(got), len(want))
				}
				r.Continue = page.Continue
				f.changeResources(rt, 4)
			}
			if !slices.Equal(got, want) {
				rt.Fatalf("%v finds\n%v, want\n%v", r, got, want)
			}

			r.CountOnly = true
			past := pinned{f.store, revision}
			counted, err := objectapi.New(f.store, past, nil).List(t.Context(), r)
			if err != nil || counted.Remaining != uint64(len(want)) {
				rt.Fatalf("%v counts %v, want %d: %v", r, counted, len(want), err)
			}
		}
	})
}

// A page that the first names do not fill is completed by a scan.
func TestListWithFewMatches(t *testing.T) {
	const n = 10 * store.MaxOperations
	f := withKinds(t)
	for from := 0; from < n; from += store.MaxOperations {
		f.write(func(tx *store.Tx) (err error) {
			for i := from; i < from+store.MaxOperations && err == nil; i++ {
				r := resource("widget", fmt.Sprintf("w%04d", i), "1")
				if i == 0 || i >= n-3 {
					r.Annotations.Labels = map[string]string{"rare": "yes"}
				}
				_, err = store.Resources.Create(tx, r)
			}
			return err
		})
	}

	r := &holdfast.ListRequest{
		Kind: resources, Selector: holdfast.Selector{Where: ".kind=widget,rare"}, Sort: holdfast.Sort_SORT_NAME, Limit: 1, SkipCount: true,
	}
	var names []string
	for more := true; more; more = r.Continue != "" {
		page, err := f.List(t.Context(), r)
		if err != nil || len(page.Objects) != 1 {
			t.Fatal(page, err)
		}
		names, r.Continue = append(names, page.Objects[0].GetResource().Annotations.Name), page.Continue
	}
	if got := strings.Join(names, " "); got != "w0000 w5117 w5118 w5119" {
		t.Errorf("got %s", got)
	}
}
