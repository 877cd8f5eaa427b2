// Package raft replicates the store's transactions among the managers of a cluster. It runs the raft library
// go.etcd.io/raft on a log on disk.
//
//	node, err := raft.Open(raft.Config{
//		FS: storage.OS(), Dir: dir, Logger: logger,
//		Build: func(n *raft.Node, id storage.Identity) (state.Machine, raft.Transport, error) {
//			return newStore(n, id), newTransport(n, id), nil
//		},
//	})
//	if err != nil {
//		return err
//	}
//	return node.Run(ctx)
//
// Create the log in dir with Bootstrap or Join before the first Open.
//
// # Goroutines
//
// Node.Run starts seven goroutines. They pass work to each other in order, through queues that never block the
// sender.
//
//   - The loop owns the raw raft node and everything in core. After each event it asks core for its effects
//     and carries them out: it passes messages to the transport, log writes to the appender, and committed
//     entries to the applier.
//   - The appender owns the log on disk. It merges queued writes into one write and one sync, and only then
//     sends raft's responses to the other members, and returns those for this member to the loop.
//   - The applier calls the store's Apply and Restore.
//   - The saver writes snapshots, one at a time, from an immutable image that the applier took between two
//     calls of Apply.
//   - The reader reads old entries for followers that lag.
//   - The scrubber reads the files back at a low rate. If one is damaged or missing, a new snapshot replaces it.
//   - The last one measures the disk, and asks for a snapshot early when space runs low. See Space.
//
// core turns events into effects. It starts no goroutine, has no clock of its own, and never waits for the disk or the network.
// It does call the store and the logger. Steps drives a whole node in the same way, step by step, for a simulator with its
// own clock, network and disk.
//
// # Old entries
//
// Of the applied entries, only the newest stay in memory. When raft needs older ones for a follower that lags, the reader
// reads them from the log's files in large pieces, and the loop does not wait for that. If they cannot be read, the follower gets a new
// snapshot instead, and the log is compacted past the damaged segment.
//
// # Snapshots
//
// A snapshot from the leader is checked and made durable before core gets the message. core steps the message
// once nothing is being applied. The appender then writes the snapshot's marker to the log, and the snapshot is
// installed before raft gets the response.
//
// The marker of a local snapshot is written together with a commit index that covers it. After that the log is
// compacted, but never beyond what raft knows as applied. If a member was added after the last snapshot and
// needs one, a new snapshot is taken for it.
//
// A snapshot is taken after a number of entries, or when reading the entries would take longer than reading the
// snapshot. A leader checks the file while sending it. If it cannot read the file, it takes a new snapshot, at
// the same entry if nothing was applied since. All other failures are retried with an increasing backoff.
//
// # Failures
//
// A failed write to the log, or an error of Apply or Restore, ends Run. The process must then end, and the outcome of
// pending writes is unknown. ErrRemoved is not a failure.
//
// If a disk is replaced by an older copy, its member forgets what it has acknowledged. ErrLogLost ends that
// member if the leader knows what it had acknowledged. If the leader does not know, the member can help to
// elect one that lacks committed entries. ErrAhead then ends the members that have these entries, as soon as the
// leader sends other entries in their place, or a snapshot without them.
package raft
