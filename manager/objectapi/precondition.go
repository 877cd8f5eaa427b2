package objectapi

import (
	"fmt"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/manager/query"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// checkPrecondition checks what does not depend on the state.
func checkPrecondition(path string, p *holdfast.Precondition) error {
	k, err := query.Table(path+".kind", p.GetKind())
	if err != nil {
		return err
	}
	if u := p.GetUnchanged(); u != nil {
		if subject(p) != "" {
			return errkind.Field(path, "names an object, but the condition unchanged applies to a list").
				WithHint("put the ID or the name into the condition's selector")
		}
		_, err := query.Select(k, path+".unchanged.selector", &u.Selector)
		return err
	}
	if _, err := named(p); err != nil {
		return errkind.Within(err, path)
	}
	switch t := p.Test.(type) {
	case *holdfast.Precondition_Exists:
	case *holdfast.Precondition_Version:
		if t.Version == 0 {
			return errkind.Field(path+".version", "is 0, but versions begin at 1").On(k.Noun(), subject(p)).
				WithHint("to require that the object does not exist, use exists: false")
		}
	default:
		return errkind.Field(path, "has no condition").On(k.Noun(), subject(p)).WithHint("set version, exists or unchanged")
	}
	return nil
}

// checkPreconditions fails with errkind.OutOfSequence if a precondition does not hold before the operations.
// It completes the check of the lists.
func checkPreconditions(tx *store.Tx, preconditions []*holdfast.Precondition, lists unchangedLists) error {
	changed := lists.checkAtHead(tx)
	for i, p := range preconditions {
		var err error
		switch {
		case changed != nil && changed.position == i:
			err = changed.err(tx.Revision())
		case p.GetUnchanged() == nil:
			err = testPrecondition(tx, p)
		}
		if err != nil {
			return errkind.Within(err, fmt.Sprintf("preconditions[%d]", i))
		}
	}
	return nil
}

// testPrecondition returns nil if a precondition on one object holds, or else the reason why it does not.
func testPrecondition(tx *store.Tx, p *holdfast.Precondition) error {
	k, err := query.Table("kind", p.Kind)
	if err != nil {
		return err
	}
	var o state.Object
	if p.ID != "" {
		o = k.Get(tx, p.ID)
	} else if o, err = nameIn(p).Get(tx, k); err != nil && !errkind.Is(err, errkind.NotFound) {
		return err
	}
	e := testObject(o, p)
	if e == nil {
		return nil
	}
	if e.Seen = p.GetVersion(); o != nil {
		e.Now = o.GetMeta().Version.Index
	}
	return e.On(k.Noun(), subject(p)).WithHint("read the object again and repeat the change")
}

// testObject tests the existence or the version of an object, which may be nil.
func testObject(o state.Object, p *holdfast.Precondition) *errkind.Error {
	switch version := p.GetVersion(); {
	case version != 0 && o == nil:
		return errkind.New(errkind.OutOfSequence, "does not exist, but the precondition requires version %d", version)
	case version != 0 && o.GetMeta().Version.Index != version:
		return errkind.New(errkind.OutOfSequence, "out of sequence: the object is at revision %d now, not %d", o.GetMeta().Version.Index, version)
	case version != 0:
		return nil
	case p.GetExists() && o == nil:
		return errkind.New(errkind.OutOfSequence, "does not exist, but the precondition requires it to")
	case !p.GetExists() && o != nil:
		return errkind.New(errkind.OutOfSequence, "exists, but the precondition requires that it does not")
	}
	return nil
}
