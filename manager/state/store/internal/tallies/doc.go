// Package tallies counts the objects of a table by their class, and keeps the counts current by following the changes.
//
// A result always equals a fresh count of the table. Tallies are a cache, and no part of the replicated state. Any goroutine may use a
// Cache. Only the holder of the write lock may use an AtHead.
package tallies
