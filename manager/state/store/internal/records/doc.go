// Package records keeps encoded objects in go-memdb, in pages of up to 64 records, and reads single fields of them without decoding.
//
// A record or a page that a database has never changes, so any goroutine may read it without a lock. Only Apply and Restore write, and
// they write to a database that nobody reads yet.
//
// A Filler loads a table from a snapshot, and refuses IDs that repeat or are out of order.
package records
