// Package member gives a manager a place in a Docker swarm. An Observer has a node and a certificate there, and no vote.
//
// A Member is in the swarm's Raft group, never leads, and gives what the swarm's managers agree on to a Store. Since a swarm can be left
// without a leader by that, managerd runs one only until Resign has made an observer of it.
//
//	swarm, err := member.Enroll(ctx, cfg.Dir, "10.0.0.1:2377", token) // once
//	...
//	o, err := member.Observe(cfg)
//	...
//	err = o.Run(ctx)
//
// A Member counts in the swarm's quorum. It votes, and it writes what it acknowledges to its log before, but it never asks for votes.
// Engines call it like any manager. It passes their calls on to the leader.
//
// core is the deterministic part: messages and ticks in, effects out. loop carries them out, with a worker for the log and one for the store.
package member
