// Package storage keeps a member's raft log and its snapshot files on disk.
//
//	dir := storage.Dir{FS: storage.OS(), Path: path, Keys: storage.NewKeys(key)}
//	err := storage.Create(dir, id, storage.Batch{})
//	...
//	log, st, err := storage.Open(dir, storage.Options{})
//	...
//	err = log.Append(storage.Batch{Entries: entries, HardState: hardState})
//	...
//	err = log.Close()
//
// It uses two folders: log for the segments of the log, and snap for the snapshots. Nothing else may
// write there, and only one process may open them at a time: the caller holds a lock on the state folder.
//
// # Concurrency
//
// Append, Compact and Close of a Log must be called from one goroutine; its other methods may be called
// from any. Create, Exists, Open and Verify must be called before that, from any one goroutine. The snapshot
// functions may be called from any goroutine, at the same time as each other and as the log's methods, but each
// writer, reader and receiver must be used by one goroutine at a time. RemoveSnapshots may only be called at the
// start. All functions block on the disk. Nothing runs in the background.
//
// # Order of writes
//
// A marker is a record in the log that refers to a snapshot. The last marker says which snapshot to load. A
// snapshot is saved in this order:
//
//  1. Commit completes, syncs and renames the file, and syncs its folder.
//  2. One Append writes the marker, and a hard state whose commit index is at least the snapshot's index.
//  3. RenameReceived gives the file its final name, if it was received from the leader.
//  4. Compact removes old segments.
//  5. RemoveOldSnapshots removes old snapshots.
//
// A batch for which Append returned nil is in the log after any crash, unless it was NoSync. A batch for which
// Append failed is there entirely or not at all. An error of Append is final: after a failed sync nobody knows
// what is on the disk, so the process must end.
//
// # Encryption
//
// Each file has a key of its own. Its header contains that key, encrypted with one of the member's data keys, which
// the caller keeps. All encryption is XChaCha20-Poly1305. What is encrypted is stored as
//
//	0    24     random nonce
//	24          the encrypted bytes
//	     16     tag
//
// The associated data are the bytes of the header before it, so that nothing can be moved to another place. Checksums
// cover the encrypted bytes, so damage can be found without a key.
//
// # Segments
//
// The log is a chain of files, log/NUMBER.log. The numbers have 16 hexadecimal digits and no gap. A new segment
// is written to a file whose name ends in .tmp, already with its first batch. The file is synced and renamed,
// and the folder is synced. All of a segment is synced before the next one gets its name, so only the newest
// segment can have a torn end. Old segments are removed one by one, oldest first, and the folder is synced
// after each. A batch with a marker begins a new segment.
//
// All numbers are little-endian. Bytes that are not listed are zero. Checksums are CRC-32C (Castagnoli).
//
//	segment     header batch...
//
//	header      512 bytes
//	0    8      "HOLDFLOG"
//	8    4      format version, 6
//	12   4      1: the key is encrypted
//	16   8      segment number, from 1
//	24   8      sequence number of the first record
//	32   8      length of the segment before, 0 in number 1
//	40   8      length this file had when it got its name: all of it was synced
//	48   4      chain of the segment before
//	52   2, 2   lengths of the cluster ID and the node ID, at most 128 each
//	56   8      raft ID
//	64   128    cluster ID
//	192  128    node ID
//	320  72     the file's key, encrypted
//	508  4      checksum of the 508 bytes before
//
// The magic, the version and the header's checksum will stay in their places in later versions. A file with
// another version is refused.
//
// # Batches
//
// A batch is the content of one write. It begins at a multiple of 64, so that its header lies within one sector
// (512 bytes).
//
//	batch       header encrypted(record... padding) trailer
//
//	header      64 bytes
//	0    4      "HFB1"
//	4    4      number of records, at least 1
//	8    8      length of the batch, header to trailer, a multiple of 64
//	16   8      segment number
//	24   8      offset of the batch in the file
//	32   8      offset in the file up to which everything was synced before
//	            this batch was written, as was every older segment
//	40   8      sequence number of the first record
//	60   4      checksum of the 60 bytes before, begun with the checksum of the
//	            segment's header
//
//	trailer     16 bytes
//	0    4      checksum of the batch up to here, as it is on disk
//	4    4      "HFBE"
//	8    8      length of the batch again
//
// Encrypted bytes look random. So a sector of zeros was never written, whatever the entries contain.
//
// The chain of a segment is a checksum of the checksums of its header and of all its batches, in order. The
// header of the next segment contains it.
//
// # Records
//
//	record      header body, padded to a multiple of 8
//
//	header      32 bytes
//	0    4      length of the body
//	4    1      kind
//	5    1      type
//	8    8      sequence number
//	16   8      index
//	24   8      term
//
//	kind        index, term                  type        body
//	1 hard state  commit, term               0           raftpb.HardState
//	2 entry       the entry's                the entry's raftpb.Entry
//	3 marker      the snapshot's             see below   raftpb.ConfState
//	4 base        the last entry before      0           empty
//	              this segment (0, 0: none)
//	5 opened      0, 0                       0           empty
//	6 closed      0, 0                       0           empty
//
// No two records ever have the same sequence number. The numbers go up by one, and each run (an Open) begins with an
// opened record at the next multiple of 2^40, so that the numbers of a torn end are not used again.
//
// The first batch of a segment begins with a base record, the hard state and the latest marker. They repeat the
// state of the log, so that all older segments can be removed. A repeated marker (types 2 and 3) discards no
// entries.
//
// An entry at index i replaces all earlier entries at and above i. A received marker (type 1) discards every
// entry before it in the log, whatever its index. A local marker (type 0) discards none; the entries up to its
// index need not be there. Entries that were not replaced or discarded are live.
//
// Within a batch the marker comes first, then the entries, then the hard state. After each batch, the commit
// index is not above the last entry, the snapshot's index is not above the commit index, and no entry's term is
// above that of the hard state.
//
// # End of the log
//
// The file log/end contains an offset in a segment, up to which the log was synced:
//
//	end         32 bytes
//	0    8      "HOLDLEND"
//	8    4      format version, 6
//	12   8      segment number, 0 while the log is being created
//	20   8      offset
//	28   4      checksum of the 28 bytes before
//
// The file exists before the first segment does. It is replaced at the end of Open and Close, and after a new
// segment has got its name. A log that ends before this offset, or lacks the file,
// is refused.
//
// While the log is open, RecordSynced keeps a later offset in the file log/synced:
//
//	synced      24 bytes
//	0    8      "HOLDSYNC"
//	8    4      checksum of the segment's header
//	12   8      offset
//	20   4      checksum of the 20 bytes before
//
// A log that ends before this offset is opened, and State.Lost reports the difference. The file is ignored if it is missing or damaged.
// Open and Close remove it.
//
// What was appended after both offsets can be cut off without being noticed here, and so can everything if the whole
// folder is replaced by an older copy. The leader notices both, if it knows what the member has acknowledged.
//
// # Zeros
//
// The newest segment of an open log may end with zeros, which later batches replace. They are cut off before the next segment gets its
// name, and by Close. Open cuts them off like a torn end, but does not report them.
//
// # Torn ends
//
// A crash can leave the last batch incomplete. Open drops such a torn end. A damaged batch is a torn end, with
// everything after it, only if all of these are true:
//
//   - It is in the newest segment, beyond what was synced before the segment got its name, and beyond the
//     offset in log/end.
//   - Its end is missing or has been left zero, or one of its sectors, or the part of a sector that belongs to it, is all zero.
//   - No batch header after it says that it was synced.
//
// If such a batch lacks nothing but the length in its trailer, and zeros follow it, Open keeps it, and writes the length.
//
// # Damage
//
// Open skips other damage, and everything before it, if the records after it contain a hard state, a marker, and all
// entries above the snapshot. The log then counts as damaged until Compact has removed that segment. Any other damage
// is a DamageError that names the file, the offset and the record.
//
// CheckFiles, CheckContents and CheckSnapshot find damage while the log is open.
//
// # Snapshots
//
// Snapshots are stored in snap/snap-INDEX-TERM.snap, with 16 hexadecimal digits each. The names of temporary
// files end in .tmp, and that of a received snapshot in .received until the log has its marker. A snapshot
// without such an ending belongs to an entry that was in the log. If the log ends before that entry, it was cut
// off and is refused.
//
// A snapshot consists of sections of records. The store defines what they mean.
//
//	snapshot    header chunk... trailer chunk, and no byte after it
//
//	header      128 bytes
//	0    8      "HOLDSNAP"
//	8    4      format version, 6
//	12   4      1: the key is encrypted; 2: it is not, while the snapshot is sent to another member
//	16   8      index
//	24   8      term
//	32   72     the file's key, encrypted
//	124  4      checksum of the 124 bytes before
//
//	chunk       32 bytes, and the encrypted payload
//	0    4      length of the encrypted payload, which has at most 256 KiB and one record
//	4    1      kind: 1 a section begins, 2 records, 3 trailer
//	8    8      number of the chunk, from 0
//	16   4      number of records
//	28   4      checksum of the 28 bytes before and the payload
//
// The payload of a section chunk is the section's name: 1 to 64 bytes of printable ASCII. A name is used once,
// and there are at most 256. The payload of a records chunk is a list of records, each a 32-bit length (at most
// 16 MiB) and its bytes. The trailer's payload has the numbers of sections, of records, of bytes in records and
// of chunks before it, 8 bytes each; then 4 bytes with a checksum of the checksums of all
// chunks, and 4 zero bytes.
package storage
