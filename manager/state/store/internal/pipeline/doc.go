// Package pipeline holds the leader's transactions that are not committed yet: the Queue for raft, and the Head that they have led to.
//
// The transactions in the Queue have successive revisions, and each one gets exactly one outcome. A committed transaction leaves the
// Queue in the same step in which it enters ROOT. Compactions and records of the time left wait for their entry in the Queue, too.
//
// Any goroutine may call a Queue. Its lock is taken after the store's write lock, and is never held while a transaction runs. Only the
// holder of the write lock may use a Head.
package pipeline
