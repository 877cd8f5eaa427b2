package storage

import (
	"bytes"
	"encoding/binary"
	"fmt"
)

// record is a decoded record. Its body is a part of the segment's data.
type record struct {
	seq, index, term uint64
	kind, typ        byte
	body             []byte
	offset           int64
}

// batchHeader is a decoded batch header with a correct checksum.
type batchHeader struct {
	records uint32
	length  uint64
	synced  int64
	seq     uint64
}

// scanner reads the batches of one segment file held in memory. Except for scan, its methods also work on a part of the file.
type scanner struct {
	file   string
	data   []byte // modified: decrypted as it is read
	base   int64  // offset of data in the file
	header *segmentHeader
	last   bool // this is the newest segment, whose end may be torn

	minSize int64  // bytes that were synced, according to the segment's header and log/end
	end     int64  // end of the last complete batch
	length  int64  // of the batch at end, while its records are visited
	synced  int64  // everything before it is known to be synced; initialized by the caller
	chain   uint32 // checksum of the checksums of header and batches
	next    uint64 // sequence number of the next record
	mended  int64  // length of the last batch, if the file lacks it in the trailer
	closed  bool   // the last batch is the mark that Close writes
}

// scan calls visit for each record of the segment, in order. Afterwards s.end is where the next batch goes.
// Anything beyond it is a torn end. If an intact batch follows damaged ones, scan calls skip and continues with that batch.
func (s *scanner) scan(skip func(damage error), visit func(*record) error) error {
	s.end = segmentHeaderSize
	s.minSize = s.synced
	s.chain = s.header.crc
	s.next = s.header.firstSeq
	size := int64(len(s.data))
	if s.minSize > size {
		return s.damaged(size, "the file is %d bytes long and was at least %d", size, s.minSize)
	}
	for s.end < size {
		h, found := s.batchAt(s.end)
		if found != nil && s.mendLength() {
			h, found = s.batchAt(s.end)
		}
		if found != nil {
			damage := s.checkTorn(found)
			if damage == nil || !s.seekBatch() {
				return damage
			}
			skip(damage)
			continue
		}
		if err := s.records(h, visit); err != nil {
			return err
		}
		s.chain = extendChain(s.chain, binary.LittleEndian.Uint32(s.data[s.end+int64(h.length)-batchTrailerSize:]))
		s.synced = max(s.synced, h.synced)
		s.end += int64(h.length)
	}
	return nil
}

// written returns the length of the data without the zeros at their end. A write into zeroed space that is interrupted leaves zeros where
// a write that makes the file longer leaves nothing.
func (s *scanner) written() int64 { return int64(len(bytes.TrimRight(s.data, "\x00"))) }

// mendLength completes the batch at s.end if its write into zeros stopped in the last field, and reports whether it has done so. Such a
// batch must not be dropped as torn: one flipped bit can make a synced batch look the same.
func (s *scanner) mendLength() bool {
	h, ok := s.headerAt(s.end)
	end := s.end + int64(h.length) //nolint:gosec // checked by headerAt
	if isInZeros := end < int64(len(s.data)); !ok || !s.last || s.end < s.minSize || !isInZeros {
		return false
	}
	field, written := end-trailerLengthSize, s.written()
	length := binary.LittleEndian.AppendUint64(nil, h.length)
	if written < field || written > end || !bytes.HasPrefix(length, s.data[field:written]) {
		return false
	}
	copy(s.data[field:], length)
	if _, damage := s.batchAt(s.end); damage != nil {
		clear(s.data[written:end])
		return false
	}
	s.mended = end - s.end
	return true
}

// trailerLengthSize is the size of the last field of a batch.
const trailerLengthSize = 8

// seekBatch advances to the next intact batch, and reports whether there is one.
func (s *scanner) seekBatch() bool {
	for at := s.end + batchAlign; at < int64(len(s.data)); at += batchAlign {
		if _, hasHeader := s.headerAt(at); !hasHeader {
			continue
		}
		if h, damage := s.batchAt(at); damage == nil {
			s.end, s.next = at, h.seq
			return true
		}
	}
	return false
}

func (s *scanner) damaged(offset int64, format string, args ...any) *DamageError {
	return &DamageError{File: s.file, Offset: offset, Record: s.next, Reason: fmt.Sprintf(format, args...)}
}

// headerAt returns the batch header at an offset, if there is a complete one whose checksum, segment and offset
// are correct.
func (s *scanner) headerAt(at int64) (batchHeader, bool) {
	if at-s.base+batchHeaderSize > int64(len(s.data)) {
		return batchHeader{}, false
	}
	le := binary.LittleEndian
	p := s.data[at-s.base:][:batchHeaderSize]
	if le.Uint32(p) != batchMagic || le.Uint32(p[60:]) != checksum(s.header.crc, p[:60]) ||
		le.Uint64(p[16:]) != s.header.number || le.Uint64(p[24:]) != uint64(at) {
		return batchHeader{}, false
	}
	h := batchHeader{
		records: le.Uint32(p[4:]),
		length:  le.Uint64(p[8:]),
		synced:  int64(le.Uint64(p[32:])),
		seq:     le.Uint64(p[40:]),
	}
	ok := h.length >= minBatchSize && h.length <= MaxBatchSize+minBatchSize && h.length%batchAlign == 0 &&
		h.records > 0 && h.synced >= 0 && h.synced <= at
	return h, ok
}

// batchAt checks that there is a complete batch at an offset. It does not look at the batch's records.
func (s *scanner) batchAt(at int64) (batchHeader, *DamageError) {
	h, ok := s.headerAt(at)
	if !ok {
		return h, s.damaged(at, "invalid batch header")
	}
	if h.length > uint64(s.base+int64(len(s.data))-at) {
		return h, s.damaged(at, "the file ends within a batch of %d bytes", h.length)
	}
	le := binary.LittleEndian
	b := s.data[at-s.base:][:h.length]
	t := b[len(b)-batchTrailerSize:]
	if le.Uint32(t[4:]) != trailerMagic || le.Uint64(t[8:]) != h.length {
		return h, s.damaged(at+int64(h.length)-batchTrailerSize, "invalid batch trailer")
	}
	if le.Uint32(t) != checksum(0, b[:len(b)-batchTrailerSize]) {
		return h, s.damaged(at, "wrong batch checksum")
	}
	return h, nil
}

// checkTorn returns nil if the damaged batch at s.end is the torn end of the log: a missing end or a sector of
// zeros shows that the batch was never synced, and no later batch says that it was. Otherwise it returns the
// error.
func (s *scanner) checkTorn(found *DamageError) error {
	at, size := s.end, int64(len(s.data))
	h, ok := s.headerAt(at)
	if !s.last || at < s.minSize {
		return found
	}
	from := at + batchAlign
	switch {
	case ok && (h.length > uint64(size-at) || s.written() < at+int64(h.length)-trailerLengthSize):
		from = size // the end is missing
	case ok:
		from = at + int64(h.length)
		if !zeroSector(s.data[:from], at) {
			return found
		}
	case s.written()-at < batchHeaderSize:
		// the end is missing
	default:
		if to := min(nextSector(at), size); !allZero(s.data[at:to]) {
			return found
		}
	}
	for p := from; p+batchHeaderSize <= size; p += batchAlign {
		later, ok := s.headerAt(p)
		if ok && later.synced > at {
			return s.damaged(at, "%s, before offset %d, up to which everything was synced according to the batch at %d",
				found.Reason, later.synced, p)
		}
	}
	return nil
}

// records decrypts the batch at s.end and calls visit for its records.
func (s *scanner) records(h batchHeader, visit func(*record) error) error {
	s.length = int64(h.length) //nolint:gosec // checked by batchAt
	b := s.data[s.end-s.base:][:s.length-batchTrailerSize]
	body, err := s.header.cipher.open(b[batchHeaderSize:], b[:batchHeaderSize])
	if err != nil {
		return s.damaged(s.end, "%v", err)
	}
	start := s.end + batchHeaderSize + nonceSize
	s.closed = false
	n, off, err := splitRecords(body, h, func(r *record) error {
		r.offset += start
		if r.seq != s.next && (r.kind != kindOpened || r.seq != nextRun(s.next)) {
			return fmt.Errorf("unexpected sequence number %#x", r.seq)
		}
		s.next = r.seq + 1
		s.closed = r.kind == kindClosed
		return visit(r)
	})
	if err == nil && n != h.records {
		err = fmt.Errorf("%d records in a batch of %d", n, h.records)
	}
	if err != nil {
		return s.damaged(start+int64(off), "%v", err)
	}
	return nil
}

// nextRun returns the first sequence number of a new run. next is the number after that of the last record.
func nextRun(next uint64) uint64 { return ((next-1)>>runBits + 1) << runBits }

// splitRecords calls visit for each record in the body of a batch. It returns how many there were, and where it
// stopped.
func splitRecords(body []byte, h batchHeader, visit func(*record) error) (n uint32, off int, err error) {
	le := binary.LittleEndian
	for n < h.records {
		p := body[off:]
		if len(p) < recordHeaderSize || uint64(le.Uint32(p)) > uint64(len(p)-recordHeaderSize) {
			return n, off, fmt.Errorf("record %d of the batch is longer than the batch", n)
		}
		length := recordHeaderSize + int(le.Uint32(p))
		r := record{
			seq: le.Uint64(p[8:]), index: le.Uint64(p[16:]), term: le.Uint64(p[24:]),
			kind: p[4], typ: p[5],
			body:   p[recordHeaderSize:length:length],
			offset: int64(off),
		}
		if le.Uint16(p[6:]) != 0 || n == 0 && r.seq != h.seq {
			return n, off, fmt.Errorf("invalid header of record %d of the batch", n)
		}
		if err := visit(&r); err != nil {
			return n, off, err
		}
		n++
		off = min(off+(length+7)&^7, len(body))
	}
	if rest := body[off:]; len(rest) >= batchAlign || !allZero(rest) {
		return n, off, fmt.Errorf("%d bytes after the last record of the batch", len(rest))
	}
	return n, off, nil
}

func nextSector(at int64) int64 { return (at/sectorSize + 1) * sectorSize }

// zeroSector reports whether data has a sector, or a part of one, that is all zero. It looks at the sectors
// after from.
func zeroSector(data []byte, from int64) bool {
	for size := int64(len(data)); from < size; from = nextSector(from) {
		if allZero(data[from:min(nextSector(from), size)]) {
			return true
		}
	}
	return false
}

func allZero(b []byte) bool {
	for len(b) >= 8 {
		if binary.LittleEndian.Uint64(b) != 0 {
			return false
		}
		b = b[8:]
	}
	for _, c := range b {
		if c != 0 {
			return false
		}
	}
	return true
}
