// Package requests remembers the outcomes of recent writes by their request IDs, so that a retry is not carried out twice.
//
// A Table has the record of each request above its floor, and all members forget the same ones. Only Apply and Restore add records, and
// they add them to a copy of the value that readers have. Any goroutine may read.
//
// The table only keeps and finds records. The store decides what happens to a retry, also to one whose record is gone.
package requests
