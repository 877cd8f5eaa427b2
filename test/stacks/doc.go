// Package stacks tests stacks end to end, with Compose files, ctl and managers that run as real processes. The controllers run, but no
// engine joins, so the newest release stays pending. test/workers and test/engines test how releases end.
//
// Some tests compare what ctl prints with a transcript in testdata, in which IDs, revisions and times are
// replaced. After an intended change, rewrite the transcripts and review the diff:
//
//	go test -count=1 -run TestRealInputs ./test/stacks -update
//
// Other tests kill the leader while a stack is changed. ctl must still succeed, and the change must be made
// exactly once.
//
// # TestLifecycle
//
// TestLifecycle takes one application of our own and six published ones through at least sixteen steps, from the first deployment to the
// removal. It kills the leader at one of these moments:
//
//   - while the request is in transit
//   - after the other managers have received the log entry, but before the reply is sent
//   - while another manager is forwarding the call to the leader
//
// In every case, the step must be applied exactly once, and all managers must have the same state.
//
// For our own application, the leader is killed in every step. The published applications need HOLDFAST_WIDE, and there it is killed in
// every sixth step. If you set HOLDFAST_SOAK to a duration for the test, such as 6m, the leader is killed in every step of every
// application. The test then runs additional rounds, in which the time and the method of each kill are random.
package stacks
