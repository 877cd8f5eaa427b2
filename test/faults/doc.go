// Package faults tests managers that run as real processes under faults: kills, pauses, full disks, damaged
// files, wrong flags and bad input.
//
//	go test -count=1 -run TestDiskFull -v ./test/faults
//
// By default each test runs in a short form. With HOLDFAST_SOAK=10m, some run longer or repeat their faults.
//
// # Backups and restores
//
// TestOperator generates a random sequence of operations on three machines. It makes and restores backups, runs force-new-cluster, replaces
// managers, and rotates the CA and the unlock key. It also kills processes, partitions the network, and starts managers from old state
// directories. It runs 2 seeds of 10 steps, one with -short, and 6 seeds of 16 steps in make soak.
//
// These conditions must hold after each step:
//
//   - If managers of different incarnations can reach each other, eventually only one incarnation acknowledges writes.
//   - No incarnation loses a write that it has acknowledged. A new incarnation also keeps every write that its source contained. The source
//     is the backup, or the manager on which force-new-cluster ran.
//   - Every locked manager can be unlocked with a key that was shown to the operator.
//
// The test leaves out the cases that cannot be prevented, which docs/reference/recovery.md lists.
//
// # Upgrade and disaster recovery
//
// TestThirdYear starts three managers of the last release, with simulated engines and a client that writes. It then goes through these
// events:
//
//   - an upgrade, a downgrade, and a second upgrade
//   - a lost manager, a wiped disk, a new address, and a full disk
//   - expired manager certificates
//   - the loss of quorum, and a restore at other addresses
//
// After each event, the test checks the acknowledged writes, the containers, and the service's address and port. It also passes the
// managers' metrics to promtool, which must fire exactly the expected alerts. The test fails unless it has run every command of the pages
// that newYear reads, except those in the numbered steps of runbooks.
//
// Its prerequisites are the git history for the upgrade, root for the full disk, and promtool for the alerts.
//
// # Faults in real processes
//
//   - The disk is not mounted, or the state directory is incomplete. The manager refuses to start. If somebody creates a new cluster at
//     that address instead, clients do not mistake it for the old one, because replies contain the cluster's ID.
//   - The Raft log is truncated, or its newest file is missing. The manager refuses to start, and deletes nothing.
//   - Any single bit of the Raft log or of a snapshot is flipped. The manager detects the damage, or the bit has no effect.
//   - The files of a running manager are removed. The manager writes them again, and starts with every write that it has acknowledged.
//   - A snapshot file is damaged while it is being sent. The leader makes a new snapshot. After other failures, it retries with a backoff
//     of up to 30 seconds.
//   - A voting manager's state directory is replaced by an older copy, and that manager helps to elect a leader. The damage must be
//     detected. If the new leader lacks committed log entries, a manager that still has those entries stops with an error.
//   - All managers get new addresses. The managers find each other again after the operator passes the new address of one manager with
//     --join-addr. This works because each manager replies to the address that a message came from.
//   - The leader's machine freezes. A manager that has forwarded a call abandons it once there is a new leader. The client retries the call
//     with the same request ID.
//   - A manager is starting, or has no quorum. The manager reports this immediately, and names the managers that it cannot reach. Clients
//     try the next manager.
//   - A request is huge, unfinished or deeply nested. The manager refuses the request before it uses memory for it.
//   - A request crashes a manager. The client stops retrying after the request has crashed a second manager.
//
// The scripts in test/sim/testdata/scripts replay the disk faults of this list in the simulator.
//
// # Locks
//
// TestLockIsLinearizable checks the history of a typed.Mutex with Porcupine, while leaders are killed, paused and cut off, and holders
// stall. As a control, the history of a second lock whose holders do not fence their writes must fail the check.
//
// # Tables
//
// Two tests check the history of Get, Put, Update and Delete with Porcupine, including updates that fail or change nothing. One cuts off a
// follower and the leader. The other pauses a follower and restores a backup, and its clients have a scope.
//
// # The HTTP API
//
// TestHTTPUnderLeaderKills reads, puts, swaps and deletes items through all managers while leaders are killed, and checks the history with
// Porcupine. Writes are repeated with their idempotency keys until they have an answer. Meanwhile, the EventSource from npm watches through
// a load balancer, and must receive each write exactly once.
//
// # Transactions and history
//
// One test runs concurrent transactions through client/typed while it kills leaders, and checks their invariants at every revision. Another
// restores a removed service after thousands of status changes and a restart of all managers.
package faults
