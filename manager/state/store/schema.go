package store

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/schema"
	"holdfast/internal/wire/jsonvalue"
	"holdfast/manager/state/store/internal/labelindex"
)

// Checks against a schema are too slow for the write lock. So a transaction only asks for them. Update then takes its changes back, makes
// the checks without the lock, and runs it again. A result counts only for the very schema and value that it was made for, and a
// transaction commits only after a run that has asked for nothing new. So no write can slip past a schema that is set meanwhile.

// maxCheckRounds limits how often a transaction is repeated for its checks.
const maxCheckRounds = 10

// checks has the results of the checks that the runs of one transaction have asked for.
type checks struct {
	values  map[valueCheck]error
	surveys map[surveyKey]*survey

	duplicates map[labelindex.Label]duplicates
	releases   []func() // of indexes of labels

	todo   []func(context.Context, *MemoryStore)
	rounds int
}

type valueCheck struct{ schema, value string }

// run makes the checks that the last run has asked for.
func (c *checks) run(ctx context.Context, s *MemoryStore) error {
	c.rounds++
	if c.rounds > maxCheckRounds {
		return errkind.New(errkind.OutOfSequence, "the resources change too fast to check them").
			WithHint("try again when there are fewer writes")
	}
	for _, check := range c.todo {
		check(ctx, s)
		if ctx.Err() != nil {
			return nothingDone(ctx)
		}
	}
	c.todo = nil
	return nil
}

// CheckValue fails unless a value matches a JSON Schema. A missing value counts as null. The first time, CheckValue returns nil, and Update
// runs the transaction again.
func (tx *Tx) CheckValue(jsonSchema string, value *types.Any) error {
	text, err := jsonOf(value)
	if err != nil {
		return err
	}
	c, key := tx.checks, valueCheck{jsonSchema, string(text)}
	if result, isKnown := c.values[key]; isKnown {
		return result
	}
	c.todo = append(c.todo, func(_ context.Context, s *MemoryStore) {
		compiled, err := s.schemas.Compile(jsonSchema)
		if err == nil {
			err = compiled.CheckWrite(text)
		}
		if c.values == nil {
			c.values = map[valueCheck]error{}
		}
		c.values[key] = err
	})
	return nil
}

func jsonOf(value *types.Any) ([]byte, error) {
	switch {
	case value == nil:
		return []byte("null"), nil
	case !jsonvalue.Is(value):
		return nil, errkind.New(errkind.Invalid, "must be JSON, because its kind has a schema").
			WithHint("set its type URL to %s", jsonvalue.TypeURL)
	}
	return value.Value, nil
}

// survey is the check of the stored resources of one kind against a new schema.
type survey struct {
	surveyKey
	compiled *schema.Schema
	unusable error
	revision uint64              // up to which all resources are checked; 0 before the first round
	misfits  map[string]namedErr // by ID
}

type surveyKey struct {
	kind, schema string
	isForced     bool
}

type namedErr struct {
	name string
	err  error
}

// What has changed since a survey's last round is checked under the write lock, if it is this little. Otherwise, a kind that is written all
// the time could never get a schema.
const (
	fewChanges      = 1024
	fewChangedBytes = 256 << 10
)

// CheckSchema fails unless an extension's schema is usable and, if it is not forced, all resources of its kind match it. The first time,
// CheckSchema returns nil, and Update runs the transaction again.
func (tx *Tx) CheckSchema(e *api.Extension) error {
	c, key := tx.checks, surveyKey{strings.ToLower(e.Annotations.Name), e.Schema.GetJSON(), e.Schema.GetForced()}
	s := c.surveys[key]
	if s == nil {
		if c.surveys == nil {
			c.surveys = map[surveyKey]*survey{}
		}
		s = &survey{surveyKey: key}
		c.surveys[key] = s
	}
	switch {
	case s.unusable != nil:
		return errkind.Within(s.unusable, "schema.json")
	case s.compiled != nil && s.isForced:
		return nil
	case s.compiled != nil:
		if changed, ok := s.fewChangedIn(tx); ok {
			misfits := maps.Clone(s.misfits) // the changes may never be committed
			for id, r := range changed {
				s.judge(misfits, id, r)
			}
			return errMisfits(misfits)
		}
	}
	c.todo = append(c.todo, s.catchUp)
	return nil
}

// fewChangedIn returns the resources that have changed since the last round, by ID. A removed one is nil. ok is false if they are many.
func (s *survey) fewChangedIn(tx *Tx) (changed map[string]*api.Resource, ok bool) {
	ids, ok := Resources.ChangedSince(tx, s.revision)
	if !ok || len(ids) > fewChanges {
		return nil, false
	}
	changed, bytes := map[string]*api.Resource{}, 0
	for _, id := range ids {
		changed[id] = Resources.Get(tx, id)
		if s.covers(changed[id]) {
			bytes += changed[id].Size()
		}
	}
	return changed, bytes <= fewChangedBytes
}

// catchUp checks the committed resources that the last round has not seen.
func (s *survey) catchUp(ctx context.Context, store *MemoryStore) {
	s.compiled, s.unusable = store.schemas.Compile(s.schema)
	if s.unusable != nil || s.isForced {
		return
	}
	view := store.Root()
	ids, ok := Resources.ChangedSince(view, s.revision)
	if !ok || s.misfits == nil {
		all, err := Resources.Versions(view, ByField(kinds.FieldResourceKind, s.kind))
		if err != nil { // impossible: resources have this index
			panic(fmt.Sprintf("store: %v", err))
		}
		ids, s.misfits = slices.Collect(maps.Keys(all)), map[string]namedErr{}
	}
	for _, id := range ids {
		if ctx.Err() != nil {
			return
		}
		s.judge(s.misfits, id, Resources.Get(view, id))
	}
	s.revision = view.Revision()
}

func (s *survey) covers(r *api.Resource) bool { return r != nil && strings.EqualFold(r.Kind, s.kind) }

// judge records whether the resource with an ID fails. r is nil if it was removed.
func (s *survey) judge(misfits map[string]namedErr, id string, r *api.Resource) {
	delete(misfits, id)
	if !s.covers(r) {
		return
	}
	text, err := jsonOf(r.Payload)
	if err == nil {
		err = s.compiled.Check(text)
	}
	if err != nil {
		misfits[id] = namedErr{r.Annotations.Name, err}
	}
}

// maxNamedMisfits is how many resources the refusal of a schema names.
const maxNamedMisfits = 20

func errMisfits(misfits map[string]namedErr) error {
	if len(misfits) == 0 {
		return nil
	}
	named, total := make([]namedErr, 0, maxNamedMisfits+1), len(misfits)
	for _, m := range misfits { // not a sort of them all, which may be a million
		at, _ := slices.BinarySearchFunc(named, m, func(a, b namedErr) int { return strings.Compare(a.name, b.name) })
		named = slices.Insert(named, at, m)[:min(len(named)+1, maxNamedMisfits)]
	}
	var names []string
	for _, m := range named {
		names = append(names, m.name)
	}
	if total > len(named) {
		names = append(names, fmt.Sprintf("and %d more", total-len(named)))
	}
	return &errkind.Error{
		Kind: errkind.Refused, Field: "schema", Hint: "repair or remove them, or force the schema",
		Msg: fmt.Sprintf("these resources do not match: %s; %s %v", strings.Join(names, ", "), named[0].name, named[0].err),
	}
}
