// Package upgrade brings the data of a cluster to the newest format. It is the only code that knows what the formats before
// clusterformat.Oldest lack, apart from the replay of their logs.
//
// The data is migrated through Raft, like any other change. The managers cannot each convert their own directory, because they have
// stopped at different revisions.
//
// Below the oldest format, the cluster awaits its upgrade:
//
//   - The store serves reads, and Admit refuses nearly all writes.
//   - The leader runs no controller, so containers keep running, and no node or time to live expires.
//   - If a member that still runs the old format is reachable, the leader hands over to it. A rolling upgrade therefore stops writes only
//     for a moment, when the last such member goes.
//   - Otherwise, Task carries out the steps, and raises the format to the oldest. It needs only a quorum, since the cluster would otherwise
//     wait for a dead member for ever.
//
// In the oldest format, the cluster works as usual. Task raises it to the newest once all members are reachable and can read that.
//
// A step finds its work in the data, and the format is raised last. So a new leader simply begins again. No step runs, and no format is
// raised, while the cluster's spec holds the format. A restored backup is a cluster like any other.
//
// To add a format, raise both constants in package clusterformat, and add a step if stored objects must change.
package upgrade
