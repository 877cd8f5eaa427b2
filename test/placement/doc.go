// Package placement simulates the controllers of a cluster, with its engines and users, from one source of decisions. It runs the real
// tasks of the leader that concern services: controllers.Services, controllers.Scheduler and dispatcher.Leader.
//
// Everything runs in one goroutine and in virtual time, so that the same decisions always give the same run. Whenever one of these
// tasks writes, others may do something between its plan and its write, the leader may change, and the outcome may get lost.
//
// After each revision, the state is checked: see checks in check_test.go, and rules in rules_test.go for those that need the past.
// settled_test.go has what must hold once the trouble is over. data_test.go follows the content of local volumes.
// volumes_test.go runs the same world with cluster volumes, through restores, lost mounts and machines that join again.
//
// # Situations
//
// Engines and users act at random. The simulation includes these situations:
//
//   - Anything can happen between a controller's decision and its write.
//   - A new leader does not yet know what the previous leader has committed.
//   - Status reports arrive late, twice or out of order.
//   - An engine fails to prepare a task, and rejects the task before the managers have allowed it to start.
//   - An engine takes the whole grace period to stop a task, or reports old task states again after a restart.
//
// # Invariants
//
// These invariants must hold after each revision:
//
//   - A service has no more tasks than it asks for, and the rules in docs/reference/orchestration.md hold.
//   - Each node has the CPUs and host ports that its tasks were given. No address and no published port is allocated twice.
//   - As long as a task uses a virtual IP, that address belongs to the same service and has the same ports. A rollback gets the same
//     virtual IP back.
//   - No task gets a port on which another service still answers. If a network was removed and created again with the same name, no task of
//     the new network is placed on a node that still has the old one.
//   - If a slot has had a running task before, it gets a running task again whenever a node is available. This does not apply to jobs, to
//     slots that wait for their data, to services with --replace-after or a limited restart policy, or to a spec that cannot run or still
//     waits for a dependency.
//   - No task starts without data that its slot has, and no local volume gets a second writer that nobody asked for.
//   - Task states only move forward, and completed work is not repeated.
//   - While the leader suspects that its clock is wrong, no task is marked as orphaned, and no scheduled run of a job begins.
//
// Once the faults stop, each service must reach its desired state, and the controllers must then stop writing. make mutants also runs
// mutants against this simulation.
//
// TestVolumes runs that simulation with cluster volumes. Its driver fails calls and loses replies, and leaders change during calls. It also
// restores backups, loses mounts, lets machines join again, and uses drivers without attachments. It checks that a single-node volume never
// has writers on two nodes, and that no task starts on a stale mount.
//
// TestClockSteps sets the clock forward and back by hours and by years. After it has changed the clock, the test no longer checks the rules
// about delays. It requires the cluster to recover once the clock is correct.
package placement
