// Package sim simulates a whole cluster with its clients, from one seed:
//
//	cryptotest.SetGlobalRandom(t, 42) // raft draws its election timeouts from the process's random source
//	res := sim.Run(sim.Options{Seed: 42, Keep: 60})
//	if res.Failure != nil {
//		t.Fatal(res.Failure) // the check that failed, and the last 60 lines of the trace
//	}
//
// It runs the product's own code: the steps of the raft node, the log and the snapshots, the store with its
// pipeline, the interceptor and the proxy. The clock, the network, the disks and the clients are simulated.
// Nothing runs by itself: everything that happens is an event in one queue, and a call that waits is a
// coroutine. So a seed always replays the same run, as long as the order of random draws in the code does not
// change.
//
// The files, from the inside out: world (events, random numbers, failures), task (calls that wait), truth
// (what was committed, and the checks against it), machine and process (one member), network, rpc, ops (what
// calls do), client, faults, run.
//
// # Running it
//
// The first command runs the simulator for six minutes. The second runs one seed, and prints the last 1,000 lines of its trace.
//
//	make sim
//	HOLDFAST_SIM_SEED=120 HOLDFAST_SIM_TRACE=1000 go test -run 'TestSeeds$' ./test/sim
//
// make soak verifies for 20 seeds that a seed always gives the same result.
//
// When a seed fails, the simulator prints its trace. After you fix the bug, add the seed to test/sim/testdata/seeds. The seeds in that file
// run first. After any change to the simulator, the seed may no longer trigger the bug, so also add the bug as a mutant.
// test/sim/testdata/scripts contains scenarios that you can read step by step.
//
// In most runs, the members keep very little in memory. They then read old entries from the log's files, and past revisions from the
// compressed history.
//
// # Injected faults
//
// The seed also determines how often each fault occurs, so some runs are calm and others are chaotic. At the end of a run, the faults stop
// and the cluster must recover. A member is a manager in the Raft group.
//
//   - time: The members' virtual clocks differ, ticks are irregular, and processes freeze for seconds.
//   - network: Messages are lost, duplicated, delayed and reordered. Connections are cut in one or both directions. Snapshot transfers are
//     interrupted. Client connections break before or after the call was executed.
//   - disk: A power loss discards some of the writes and file names that were not synced. Each sector of such a write is kept or lost
//     separately. Syncs fail. Disks hang for seconds. Reads of old log entries fail, end early or return a wrong bit.
//   - processes: Processes are killed. Power is lost at any disk operation, including during startup, and on all members at once.
//   - leadership: Election timeouts are random, and leadership is transferred. A leader is partitioned while it has pending writes, and
//     returns after the other members have compacted their logs.
//   - Raft: Proposals are rejected. Log entries contain stale transactions, which are not based on the current state.
//   - store: A transaction cannot be applied, in which case the member must stop.
//   - membership: Learners join and are promoted. Members leave or get a new address. Members that were removed return with their old IDs.
//
// # Checks
//
// The simulated clients create, replace and remove objects of all kinds. They also use compare-and-set, and transfer money between
// simulated accounts. They run batches, and transactions that fail or change nothing. They use linearizable, min=, local and past reads,
// and follow the change log from a cursor. They abandon calls and retry them on any member, with or without the same request ID.
//
// The simulator compares the clients' results with what was committed. Each check has the name that the simulator prints.
//
//   - calls are linearizable: The linearizability checker Porcupine checks the calls on each object, and the calls on all accounts
//     together. A write with an unknown outcome may take effect at any later time. An error such as "exists" or "out of sequence" counts as
//     a read.
//   - real time is kept: The reply to a write or a linearizable read is never older than a revision that any client had seen before the
//     call.
//   - what is acknowledged is there: An acknowledged write was applied exactly once, at the revision in the reply.
//   - what failed does not show: A write that was reported as not applied is never applied.
//   - nothing is done twice: No request and no operation is applied twice.
//   - history names the user: The history records the user who made a write, even if another manager forwarded the call or a different user
//     retried it.
//   - sums are kept: The total of all accounts is the same at every revision.
//   - reads show what was committed: Each read returns the state at its revision.
//   - revisions go up by one, a revision means one state: Revisions are consecutive. A revision has the same hash, transaction, time and
//     objects on every member.
//   - members agree at an index, members agree on all objects: After each log entry, the members have the same metadata, such as the
//     revision, the state hash and the membership. After every eighth entry, their objects are compared too.
//   - watchers see the log: Watchers receive every revision once and in order.
//   - one leader a term, one vote a term, log matching, leader completeness, state machine safety: The invariants of Raft's TLA⁺
//     specification hold.
//   - what was acknowledged is on disk, a vote is on disk: If a member has reported a log entry or a vote to other members, that entry or
//     vote is still on its disk when it restarts.
//   - no transaction is refused, an entry holds its own term, the fence holds: The members never have to refuse a transaction as stale. A
//     log entry contains only transactions that were created in the entry's term. A transaction is applied only to the state on which it
//     was computed.
//   - removed IDs are not used again: A member that was removed is never added again with the same ID.
//   - a member starts, a member goes on, nothing panics: No member fails to start, stops with an unexpected error, or panics.
//   - it goes on when nothing breaks, nothing waits for ever: Once the faults stop, the cluster makes progress, and no call or transaction
//     stays pending.
//
// # Mutants
//
// Mutation testing verifies that the simulator detects bugs. A mutant is a bug that is added to Holdfast on purpose. For example, a reply
// is sent before the log is synced, a vote is not written to disk, or a snapshot lacks an object.
//
//	make mutants                                        # all mutants
//	HOLDFAST_MUTANTS=head-kept,min-read make mutants    # some mutants
//
// Each mutant consists of a few edits to the source code, which are listed in test/sim/mutants_*_test.go. TestMutants builds the simulator
// once with all edits, using go test -overlay, and then enables one mutant at a time. An ordinary run of the simulator must fail with the
// mutant enabled. The same seed must pass with the mutant disabled. CI only checks that the source code still contains the text that
// each edit replaces.
//
// # What is not simulated
//
// Other tests cover these parts:
//
//   - gRPC, TLS, sockets and real files: test/faults and test/stacks run real processes and kill them. test/swarmkit sends the requests of
//     SwarmKit's swarmctl.
//   - concurrency between goroutines: The race detector and the tests with real processes cover it. The simulator drives the Raft node's
//     loop, appender and applier one step at a time.
//   - disks that return other bytes than were written: The tests of manager/state/raft/storage flip each bit.
//
// The simulator also leaves out these parts:
//
//   - The queues and streams of the Raft transport, because the simulated network replaces them.
//   - Validation and stacks. They make each change within a single transaction, so a simulated fault could not leave the change half done.
//   - watch.Queue, because its consumers are goroutines. In the simulator, watchers are cursors.
package sim
