package objectapi

import (
	"fmt"
	"strings"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/auth/rights"
	"holdfast/internal/manager/server/query"
	"holdfast/manager/state/store"
)

// checkPrecondition checks what does not depend on the state.
func checkPrecondition(who *rights.Rights, path string, p *holdfast.Precondition) error {
	k, err := query.Table(path+".kind", p.GetKind())
	if err != nil {
		return err
	}
	if u := p.GetUnchanged(); u != nil {
		if subject(p) != "" {
			return errkind.Field(path, "names an object, but the condition unchanged applies to a list").
				WithHint("put the ID or the name into the condition's selector")
		}
		_, err := who.Select(k, path+".unchanged.selector", &u.Selector)
		return err
	}
	if _, err := named(who, p); err != nil {
		return errkind.Within(err, path)
	}
	if p.SameIncarnation && p.ID == "" {
		return errkind.Field(path+".same_incarnation", "needs the ID of the object").On(k.Noun(), subject(p))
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
func checkPreconditions(tx *store.Tx, who *rights.Rights, r *holdfast.TxnRequest, lists unchangedLists) error {
	changed, known := lists.checkAtHead(tx), versionsByName{}
	for i, p := range r.Preconditions {
		var err error
		switch {
		case changed != nil && changed.position == i:
			err = changed.err(tx.Revision())
		case p.GetUnchanged() == nil:
			err = testPrecondition(tx, who, p, known)
		}
		if err != nil {
			return errkind.Within(err, fmt.Sprintf("preconditions[%d]", i))
		}
	}
	return nil
}

// testPrecondition returns nil if a precondition on one object holds, or else the reason why it does not.
func testPrecondition(tx *store.Tx, who *rights.Rights, p *holdfast.Precondition, known versionsByName) error {
	k, err := query.Table("kind", p.Kind)
	if err != nil {
		return err
	}
	now, err := lookUpSubject(tx, who, k, p, known)
	if err != nil {
		return err
	}
	e := testVersion(now, p)
	hasEnded := (p.GetExists() && k.HasEnded(tx, p.ID)) || (p.SameIncarnation && k.IsInherited(tx, p.ID))
	if e == nil && now != 0 && hasEnded {
		e = errkind.New(errkind.OutOfSequence, "is from before the cluster was restored")
	}
	if e == nil {
		return nil
	}
	e.Seen, e.Now = p.GetVersion(), now
	return e.On(k.Noun(), subject(p)).WithHint("read the object again and repeat the change")
}

// versionsByName remembers what names refer to, so that a request decodes each object at most once under the write lock.
type versionsByName map[tableName]uint64

type tableName struct {
	table              *store.AnyTable
	resourceKind, name string
}

// lookUpSubject returns the version of the object that a precondition names, or 0 if there is none.
func lookUpSubject(tx *store.Tx, who *rights.Rights, k *store.AnyTable, p *holdfast.Precondition, known versionsByName) (uint64, error) {
	if p.ID != "" {
		return who.Version(tx, k, p.ID), nil
	}
	key := tableName{k, strings.ToLower(p.ResourceKind), strings.ToLower(p.Name)}
	if version, ok := known[key]; ok {
		return version, nil
	}
	switch o, err := nameIn(who, p).Get(tx, k); {
	case err == nil:
		known[key] = o.GetMeta().Version.Index
	case !errkind.Is(err, errkind.NotFound):
		return 0, err
	}
	return known[key], nil
}

// testVersion tests the existence or the version of an object. now is 0 if it does not exist.
func testVersion(now uint64, p *holdfast.Precondition) *errkind.Error {
	switch version := p.GetVersion(); {
	case version != 0 && now == 0:
		return errkind.New(errkind.OutOfSequence, "does not exist, but the precondition requires version %d", version)
	case version != 0 && now != version:
		return errkind.New(errkind.OutOfSequence, "out of sequence: the object is at revision %d now, not %d", now, version)
	case version != 0:
		return nil
	case p.GetExists() && now == 0:
		return errkind.New(errkind.OutOfSequence, "does not exist, but the precondition requires it to")
	case !p.GetExists() && now != 0:
		return errkind.New(errkind.OutOfSequence, "exists, but the precondition requires that it does not")
	}
	return nil
}
