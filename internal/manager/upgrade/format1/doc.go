// Package format1 reads a state directory in log format 1, which commit cb51c7d wrote. It never writes to the directory.
//
//	if format1.Holds(dir) {
//		state, err := format1.Read(dir)
//		…
//	}
//
// The format is frozen, so this package shares no code with the storage of the current format. The directory has these files:
//
//	lock                             locked while a manager runs
//	raft/log/NUMBER.log              segments of the raft log: a header, then batches of records
//	raft/snap/snap-INDEX-TERM.snap   snapshots: a header, then chunks of records in named sections
//
// Nothing is encrypted. Numbers are little-endian, and checksums are CRC-32C. Objects have the same encoding as today. Releases are
// not objects of their own: each is stored as several secrets.
package format1
