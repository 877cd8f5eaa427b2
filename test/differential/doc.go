// Package differential plays the same scenarios against SwarmKit's orchestrators and against Holdfast's, and compares what users can
// observe. A difference fails the test unless an entry in differences_test.go allows it.
//
//	go test ./test/differential -run 'TestScripts/a_crash' -v -trace-tasks
//
// Scenarios are the scripts in testdata, or are drawn from a seed. Both sides run in virtual time with the engines of package world.
// SwarmKit's side is the program test/swarmkit/oracle, because its API registers the same protobuf names as ours.
//
// SwarmKit breaks ties by map order and random IDs, so it can have several outcomes. Ours must match one of them: after a mismatch,
// SwarmKit plays again. Ours plays only once.
//
// A second judge, in outcome_test.go, asks only whether users are worse off than on Swarm. No difference excuses that, except for the few
// trade-offs in tradeoffs_test.go. It plays the default specs of Dokploy and CapRover, and a matrix of programs, settings and what users do
// next: a fixed sample of it, or all of it in make soak.
//
//	go test ./test/differential -run 'TestOutcomesOfMatrix/^8962$' -cells 100000 -v -trace-tasks
//	go test ./test/differential -run TestOutcomes -outcome-plays 10    # fails sooner, with fewer plays of SwarmKit
//
// # Scripts
//
// A script has one step on each line. It has the nodes n1, n2 and n3, unless its first step is "node". Only "wait" and "observe" take time.
//
//	scenario TITLE                      begins a script
//	node NAME [cpus=4] [LABEL=VALUE]…   an engine joins
//	image NAME [OPTION]…                such as pull=3s, missing or locks: see world.Image; other images just run
//	create SERVICE [OPTION]…            options are named after those of docker service create: see spec_test.go
//	update SERVICE [OPTION]…            changes the spec that the script last sent, as Docker's API does
//	rollback|remove SERVICE
//	exit SERVICE N CODE                 the Nth running container exits
//	pick ALIAS SERVICE                  names the node that has the most containers of the service
//	cut|heal NODE                       the link to the managers; containers run on
//	stop|kill|start NODE                the engine; its containers exit with 0 (stop), or fail (kill)
//	drain|pause|activate|remove-node NODE
//	label NODE [LABEL=VALUE]…           replaces all labels
//	history LIMIT                       sets the task history limit
//	elect                               another manager becomes the leader
//	wait DURATION
//	observe DURATION                    waits, and ends a period: all since the last "observe" is compared
//	expect SERVICE ASPECT=VALUE…        what Holdfast must show in that period: see world.Aspect
//	differs NAME…                       the differences that this script must show; no others are allowed
//
// # What is compared
//
// SwarmKit's dispatcher is replaced by a model, and the scenarios have no networks.
//
//	go test ./test/differential -run 'TestSeeds/^17$' -v -trace-tasks    # the script, and what both sides did
//	go test ./test/differential -seeds 500 -sample 20 -timeout 0         # after changing scenarios
//
// The test compares these results:
//
//   - how often each slot starts a task, and the largest number of containers that a slot has at the same time
//   - timing, to within a second
//   - the tasks and the update status that Docker's clients see
//
// Only the differences in docs/reference/orchestrator-differences.md are allowed. For each difference, the test limits how far the results
// may differ. In make soak, TestListExcusesNoFault adds bugs on purpose, to verify that the comparison still detects them despite the
// allowed differences.
//
// The scenarios are the scripts in test/differential/testdata, and 100 more that are generated from fixed seeds (500 in make soak). make
// test checks only the expect lines of the scripts, which do not need SwarmKit.
//
// SwarmKit breaks ties at random, so the test runs it up to 100 times, until one of its outcomes matches Holdfast's. The flag -sample
// detects flaky scenarios. It fails a scenario if Holdfast's outcome varies, or if fewer than a quarter of SwarmKit's outcomes match.
package differential
