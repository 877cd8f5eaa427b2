// Package versions keeps the earlier specs of objects, and forgets the oldest ones when they exceed their limits.
//
// Most versions are kept as differences from an earlier one. The limits, and snapshots, know only their whole size and form.
//
// What is kept depends only on the changes, and on the limits that the leader puts into each log entry, so it is the same on all members.
// A Set that a root has never changes, and any goroutine may read it. Only Apply makes the next one, through an Editor.
package versions
