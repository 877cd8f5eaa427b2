package typed

import (
	"context"
	"errors"
	"slices"

	"holdfast/errkind"
)

// nesting is a call of Atomically inside a transaction. Other goroutines may use the transaction meanwhile, so a write belongs to
// a nesting only if it uses that nesting's context. The transaction's lock guards all fields.
type nesting struct {
	parent *nesting      // nil directly inside the transaction
	before map[key]entry // the entries that it has written, as they were before
	shared bool          // a call from outside has used one of them, so they cannot be undone alone
}

type nestingKey struct{}

// nestingsIn returns the open nestings that a context belongs to. The caller holds the lock.
func (tx *transaction) nestingsIn(ctx context.Context) (all []*nesting) {
	for n, _ := ctx.Value(nestingKey{}).(*nesting); n != nil; n = n.parent {
		if slices.Contains(tx.nestings, n) {
			all = append(all, n)
		}
	}
	return all
}

// noteUse notes that a call reads or writes an entry. The caller holds the lock.
func (tx *transaction) noteUse(ctx context.Context, k key) {
	for _, n := range tx.nestings {
		if _, wrote := n.before[k]; wrote && !slices.Contains(tx.nestingsIn(ctx), n) {
			n.shared = true
		}
	}
}

// noteWrite keeps an entry that is about to be written, for the nestings that may have to undo that. The caller holds the lock.
func (tx *transaction) noteWrite(ctx context.Context, k key) {
	tx.noteUse(ctx, k)
	for _, n := range tx.nestingsIn(ctx) {
		if _, isKept := n.before[k]; !isKept {
			n.before[k] = tx.items[k]
		}
	}
}

// nest runs fn inside the transaction, and undoes its writes if it fails or panics. What it has read remains protected.
func (tx *transaction) nest(ctx context.Context, fn func(context.Context) error) (err error) {
	n := &nesting{before: map[key]entry{}}
	n.parent, _ = ctx.Value(nestingKey{}).(*nesting)
	tx.mu.Lock()
	tx.nestings = append(tx.nestings, n)
	tx.mu.Unlock()

	err = errors.New("its function did not return")
	defer func() { tx.unnest(n, err) }()
	return fn(context.WithValue(ctx, nestingKey{}, n))
}

// unnest ends a nesting. err is its result.
func (tx *transaction) unnest(n *nesting, err error) {
	tx.mu.Lock()
	defer tx.mu.Unlock()
	tx.nestings = slices.DeleteFunc(tx.nestings, func(other *nesting) bool { return other == n })
	if err == nil {
		return
	}
	for k, was := range n.before {
		tx.items[k] = was
	}
	if n.shared {
		tx.failure = errkind.New(errkind.Invalid, "a nested transaction failed after calls outside of it had used its writes: %v", err).
			WithHint("do not run a nested transaction concurrently with other calls that use the same items")
	}
}
