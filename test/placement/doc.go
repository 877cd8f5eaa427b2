// Package placement simulates the controllers of a cluster, with its engines and users, from one source of decisions. It runs the real
// tasks of the leader that concern services: controllers.Services, controllers.Scheduler and dispatcher.Leader.
//
// Everything runs in one goroutine and in virtual time, so that the same decisions always give the same run. Whenever one of these
// tasks writes, others may do something between its plan and its write, the leader may change, and the outcome may get lost.
//
// After each revision, the state is checked: see checks in check_test.go, and rules in rules_test.go for those that need the past.
// settled_test.go has what must hold once the trouble is over. data_test.go follows the content of local volumes.
// volumes_test.go runs the same world with cluster volumes, through restores, lost mounts and machines that join again.
package placement
