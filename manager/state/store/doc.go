// Package store keeps the objects of a cluster in memory, in go-memdb, as a replicated state machine. Raft commits
// the transactions, and every member applies them in the same order.
//
//	res, err := s.Update(ctx, func(tx *store.Tx) error {
//		_, err := store.Secrets.Create(tx, secret)
//		return err
//	})
//	...
//	created := store.Secrets.Get(s.Root(), res.IDs[0])
//
// # HEAD and ROOT
//
// ROOT is the state at the last committed revision. Readers get it through an atomic pointer, without a lock.
//
// HEAD is the leader's newest state: ROOT, and the objects that are ahead of it because the transactions that changed them
// are not committed yet. Writers run one after another against HEAD, under the write lock. Update runs a transaction and
// queues it for raft. The lock is not held while raft replicates the transaction.
//
// When transactions are committed, Apply makes the next ROOT from their changes, in the same way on every member. HEAD then
// forgets the objects that ROOT has.
//
// # A write
//
//  1. Update takes the write lock. If it recognizes the request as a retry, it returns the first outcome.
//  2. It runs the caller's function with a Tx on HEAD. The Tx collects a changelist, with one change for each object.
//  3. It admits the changelist: the rules in Options and the quotas may refuse it.
//  4. It turns the changelist into StoreActions, puts these into the queue, and releases the lock. Raft fetches them with Next.
//  5. When raft has committed them, every member calls Apply. That hands the changes to each part, replaces ROOT, and publishes events.
//  6. Update, which has waited for that, returns.
//
// The leader encodes an object once, and finds out which keys a change adds to the indexes and removes from them. A StoreAction has
// both, so Apply and Restore decode no object. Each reader decodes the objects that it needs.
//
// # Parts
//
// The state consists of parts, each in a package below internal. A part imports only those above it in this list, and its comment has
// its invariant.
//
//   - records: encoded objects in go-memdb, and their fields
//   - indexes: from a value to the IDs of the objects that have it
//   - changelog: what each revision has changed, packed when it is old, and how much of that to keep
//   - versions: earlier specs
//   - requests: the outcomes of recent writes, for retries
//   - usage: the size of resources, and the arithmetic of quotas
//   - timeleft: the remaining times to live
//   - tallies: counts of objects by class
//   - batch: the next records, keys and usage after a log entry
//   - pipeline: the transactions that are not committed yet, and HEAD
//
// # Files
//
// This package joins the parts, and has all exported names.
//
//   - store.go: MemoryStore, its Options, ROOT and the status
//   - tables.go: ObjectStoreConfig, and the table of each kind
//   - table.go, by.go, find.go: reading a table; selectors; searching an index
//   - view.go, history.go: what a ReadTx sees; views of past revisions
//   - tx.go, write.go: Tx, its changelist and its limits; creating, updating and deleting an object
//   - update.go, await.go: the steps of Update under the lock; waiting for its outcome
//   - action.go, apply.go: StoreAction; Apply
//   - leader.go: what raft tells the leader, and when HEAD is reset
//   - events.go, wake.go: events on the watch queue; waking the readers of the log
//   - log.go, versions.go, compact.go: reading the change log; reading earlier specs; compaction
//   - resources.go, schema.go: names, owners, quotas and times to live of resources; their schemas
//   - snapshot.go, load.go, seed.go: saving a snapshot; loading one; the first state of a new or restored cluster
//   - format.go, clock.go: cluster formats; the time of a transaction
//
// # Concurrency
//
// View, At, Changes, Update, ViewAndWatch and the finders may be called from any goroutine. Apply and Restore are
// called only from raft's apply goroutine, and Elected, Lost, Next and Refused only from raft's main loop.
//
// Apply must give the same result on every member, so no result depends on a clock or a source of randomness. Both
// are passed in, and only Update uses them.
//
// # Locks
//
// MemoryStore.mu is the write lock. It guards head. The queue has a lock of its own for the transactions that wait for
// their outcome. That is taken after mu, and never held while a caller's function runs.
// Reading ROOT takes no lock.
package store
