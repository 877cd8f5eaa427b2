package expiry

import (
	"fmt"
	"slices"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/auth/rights"
	"holdfast/internal/manager/server/query"
	"holdfast/manager/state/store"
)

// checkFences checks what does not depend on the state. A renewal takes only preconditions that cost one lookup, since it is frequent.
func checkFences(who *rights.Rights, fences []*holdfast.Precondition) error {
	if len(fences) > store.MaxOperations {
		return &errkind.Error{
			Kind: errkind.Limit, Field: "preconditions", Max: fmt.Sprint(store.MaxOperations),
			Msg: fmt.Sprintf("has %d entries, at most %d are allowed", len(fences), store.MaxOperations),
		}
	}
	for i, p := range fences {
		path := fmt.Sprintf("preconditions[%d]", i)
		table, err := query.Table(path+".kind", p.GetKind())
		if err != nil {
			return err
		}
		if err := who.CheckRead(table); err != nil {
			return err
		}
		isByID, isSupported := p.ID != "" && p.Name == "", p.GetVersion() != 0 || p.GetExists()
		if !isByID || !isSupported {
			return errkind.Field(path, "cannot be used in a renewal").WithHint("name an object by its ID, and set version or exists: true")
		}
	}
	return nil
}

// testFences fails with errkind.OutOfSequence if a precondition does not hold.
func testFences(tx *store.Tx, who *rights.Rights, request *holdfast.RenewRequest) error {
	for i, p := range request.Preconditions {
		table := store.TableOf(p.Kind)
		now := who.Version(tx, table, p.ID)
		holds := now != 0 && (p.GetExists() || now == p.GetVersion())
		hasEnded := p.GetExists() && p.ID != request.ID && table.HasEnded(tx, p.ID) // the renewed item itself gets a clearer error
		if !holds || hasEnded || (p.SameIncarnation && table.IsInherited(tx, p.ID)) {
			return &errkind.Error{
				Kind: errkind.OutOfSequence, Object: table.Noun(), ID: p.ID, Field: fmt.Sprintf("preconditions[%d]", i),
				Seen: p.GetVersion(), Now: now, Msg: "was changed or removed, so nothing was renewed",
			}
		}
	}
	return nil
}

// namesVersion reports whether a renewal requires a version of its own item. A restore has changed that of an ended session, so only a
// caller that has read the item since then can know it.
func namesVersion(request *holdfast.RenewRequest) bool {
	return slices.ContainsFunc(request.Preconditions, func(p *holdfast.Precondition) bool { return p.ID == request.ID && p.GetVersion() != 0 })
}
