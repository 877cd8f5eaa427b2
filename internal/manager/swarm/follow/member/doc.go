// Package member gives a manager a place in a Docker swarm. It has a drained node and a manager's certificate there, but no vote.
//
//	swarm, err := member.Enroll(ctx, dir, "10.0.0.1:2377", token) // once
//	...
//	o, err := member.Observe(dir, logger)
//	...
//	err = o.Run(ctx)
//
// A stored directory can still be that of a voter in the swarm's Raft group, and then contains a copy of the swarm's log. An Observer never
// uses that vote. It asks the swarm's leader to remove it, and then deletes the copy. The swarm must have a quorum without the vote.
package member
