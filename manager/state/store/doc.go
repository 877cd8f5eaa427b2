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
// # Objects at rest
//
// An object is stored encoded, as a record, and decoded for each reader. That takes a third of the memory, and gives the
// garbage collector little to do. The records of a kind are in a table of memdb, whose rows are pages of up to 64 records.
// The keys of all indexes of the kind are packed into a B-tree: see package keyset. Their keys are replicated, so a new index needs a new
// cluster format. The exception is the index of resources by kind and name, which each member derives from the records.
//
// The leader encodes an object once, and finds out which keys a change adds to the indexes and removes from them. It replicates
// both, so Apply and Restore decode no object. Apply gathers all changes of a log entry in a batch, which writes each page once,
// and never reads what it has written: memdb copies its own nodes again after each read through a write transaction.
//
// # History
//
// Each revision in the change log has the records before and after it. A record says which revision made it, so the history
// of an object is a chain. Only the last revisions have their objects decoded, too, once somebody has asked for them.
//
// The older revisions are packed into compressed blocks. A reader unpacks the blocks that it needs without any lock that a writer takes.
// Each block has a summary of the kinds and IDs that it changes, so most readers can skip it, and all readers share one unpacked copy.
// The blocks exist only in memory, and are not part of any stored format.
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
// MemoryStore.mu is the write lock. It guards head. queue.mu guards the transactions that wait for their outcome.
// It is taken after mu, and never held while a caller's function runs. Reading ROOT takes no lock.
package store
