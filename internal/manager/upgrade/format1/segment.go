package format1

import (
	"bytes"
	"encoding/binary"
)

const (
	sectorSize        = 512 // a disk writes a sector completely or not at all
	segmentHeaderSize = 512
	batchHeaderSize   = 64 // also the alignment of batches
	batchTrailerSize  = 16
	recordHeaderSize  = 40
	maxIDSize         = 128

	batchMagic   = "HFB1"
	trailerMagic = "HFBE"
)

// identity names the member that wrote a log.
type identity struct {
	clusterID, nodeID string
	raftID            uint64
}

// segment is one file of the raft log.
type segment struct {
	identity
	data          []byte
	number        uint64
	created       uint64 // bytes that were synced before the file got its name
	headerSum     uint32 // the checksums of the batch headers start from it
	previousChain uint32 // chain of the previous segment
	chain         uint32 // checksum of the checksums of the header and of all batches read so far
}

// batchHeader describes one write to a segment.
type batchHeader struct {
	records uint32
	length  uint64 // including header and trailer
	synced  uint64 // offset up to which the file was synced before this write
	mask    uint64 // the records are XORed with it, so that no written sector is all zero
}

// record is an item of the log. Its kind decides what the other fields mean.
type record struct {
	kind, subtype byte
	index, term   uint64
	body          []byte
}

func openSegment(data []byte) (*segment, error) {
	sum, err := checkHeader(data, segmentMagic, segmentHeaderSize)
	if err != nil {
		return nil, err
	}
	clusterSize, nodeSize := binary.LittleEndian.Uint16(data[52:]), binary.LittleEndian.Uint16(data[54:])
	if clusterSize > maxIDSize || nodeSize > maxIDSize {
		return nil, damaged("the IDs in the header are too long")
	}
	s := &segment{
		identity: identity{raftID: u64(data[56:]), clusterID: string(data[64:][:clusterSize]), nodeID: string(data[192:][:nodeSize])},
		data:     data, number: u64(data[16:]), created: u64(data[40:]), previousChain: u32(data[48:]), headerSum: sum, chain: sum,
	}
	if s.size() < s.created {
		return nil, damaged("the file has %d bytes, but was created with %d", s.size(), s.created)
	}
	return s, nil
}

func (s *segment) size() uint64 { return uint64(len(s.data)) }

// scan visits all records in order, and returns the size of the torn tail. Only the newest segment can have one.
func (s *segment) scan(newest bool, visit func(record) error) (torn uint64, err error) {
	for at := uint64(segmentHeaderSize); at < s.size(); {
		h, ok := s.headerAt(at)
		if !ok || !s.intact(at, h) {
			if newest && s.incomplete(at) && !s.wasSynced(at) {
				return s.size() - at, nil
			}
			return 0, damaged("the batch at offset %d is incomplete or has a wrong checksum", at)
		}
		trailer := at + h.length - batchTrailerSize
		if err := splitBatch(s.data[at+batchHeaderSize:trailer], h, visit); err != nil {
			return 0, err
		}
		s.chain = checksum(s.chain, s.data[trailer:trailer+4])
		at += h.length
	}
	return 0, nil
}

// headerAt returns the batch header at an offset, if a valid one is there.
func (s *segment) headerAt(at uint64) (batchHeader, bool) {
	p := s.data[at:]
	if len(p) < batchHeaderSize || string(p[:4]) != batchMagic || u32(p[60:]) != checksum(s.headerSum, p[:60]) {
		return batchHeader{}, false
	}
	h := batchHeader{records: u32(p[4:]), length: u64(p[8:]), synced: u64(p[32:]), mask: u64(p[48:])}
	inPlace := u64(p[16:]) == s.number && u64(p[24:]) == at
	return h, inPlace && h.length > batchHeaderSize && h.length%batchHeaderSize == 0
}

// intact reports whether a batch is complete and matches its trailer.
func (s *segment) intact(at uint64, h batchHeader) bool {
	if h.length > s.size()-at {
		return false
	}
	end := at + h.length - batchTrailerSize
	trailer := s.data[end:]
	return u32(trailer) == checksum(0, s.data[at:end]) && string(trailer[4:8]) == trailerMagic && u64(trailer[8:]) == h.length
}

// incomplete reports whether a bad batch looks like an interrupted write: its end is missing, or one of its sectors was never written.
func (s *segment) incomplete(at uint64) bool {
	if s.size()-at < batchHeaderSize {
		return true
	}
	end := min(nextSector(at), s.size()) // without a header, only the first sector is known to belong to the batch
	if h, ok := s.headerAt(at); ok {
		if h.length > s.size()-at {
			return true
		}
		end = at + h.length
	}
	for ; at < end; at = nextSector(at) {
		if len(bytes.TrimLeft(s.data[at:min(nextSector(at), end)], "\x00")) == 0 {
			return true
		}
	}
	return false
}

// wasSynced reports whether the file proves that a batch had reached the disk. Such a batch may have been acknowledged, and must not
// be dropped as a torn tail.
func (s *segment) wasSynced(at uint64) bool {
	for later := at + batchHeaderSize; later < s.size(); later += batchHeaderSize {
		if h, ok := s.headerAt(later); ok && h.synced > at {
			return true
		}
	}
	return at < s.created
}

func nextSector(at uint64) uint64 { return (at/sectorSize + 1) * sectorSize }

// splitBatch unmasks the body of a batch in place, and visits its records. It skips their checksums: that of the batch covers them.
func splitBatch(body []byte, h batchHeader, visit func(record) error) error {
	for word := body; len(word) >= 8; word = word[8:] {
		binary.LittleEndian.PutUint64(word, u64(word)^h.mask)
	}
	for range h.records {
		if len(body) < recordHeaderSize || uint64(u32(body)) > uint64(len(body)-recordHeaderSize) {
			return damaged("a record is longer than its batch")
		}
		end := recordHeaderSize + int(u32(body))
		r := record{kind: body[4], subtype: body[5], index: u64(body[16:]), term: u64(body[24:]), body: body[recordHeaderSize:end]}
		if err := visit(r); err != nil {
			return err
		}
		body = body[min((end+7)&^7, len(body)):] // records are padded to multiples of 8
	}
	return nil
}
