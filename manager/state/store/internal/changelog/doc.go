// Package changelog keeps what each recent revision has changed: the records before and after it, and the request that has made it.
//
// A Log has each revision above its floor exactly once. The newest entries are in memory as they are, and the older ones are packed into
// compressed blocks. A reader unpacks the blocks that it needs without any lock that a writer takes, skips the others by their summary,
// and shares one unpacked copy with all other readers. Where blocks begin and end differs between members, and has no effect on any
// result.
//
// Only Apply and Restore change a Log, and they change a copy of the value that readers have. Any goroutine may read.
package changelog
