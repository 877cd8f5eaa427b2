package objectapi_test

import (
	"fmt"
	"slices"
	"testing"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/manager/state/store"
)

// Decoding allocates once or more for each label, so the number of allocations counts how often the object is decoded.
func TestRepetitionsInARequestDecodeNothingAgain(t *testing.T) {
	const labels, repetitions = 2000, 200
	f := withKinds(t, "item")
	large := resource("item", "large", "1")
	large.Annotations.Labels = map[string]string{}
	for i := range labels {
		large.Annotations.Labels[fmt.Sprint("label", i)] = "value"
	}
	f.write(func(tx *store.Tx) (err error) {
		large, err = store.Resources.Create(tx, large)
		return err
	})
	f.store.DropDecoded()
	requiring := func(p *holdfast.Precondition) func() {
		p.Kind, p.Test = resources, &holdfast.Precondition_Exists{Exists: true}
		r := &holdfast.TxnRequest{
			Preconditions: slices.Repeat([]*holdfast.Precondition{p}, repetitions), Operations: []*holdfast.Operation{remove(resources, "none")},
		}
		return func() {
			if _, err := f.Txn(t.Context(), r); !errkind.Is(err, errkind.NotFound) {
				t.Error(err)
			}
		}
	}
	listing := func(prefixes ...string) func() {
		return func() {
			if got := f.list(resources, holdfast.Selector{NamePrefixes: prefixes}); len(got.Objects) != 1 {
				t.Errorf("%d objects", len(got.Objects))
			}
		}
	}
	once := testing.AllocsPerRun(1, listing("l", "x"))
	for name, request := range map[string]func(){
		"preconditions by ID":   requiring(&holdfast.Precondition{ID: large.ID}),
		"preconditions by name": requiring(&holdfast.Precondition{ResourceKind: "item", Name: "large"}),
		"equal prefixes":        listing(slices.Repeat([]string{"l", "L"}, repetitions)...),
		"nested prefixes":       listing("large", "larg", "lar", "la", "l", ""),
	} {
		if got := testing.AllocsPerRun(1, request); got > 1.5*once {
			t.Errorf("%s: %v allocations, and a list of the object takes %v", name, got, once)
		}
	}
}
