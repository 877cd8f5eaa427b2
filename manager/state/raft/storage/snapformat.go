package storage

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strconv"
	"strings"
)

const (
	snapMagic       = "HOLDSNAP"
	snapHeaderSize  = 128
	snapKeyOffset   = 32
	chunkHeaderSize = 32
	snapTrailerSize = 40

	chunkSection = 1 // payload: name of the section
	chunkRecords = 2 // payload: records, each a 32-bit length and its bytes
	chunkTrailer = 3 // payload: counts and checksum of everything

	chunkTarget  = 256 << 10 // a records chunk is written once it has this size
	maxChunkSize = nonceSize + chunkTarget + 4 + MaxRecordSize + tagSize

	snapPrefix     = "snap-"
	snapSuffix     = ".snap"
	receivedSuffix = ".received"          // complete, but not in the log yet
	makeSuffix     = ".make" + tempSuffix // being written by this member
	streamSuffix   = ".recv" + tempSuffix // being received
)

// snapFile is a file in the snapshot folder.
type snapFile struct {
	name        string
	index, term uint64
	kind        snapKind
}

type snapKind int

const (
	snapNamed     snapKind = iota // written here, or received and in the log
	snapReceived                  // received and complete, but not in the log yet
	snapTemporary                 // being written or received, or left over from a crash
)

func snapDir(dir string) string { return filepath.Join(dir, snapFolder) }

// snapName returns the name of the snapshot file at an index and term.
func snapName(index, term uint64) string {
	return fmt.Sprintf("%s%016x-%016x%s", snapPrefix, index, term, snapSuffix)
}

func snapPath(dir string, index, term uint64) string {
	return filepath.Join(snapDir(dir), snapName(index, term))
}

// parseSnapName parses the name of a snapshot file. It returns false for any other name.
func parseSnapName(name string) (f snapFile, ok bool) {
	f.name = name
	base, suffix, _ := strings.Cut(name, snapSuffix)
	switch suffix {
	case "":
	case receivedSuffix:
		f.kind = snapReceived
	case makeSuffix, streamSuffix:
		f.kind = snapTemporary
	default:
		return f, false
	}
	hex, found := strings.CutPrefix(base, snapPrefix)
	if !found || len(hex) != 33 {
		return f, false
	}
	var err1, err2 error
	f.index, err1 = strconv.ParseUint(hex[:16], 16, 64)
	f.term, err2 = strconv.ParseUint(hex[17:], 16, 64)
	return f, err1 == nil && err2 == nil && snapName(f.index, f.term)+suffix == name
}

// eachSnapshot calls do for each snapshot file, until do returns an error.
func eachSnapshot(d Dir, do func(snapFile) error) error {
	names, err := d.FS.ReadDir(snapDir(d.Path))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("read snapshot directory: %w", err)
	}
	for _, name := range names {
		if f, ok := parseSnapName(name); ok {
			if err := do(f); err != nil {
				return err
			}
		}
	}
	return nil
}

// snapHeader is the header of a snapshot file.
type snapHeader struct {
	index, term uint64
	key         Key // of the file
}

// encode returns the header. With keys, the file's key is encrypted; without, it is open, for another member.
func (h *snapHeader) encode(keys *Keys) [snapHeaderSize]byte {
	var p [snapHeaderSize]byte
	le := binary.LittleEndian
	copy(p[:], snapMagic)
	le.PutUint32(p[8:], formatVersion)
	le.PutUint64(p[16:], h.index)
	le.PutUint64(p[24:], h.term)
	if keys == nil {
		le.PutUint32(p[12:], keyOpen)
		copy(p[snapKeyOffset:], h.key[:])
	} else {
		le.PutUint32(p[12:], keySealed)
		sealed, _ := keys.seal(h.key, p[:snapKeyOffset])
		copy(p[snapKeyOffset:], sealed)
	}
	le.PutUint32(p[snapHeaderSize-4:], checksum(0, p[:snapHeaderSize-4]))
	return p
}

// decode is the inverse of encode. It fails if the header belongs to another snapshot than h.
func (h *snapHeader) decode(file string, p []byte, keys *Keys) error {
	le := binary.LittleEndian
	damaged := func(format string, args ...any) error {
		return &DamageError{File: file, Reason: fmt.Sprintf(format, args...)}
	}
	encryption := uint32(keySealed)
	if keys == nil {
		encryption = keyOpen
	}
	switch {
	case string(p[:8]) != snapMagic:
		return damaged("it does not start like a snapshot")
	case checksum(0, p[:snapHeaderSize-4]) != le.Uint32(p[snapHeaderSize-4:]):
		return damaged("wrong header checksum")
	case le.Uint32(p[8:]) != formatVersion:
		return &VersionError{File: file, What: "version", Have: le.Uint32(p[8:])}
	case le.Uint32(p[12:]) != encryption:
		return &VersionError{File: file, What: "encryption", Have: le.Uint32(p[12:])}
	}
	if i, t := le.Uint64(p[16:]), le.Uint64(p[24:]); i != h.index || t != h.term {
		return damaged("it is the snapshot at index %d of term %d", i, t)
	}
	if keys == nil {
		h.key = Key(p[snapKeyOffset:][:keySize])
		return nil
	}
	key, _, err := keys.open(p[snapKeyOffset:][:sealedKeySize], p[:snapKeyOffset])
	if err != nil {
		return damaged("%v", err)
	}
	h.key = key
	return nil
}

// chunkHeader precedes the encrypted payload of a chunk. Its checksum covers both.
type chunkHeader struct {
	length  uint32
	kind    byte
	number  uint64
	records uint32
	crc     uint32
}

// put writes the header to the start of chunk, and encrypts the payload, which is there already. It returns the
// checksum.
func (h chunkHeader) put(chunk []byte, cipher sealer) uint32 {
	le := binary.LittleEndian
	p := chunk[:chunkHeaderSize]
	clear(p)
	le.PutUint32(p[0:], uint32(len(chunk)-chunkHeaderSize))
	p[4] = h.kind
	le.PutUint64(p[8:], h.number)
	le.PutUint32(p[16:], h.records)
	cipher.seal(chunk[chunkHeaderSize:], p[:28])
	crc := chunkChecksum(chunk)
	le.PutUint32(p[28:], crc)
	return crc
}

func chunkChecksum(chunk []byte) uint32 {
	return checksum(checksum(0, chunk[:28]), chunk[chunkHeaderSize:])
}

func decodeChunkHeader(p []byte) (h chunkHeader, ok bool) {
	le := binary.LittleEndian
	h = chunkHeader{
		length: le.Uint32(p[0:]), kind: p[4], number: le.Uint64(p[8:]),
		records: le.Uint32(p[16:]), crc: le.Uint32(p[28:]),
	}
	return h, p[5] == 0 && le.Uint16(p[6:]) == 0 && le.Uint64(p[20:]) == 0
}

// snapTotals is the payload of the trailer.
type snapTotals struct {
	sections, records, bytes, chunks uint64
	chain                            uint32
}

func (t *snapTotals) append(b []byte) []byte {
	le := binary.LittleEndian
	b = le.AppendUint64(b, t.sections)
	b = le.AppendUint64(b, t.records)
	b = le.AppendUint64(b, t.bytes)
	b = le.AppendUint64(b, t.chunks)
	b = le.AppendUint32(b, t.chain)
	return le.AppendUint32(b, 0)
}

func checkSectionName(name string) error {
	if name == "" || len(name) > MaxSectionName {
		return fmt.Errorf("section name of %d bytes", len(name))
	}
	for _, c := range []byte(name) {
		if c < '!' || c > '~' {
			return fmt.Errorf("section name %q", name)
		}
	}
	return nil
}
