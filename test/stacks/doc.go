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
package stacks
