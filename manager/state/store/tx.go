package store

import (
	"fmt"
	"slices"
	"time"

	"github.com/gogo/protobuf/types"
	memdb "github.com/hashicorp/go-memdb"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/manager/state"
	"holdfast/manager/state/store/internal/indexes"
	"holdfast/manager/state/store/internal/pipeline"
	"holdfast/manager/state/store/internal/records"
)

// Limits of one transaction.
const (
	MaxObjectBytes      = 1 << 20
	MaxTransactionBytes = 4 << 20
	MaxOperations       = 512
)

// Tx is a write transaction on HEAD. It is valid only inside the function that is passed to Update. That function runs
// under the write lock and may run several times, so it must do nothing but read and change tx.
type Tx struct {
	txn      *memdb.Txn // reads root
	root     *root
	base     uint64 // revision of HEAD
	term     uint64
	now      time.Time
	since    time.Time        // of the transaction before
	followed uint64           // see Follow
	at       *types.Timestamp // now, shared by all changed objects and the log
	newID    func() string
	changes  []state.Change
	position map[records.Key]int // index in changes
	ahead    *pipeline.Ahead
	seen     overlay // the last result of overlay
	last     lastRead
	undo     []undo
	dropped  int // objects that were created and removed again
	request  state.Request
	purged   map[records.Key]bool // removed objects whose earlier versions are to be forgotten

	distrusted bool // now may be wrong

	store    *MemoryStore
	checks   *checks
	recorded *state.Outcome // of the last call of SetTimeLeft or ClearTimeLeft that has queued a record
}

// undo is what was ahead of ROOT before a change.
type undo struct {
	key records.Key
	was *pipeline.Object
}

// Revision returns the revision on which the transaction runs. Reads also see the transaction's own changes, which get
// the next revision.
func (tx *Tx) Revision() uint64 { return tx.base }

func (tx *Tx) view() view {
	return view{txn: tx.txn, root: tx.root, over: tx.overlay(), last: &tx.last}
}

// Now returns the time of the transaction, which comes from the leader's clock. It is before the time of an earlier transaction only if a
// clock was wrong by more than MaxSkew.
func (tx *Tx) Now() time.Time { return tx.now }

// Term returns the raft term in which this member leads and runs the transaction.
func (tx *Tx) Term() uint64 { return tx.term }

// Verbatim reports whether a view is a transaction whose request has Verbatim set.
func Verbatim(view ReadTx) bool {
	tx, writes := view.(*Tx)
	return writes && tx.request.Verbatim
}

// NewID returns an ID for a new object.
func (tx *Tx) NewID() string { return tx.newID() }

// Peers returns the members of the cluster, as of the last membership change that is applied here. The result must not
// be changed.
func (tx *Tx) Peers() []holdfast.Peer { return tx.root.peers }

// lastGeneration returns the generation of the last object that had an ID, or 0 if no version of it is kept. The next one goes on from
// there, so that the numbers of its versions stay unique.
func (tx *Tx) lastGeneration(t *AnyTable, id string) uint64 {
	if n := tx.ahead.At(t.objects.Key(id)); n != nil {
		return n.LastGeneration
	}
	return tx.root.versions.LastNumber(t.Kind(), id)
}

// createdMeta returns the meta of a new object. last is its lastGeneration.
func (tx *Tx) createdMeta(t *AnyTable, last uint64) api.Meta {
	v := api.Version{Index: tx.base + 1}
	m := api.Meta{
		Version: v, CreatedVersion: v, Generation: last + 1, Changes: 1,
		CreatedAt: tx.at, UpdatedAt: tx.at,
	}
	tx.signSpec(t, &m)
	return m
}

// SpecAt returns the time at which the spec of an object with versions last changed.
func SpecAt(m *api.Meta) *types.Timestamp {
	if m.SpecAt != nil {
		return m.SpecAt
	}
	return m.UpdatedAt
}

// signSpec says in an object's meta who has changed its spec, when and why.
func (tx *Tx) signSpec(t *AnyTable, m *api.Meta) {
	m.SpecVersion.Index = tx.base + 1
	if !t.config.Kind.Passing {
		m.SpecAt, m.SpecActor, m.SpecMessage = nil, tx.request.Caller, tx.request.Message // now is also updated_at
	}
}

func (tx *Tx) updatedMeta(t *AnyTable, m api.Meta, spec bool) api.Meta {
	// A second change of the same object in one transaction does not count.
	if again := m.Version.Index == tx.base+1; !again {
		m.Changes++
	}
	m.Version.Index = tx.base + 1
	if !spec && !t.config.Kind.Passing && m.SpecVersion.Index != tx.base+1 {
		m.SpecAt = SpecAt(&m)
	}
	m.UpdatedAt = tx.at
	if spec && m.SpecVersion.Index != tx.base+1 {
		tx.signSpec(t, &m)
		m.Generation++
	}
	return m
}

// record makes a change. Several changes of one object are merged into one.
func (tx *Tx) record(t *AnyTable, c state.Change) error {
	key := records.Key{Kind: c.Kind, ID: c.Object().GetID()}
	next, err := t.newer(c.New, tx.base+1)
	if err != nil {
		return err
	}
	if n := len(next.Data); n > MaxObjectBytes && !continuesDeletion(c) {
		return (&errkind.Error{
			Kind: errkind.Limit, Max: "1 MiB", Msg: fmt.Sprintf("object of %d bytes is over the limit of 1 MiB", n),
		}).On(t.Noun(), t.config.Kind.Name(c.New))
	}
	if c.New == nil {
		next.LastGeneration = c.Old.GetMeta().Generation
	}
	was := tx.ahead.Set(key, next)
	i, isRepeated := tx.position[key]
	if !isRepeated { // the versions between the first and the last are not kept
		tx.undo = append(tx.undo, undo{key, was})
	}
	if isRepeated {
		tx.ahead.Tallies.Follow(c)
		tx.changes[i].New = c.New
		if tx.changes[i].Old == nil && c.New == nil {
			tx.dropped++
		}
		return nil
	}
	if len(tx.changes) == MaxOperations {
		return &errkind.Error{
			Kind: errkind.Limit, Max: "512 operations", Msg: "transaction changes more than 512 objects",
			Hint: "split it into smaller transactions",
		}
	}
	if tx.position == nil {
		tx.position = map[records.Key]int{}
	}
	tx.position[key] = len(tx.changes)
	tx.changes = append(tx.changes, c)
	tx.ahead.Tallies.Follow(c)
	return nil
}

// discard undoes all changes on HEAD.
func (tx *Tx) discard() {
	for _, c := range tx.changes {
		tx.ahead.Tallies.Follow(state.Change{Kind: c.Kind, Old: c.New, New: c.Old})
	}
	for _, u := range slices.Backward(tx.undo) {
		tx.ahead.Put(u.key, u.was)
	}
}

// keys returns the objects that the transaction has touched, in that order.
func (tx *Tx) keys() []records.Key {
	all := make([]records.Key, len(tx.changes))
	for key, i := range tx.position {
		all[i] = key
	}
	return all
}

// removed reports whether this transaction removed the object.
func (tx *Tx) removed(kind holdfast.Kind, id string) bool {
	i, ok := tx.position[records.Key{Kind: kind, ID: id}]
	return ok && tx.changes[i].New == nil
}

// changelist returns one change for each object, without those that were created and removed again.
func (tx *Tx) changelist() []state.Change {
	if tx.dropped == 0 {
		return tx.changes
	}
	net := make([]state.Change, 0, len(tx.changes)-tx.dropped)
	for _, c := range tx.changes {
		if c.Old != nil || c.New != nil {
			net = append(net, c)
		}
	}
	return net
}

// Timestamp converts a time to an object's timestamp.
func Timestamp(t time.Time) *types.Timestamp {
	return &types.Timestamp{Seconds: t.Unix(), Nanos: int32(t.Nanosecond())} //nolint:gosec // below 1e9
}

// Time converts an object's timestamp to a time, and nil to the zero time.
func Time(t *types.Timestamp) time.Time { return records.Time(t) }

// newer returns the entry for a new version of an object, or for its removal if o is nil.
func (t *AnyTable) newer(o state.Object, revision uint64) (*pipeline.Object, error) {
	n := &pipeline.Object{Decoded: o, Values: indexes.ValuesIn(t.kept, o), Revision: revision}
	if o == nil {
		return n, nil
	}
	var err error
	if n.Data, err = o.Marshal(); err != nil {
		return nil, fmt.Errorf("encode %s %s: %w", t.Noun(), o.GetID(), err)
	}
	return n, nil
}
