// Package timeleft keeps how much of each resource's time to live remained when a leader last recorded that.
//
// The records are replicated, but belong to no revision. A record counts only for the version of the spec that it names, and goes with
// its resource. Records never change: After returns the next ones, and only Apply calls it. Any goroutine may read.
package timeleft
