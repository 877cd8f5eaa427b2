package format1

import (
	"fmt"
	"io/fs"

	"holdfast/api/holdfast"
)

const (
	snapshotHeaderSize  = 64
	chunkHeaderSize     = 32
	snapshotTrailerSize = 40

	chunkSection = 1 // the name of the section that begins
	chunkRecords = 2 // records, each after its length
	chunkTrailer = 3 // totals, and the checksum of all earlier checksums
)

// sections are the records of a snapshot, by the name of their section.
type sections map[string][][]byte

// loadSnapshot sets an empty state to the snapshot that a marker names.
func (s *State) loadSnapshot(files fs.FS, marker record) error {
	name := fmt.Sprintf("raft/snap/snap-%016x-%016x.snap", marker.index, marker.term)
	data, err := fs.ReadFile(files, name)
	if err != nil {
		return err
	}
	all, err := splitSnapshot(data)
	if err == nil {
		err = s.loadSections(all, marker)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return nil
}

func splitSnapshot(data []byte) (sections, error) {
	chain, err := checkHeader(data, snapshotMagic, snapshotHeaderSize)
	if err != nil {
		return nil, err
	}
	all, section := sections{}, ""
	for rest := data[snapshotHeaderSize:]; ; {
		if len(rest) < chunkHeaderSize || uint64(u32(rest)) > uint64(len(rest)-chunkHeaderSize) {
			return nil, damaged("the file ends before its trailer")
		}
		header, payload := rest[:chunkHeaderSize], rest[chunkHeaderSize:][:u32(rest)]
		if u32(header[28:]) != checksum(checksum(0, header[:28]), payload) {
			return nil, damaged("wrong checksum of the chunk at offset %d", len(data)-len(rest))
		}
		rest = rest[chunkHeaderSize+len(payload):]
		switch kind := header[4]; kind {
		case chunkSection:
			section = string(payload)
		case chunkRecords:
			if err := all.add(section, payload); err != nil {
				return nil, err
			}
		case chunkTrailer:
			if len(rest) > 0 || len(payload) != snapshotTrailerSize || u32(payload[32:]) != chain {
				return nil, damaged("the trailer does not match the file")
			}
			return all, nil
		default:
			return nil, damaged("unknown kind of chunk: %d", kind)
		}
		chain = checksum(chain, header[28:])
	}
}

func (all sections) add(section string, payload []byte) error {
	for len(payload) > 0 {
		if len(payload) < 4 || uint64(u32(payload)) > uint64(len(payload)-4) {
			return damaged("a record is longer than its chunk")
		}
		end := 4 + int(u32(payload))
		all[section], payload = append(all[section], payload[4:end]), payload[end:]
	}
	return nil
}

// loadSections reads the objects as they were at the start of the history, and applies the history to them. It ignores the section
// "requests", which only served clients that retried a call.
func (s *State) loadSections(all sections, marker record) error {
	var h holdfast.SnapshotHeader
	if len(all["header"]) != 1 || h.Unmarshal(all["header"][0]) != nil {
		return damaged("the snapshot has no valid header record")
	}
	if h.ClusterID != s.ClusterID || h.Index != marker.index || h.Term != marker.term {
		return damaged("this is not the snapshot that the log names")
	}
	for _, action := range all["objects"] {
		if err := s.applyAction(action, &holdfast.Transaction{}); err != nil {
			return err
		}
	}
	s.Revision = h.Floor
	for _, data := range all["log"] {
		if err := s.loadRevision(data); err != nil {
			return err
		}
	}
	if s.Revision != h.Revision {
		return damaged("the history ends at revision %d, but the header says %d", s.Revision, h.Revision)
	}
	s.transactionID, s.At, s.Term = h.TransactionID, h.At, h.Term
	for _, p := range h.Peers {
		s.Peers[p.RaftID] = *p
	}
	return nil
}

func (s *State) loadRevision(data []byte) error {
	const fieldTransaction = 1
	found, _, err := cutField(data, fieldTransaction)
	if err != nil || len(found) != 1 {
		return damaged("revision %d has no transaction", s.Revision+1)
	}
	t, err := decodeTransaction(found[0])
	if err != nil {
		return err
	}
	if t.Revision != s.Revision+1 {
		return damaged("revision %d follows revision %d", t.Revision, s.Revision)
	}
	return s.apply(t)
}
