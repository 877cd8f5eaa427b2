//go:build linux

package volumetar

import (
	"fmt"
	"hash/crc32"
)

// The comments of the global headers that frame an archive.
const (
	markPrefix    = "holdfast volume, format "
	markComment   = markPrefix + "1"
	trailerPrefix = "holdfast volume ends: "
)

// Summary describes an archive. Pack and Unpack return equal summaries for the same archive.
type Summary struct {
	Files    int64  // names of all types, without the root
	Bytes    int64  // the data of the files, without holes
	Checksum string // covers data and metadata, such as "crc32c:8a9136aa"
}

// tally is the summary of the part of an archive that has passed.
type tally struct {
	files, bytes int64
	crc          uint32
}

func (t *tally) hash(data []byte) {
	t.crc = crc32.Update(t.crc, crc32.MakeTable(crc32.Castagnoli), data)
}

func (t *tally) count(e *entry) {
	if e.path != "" {
		t.files++
		t.bytes += e.dataSize()
	}
}

func (t *tally) summary() Summary {
	return Summary{Files: t.files, Bytes: t.bytes, Checksum: fmt.Sprintf("crc32c:%08x", t.crc)}
}

// trailer returns the blocks that confirm the tally. Unpack compares them as bytes, so their form is a part of the format.
func (t *tally) trailer() []byte {
	s := t.summary()
	return globalComment(fmt.Sprintf("%s%d files, %d bytes, %s", trailerPrefix, s.Files, s.Bytes, s.Checksum))
}

func globalComment(comment string) []byte {
	return appendRecords(nil, typeGlobal, appendRecord(nil, keyComment, comment))
}
