// Package member is the group that decides how one manager lives in its cluster: its state directory, identity, listeners, peers, clock and
// metrics. Replication is left to holdfast/manager/state/raft, and the work for the whole cluster to the group leader.
package member
