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
// When transactions are committed, Apply makes the next ROOT from their changes, in the same way on every member. At the next
// write, HEAD forgets the objects that ROOT has.
//
// # A write
//
//  1. Update waits for room in the queue, and takes the write lock. If it recognizes the request as a retry, it returns the first outcome.
//  2. It runs the caller's function with a Tx on HEAD. The Tx collects a changelist, with one change for each object. If the
//     function fails or changes nothing, Update confirms that it has read the newest state, and otherwise runs it again.
//     It also runs again after checks that are too slow for the lock, such as those of schemas.
//  3. It admits the changelist: the request's own check, the rules in Options and the quotas may refuse it.
//  4. It turns the changelist into StoreActions, puts these into the queue, and releases the lock. Raft fetches them with Next.
//  5. When raft has committed them, every member calls Apply. That hands the changes to each part, replaces ROOT, and publishes events.
//     Components of the manager get these from the watch queue. The watches of clients are only woken, and read the change log.
//  6. Update, which has waited for that, returns. With WithQueued, Settle does the waiting.
//
// The leader encodes an object once, and finds out which keys a change adds to the indexes and removes from them. A StoreAction has
// both, so Apply and Restore decode no object. Each reader decodes the objects that it needs.
//
// # Parts
//
// The state consists of parts, each in a package below internal. A part imports only those above it in this list, and its comment has
// its invariant. The packages opaque, keyset and lazymap are only containers.
//
//   - records: encoded objects in go-memdb, and their fields
//   - indexes: from a value to the IDs of the objects that have it
//   - changelog: what each revision has changed, packed when it is old, and how much of that to keep
//   - versions: earlier specs
//   - requests: the table of the outcomes of recent writes; retry.go decides with it
//   - usage: the size of resources, and the arithmetic of quotas
//   - timeleft: the remaining times to live
//   - labelindex: the indexes of the labels that kinds of resources declare
//   - tallies: counts of objects by class
//   - batch: the next records, keys and usage after a log entry
//   - pipeline: the transactions that are not committed yet, and HEAD
//
// # Files
//
// This package joins the parts, and has all exported names. A part keeps its data and does the arithmetic. The decisions about a request
// are here, and so are the limits and their defaults, except for those of quotas.
//
//   - store.go: MemoryStore, Options with the limits of the queue, the log and the requests, ROOT, and Status
//   - tables.go: ObjectStoreConfig, and the table of each kind
//   - table.go: getting, finding and counting the objects of a table
//   - by.go: selectors, such as ByName
//   - find.go: which index a selector uses, and how that is searched
//   - view.go: ReadTx, and how a transaction sees the objects that are not committed yet
//   - history.go: views of past revisions
//   - tx.go: Tx, its changelist, the meta of objects, and the limits of a transaction
//   - write.go: creating, updating and deleting an object, with the checks of Meta.Version and of unique names
//   - update.go: the steps of Update under the write lock, and the check of a transaction's size
//   - retry.go: whether a retry runs again, also after its record is gone, and refusing a request ID that is reused, too old or late
//   - await.go: waiting for a commit, confirming a transaction that has only read, and Queued
//   - split.go: Splitter, which callers use to divide many writes into transactions
//   - action.go: StoreAction
//   - apply.go: Apply, which refuses a transaction that was made on another state
//   - leader.go: what raft tells the leader, and when HEAD is reset
//   - events.go: replacing ROOT, ViewAndWatch, and the events on the watch queue
//   - wake.go: waking the readers that follow the change log, as the watches of clients do
//   - cues.go: the prefixes and labels that a sleeping reader can wait for, although they have no index
//   - log.go: reading the change log; the errors for compacted and future revisions come from changelog.Log.Check
//   - compact.go: requesting a compaction; changelog.Retention computes how far, and changelog.Log.Trim removes the revisions
//   - versions.go: reading earlier specs, and the limits and defaults for how many are kept
//   - names.go: NameRange, which reads the resources of a kind in the order of their names
//   - resources.go: reading resources by owner, checking their quotas, and recording their times left
//   - extensions.go: keeping extensions decoded, and the limit of versions that an extension sets
//   - schema.go: checking resources against their JSON Schema
//   - labels.go: finding resources by an indexed label
//   - unique.go: refusing a second resource with the value of a unique label
//   - snapshot.go: saving a snapshot
//   - restore.go: Restore, which loads a snapshot and replaces the state; records.Filler checks the IDs, and this file all else
//   - seed.go: the first state of a new cluster, or of one that is restored from a backup
//   - format.go: cluster formats
//   - clock.go: the time of a transaction, and times that are wrong
//
// # Elsewhere
//
// These decisions are made outside of the store:
//
//   - internal/model/kinds declares the kinds and their indexes, with a file for each kind. A new index needs a new cluster format.
//   - internal/manager/rules decides whether an object is valid. The rules for names and labels are in internal/manager/rules/validate.
//   - internal/model/errcode has the texts of common errors, and internal/wire/clusterformat has the newest format.
//   - internal/manager/server/query sorts lists and divides them into pages, in list.go.
//   - internal/manager/leader/expiry removes the resources whose time to live has ended. deadlines.go has their order.
//   - internal/manager/handlers/watchapi serves the watches of clients. requests.go starts and cancels them, and stream.go follows
//     the change log.
//   - internal/manager/member/metrics exports Status, and counts what the callbacks in Options report. update.go and await.go call these.
//   - manager/state/raft writes the log and the snapshots to disk.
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
