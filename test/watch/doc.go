// Package watch tests watches on managers that run as real processes, while leaders are killed and history is
// compacted. The events that each watcher receives are compared with lists of every revision.
//
//	go test -count=1 -run TestRace -v ./test/watch
//
// Three managers run with eight writers, 200 watches and compaction, and the leader is killed three times.
package watch
