package objectapi

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/auth/rights"
	"holdfast/internal/manager/server/query"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// The precondition "unchanged" takes time for each change since the list was read. So the committed changes are checked before the
// transaction takes the write lock, in rounds, until few are left.
const (
	maxRounds = 10
	fewBytes  = 64 << 10
	mostBytes = 2 << 20 // that may be left after the last round
)

// unchangedList is a precondition that a list is as it was at a revision.
type unchangedList struct {
	position     int // among the preconditions
	filter       query.Filter
	resourceKind string // in lower case; empty if the list can have any
	since        uint64
}

// changedList says why such a precondition does not hold.
type changedList struct {
	unchangedList
	why string
	id  string // of the object that has changed, if it is known
}

func (c *changedList) err(now uint64) error {
	e := errkind.New(errkind.OutOfSequence, "%s", c.why).WithHint("read the list again and repeat the change")
	e.Seen, e.Now = c.since, now
	if c.id != "" {
		return e.On(c.filter.Table.Noun(), c.id)
	}
	return e
}

// unchangedLists is the state of the check of all lists in a request.
type unchangedLists struct {
	byTable [][]unchangedList
	checked uint64       // no list has changed up to this revision
	changed *changedList // the result, if it is known already
}

// checkUnchanged checks the lists against the committed changes. A list that has changed is no error yet: the request may be a repetition,
// whose first attempt has made that change.
func (s *Server) checkUnchanged(ctx context.Context, preconditions []*holdfast.Precondition) (unchangedLists, error) {
	lists, err := listsIn(rights.Of(ctx), preconditions)
	if err != nil || len(lists.byTable) == 0 {
		return lists, err
	}
	for round := 0; lists.changed == nil; round++ {
		view, err := query.AtOrAfter(s.store, lists.checked)
		if err != nil { // the revision is in the future: the transaction reports that
			return lists, nil //nolint:nilerr // see above
		}
		log, _ := store.LogOf(view)
		log = log.Whole()
		isLastRound := round == maxRounds
		if log.IsSmallAfter(lists.checked, fewBytes) || isLastRound && log.IsSmallAfter(lists.checked, mostBytes) {
			break
		}
		if !isLastRound {
			lists.changed, lists.checked = lists.checkCommitted(log, ctx.Err), log.Revision()
		}
		if isLastRound || ctx.Err() != nil {
			lists.changed = &changedList{unchangedList: lists.byTable[0][0], why: "the store changes too fast to check the list in time"}
		}
	}
	return lists, nil
}

func listsIn(who *rights.Rights, preconditions []*holdfast.Precondition) (lists unchangedLists, err error) {
	for i, p := range preconditions {
		u := p.GetUnchanged()
		if u == nil {
			continue
		}
		f, err := who.Select(store.TableOf(p.Kind), "unchanged.selector", &u.Selector)
		if err != nil {
			return lists, err
		}
		if len(lists.byTable) == 0 || u.Since < lists.checked {
			lists.checked = u.Since
		}
		at := slices.IndexFunc(lists.byTable, func(same []unchangedList) bool { return same[0].filter.Table == f.Table })
		if at < 0 {
			at, lists.byTable = len(lists.byTable), append(lists.byTable, nil)
		}
		lists.byTable[at] = append(lists.byTable[at], unchangedList{i, withinNames(f, u), strings.ToLower(f.ResourceKind()), u.Since})
	}
	return lists, nil
}

// withinNames limits a filter to the names that a precondition protects.
func withinNames(f query.Filter, u *holdfast.Unchanged) query.Filter {
	if u.StartName == "" && u.EndName == "" {
		return f
	}
	start, end, nameOf := strings.ToLower(u.StartName), strings.ToLower(u.EndName), f.Table.Describe().Name
	return f.And(func(o state.Object) bool {
		name := strings.ToLower(nameOf(o))
		return name >= start && (end == "" || name < end)
	})
}

// checkCommitted returns a list that a revision after l.checked has changed, or nil. It reads the changes of each table once. It gives up,
// without a result, as soon as canceled returns an error.
func (l unchangedLists) checkCommitted(log store.Log, canceled func() error) *changedList {
	for _, lists := range l.byTable {
		kinds := map[string]bool{}
		for _, list := range lists {
			if log.Check(max(list.since, l.checked)) != nil {
				why := fmt.Sprintf("the list may have changed since revision %d, which is not in the history", list.since)
				return &changedList{unchangedList: list, why: why}
			}
			kinds[list.resourceKind] = true
		}
		isWanted := func(kind string) bool { return kinds[""] || kinds[kind] }
		for revision, o := range log.Touched(lists[0].filter.Table, l.checked, isWanted) {
			if changed := firstChanged(lists, revision, o); changed != nil || canceled() != nil {
				return changed
			}
		}
	}
	return nil
}

// checkAtHead completes the check with the newest changes, committed or not. It returns a list that has changed, or nil.
func (l unchangedLists) checkAtHead(tx *store.Tx) *changedList {
	if l.changed != nil {
		return l.changed
	}
	log := tx.Committed()
	if changed := l.checkCommitted(log, func() error { return nil }); changed != nil {
		return changed
	}
	for _, lists := range l.byTable {
		uncommitted, _ := lists[0].filter.Table.Touched(tx, log.Revision(), commonKind(lists))
		for o := range uncommitted {
			if changed := firstChanged(lists, log.Revision()+1, o); changed != nil {
				return changed
			}
		}
	}
	return nil
}

// commonKind returns the one kind of resource that all lists are limited to, or "".
func commonKind(lists []unchangedList) string {
	if slices.ContainsFunc(lists, func(l unchangedList) bool { return l.resourceKind != lists[0].resourceKind }) {
		return ""
	}
	return lists[0].resourceKind
}

// firstChanged returns the first list that was read before a revision and selects an object that this revision has touched, or nil.
func firstChanged(lists []unchangedList, revision uint64, o state.Object) *changedList {
	for _, list := range lists {
		if revision > list.since && list.filter.Matches(o) {
			why := fmt.Sprintf("was created, changed or removed after revision %d, at which the list was read", list.since)
			return &changedList{unchangedList: list, why: why, id: o.GetID()}
		}
	}
	return nil
}
