// Package indexes maps the values of indexed fields to the IDs of objects. It defines the keys, and keeps them in order.
//
// Keys never change: With returns the next ones, so any goroutine may read them without a lock. The leader replicates the keys that a
// change adds and removes, so their encoding is part of the cluster format.
package indexes
