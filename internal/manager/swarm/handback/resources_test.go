package handback

import (
	"slices"
	"testing"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

func TestTreesThatAreBeingDeletedAreLeftOut(t *testing.T) {
	s := storetest.New(t)
	_, err := s.Update(t.Context(), func(tx *store.Tx) error {
		for name, r := range map[string]*api.Resource{
			"going": {Kind: "tenant", DeletedAt: types.TimestampNow(), Finalizers: []string{"children"}},
			"db":    {Kind: "database", Owner: "Tenant/going"},
			"copy":  {Kind: "database", Owner: "database/db"},
			"stays": {Kind: "tenant"},
			"kept":  {Kind: "database", Owner: "tenant/stays", Finalizers: []string{"cloud"}},
		} {
			r.Annotations.Name = name
			if _, err := store.Resources.Create(tx, r); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}

	var names []string
	for _, r := range export(s.Root()).Resources {
		names = append(names, r.Annotations.Name)
		if r.Owner != "" || len(r.Finalizers) > 0 {
			t.Errorf("SwarmKit gets fields that it does not know: %v", r)
		}
	}
	slices.Sort(names)
	if want := []string{"kept", "stays"}; !slices.Equal(names, want) {
		t.Errorf("the exported resources are %q, want %q", names, want)
	}

	got := resourceWarnings(s.Root())
	slices.Sort(got)
	want := []string{
		"resources of the kind database lose their owners and finalizers",
		"resources of the kind database that are being deleted are left out, and their cleanups do not run: 2",
		"resources of the kind tenant that are being deleted are left out, and their cleanups do not run: 1",
	}
	if !slices.Equal(got, want) {
		t.Errorf("the warnings are %q, want %q", got, want)
	}
}
