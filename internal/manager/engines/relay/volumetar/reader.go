//go:build linux

package volumetar

import (
	"bytes"
	"io"
	"strings"
)

// reader reads the entries of an archive, and checks its mark, its trailer and its end.
type reader struct {
	input
	records    []record // for the next entry
	recordSize int64    // the bytes that these records took
	extension  []byte   // the last header that was not an entry, with its contents
	padding    int      // bytes between the data of the current entry and the next header

	isPastStart bool
	isMarked    bool
	trailer     []byte
}

func newReader(from io.Reader) (*reader, error) {
	r := &reader{input: input{from: from, buffer: make([]byte, bufferSize)}}
	return r, r.checkFormat()
}

// next returns the next entry, whose data the caller must then take. It returns nil once the whole archive has proved to be intact.
func (r *reader) next() (*entry, error) {
	if _, err := r.take(int64(r.padding)); err != nil {
		return nil, err
	}
	r.records, r.recordSize = r.records[:0], 0

	for ; ; r.isPastStart = true {
		before := r.tally
		header, err := r.takeBlock()
		switch {
		case err != nil:
			return nil, err
		case isZero(header[:]):
			r.tally = before
			return nil, r.finish()
		case !header.isSealed():
			return nil, damaged("the header after %d files has the wrong checksum", r.tally.files)
		}

		switch header[typeOffset] {
		case typeRecords, typeLongName, typeLongTarget, typeGlobal:
			if err := r.readExtension(header, before); err != nil {
				return nil, err
			}
		default:
			r.isPastStart = true
			return r.readEntry(*header)
		}
	}
}

// readExtension reads a header that is not an entry. before is the tally without that header.
func (r *reader) readExtension(header *block, before tally) error {
	headerType := header[typeOffset]
	size, ok := number(header.size())
	if !ok || size < 0 || size > maxRecords-r.recordSize {
		return damaged("the name and attributes of a file exceed %d MiB", maxRecords>>20)
	}

	r.extension = append(r.extension[:0], header[:]...)
	for left := size + int64(padding(size)); left > 0; {
		data, err := r.take(left)
		if err != nil {
			return err
		}
		r.extension = append(r.extension, data...)
		left -= int64(len(data))
	}

	var err error
	contents := r.extension[blockSize:][:size]
	switch headerType {
	case typeGlobal:
		return r.readGlobal(string(contents), before)
	case typeLongName:
		r.records = append(r.records, record{keyPath, text(contents)})
	case typeLongTarget:
		r.records = append(r.records, record{keyTarget, text(contents)})
	default:
		r.records, err = parseRecords(r.records, string(contents))
	}
	r.recordSize += max(size, blockSize)
	return err
}

func (r *reader) readGlobal(contents string, before tally) error {
	records, err := parseRecords(nil, contents)
	if err != nil {
		return err
	}

	for _, global := range records {
		isMark := global.key == keyComment && strings.HasPrefix(global.value, markPrefix)
		isTrailer := global.key == keyComment && strings.HasPrefix(global.value, trailerPrefix)
		switch {
		case isMark && global.value != markComment:
			return ArchiveError{"the archive has the unknown format " + quote(global.value) + "; load it with the release that saved it"}
		case isMark && r.isPastStart:
			return damaged("another archive starts inside it")
		case isMark:
			r.isMarked = true
		case isTrailer && !r.isMarked:
			return damaged("its start is missing")
		case isTrailer && r.trailer != nil:
			return damaged("it has two trailers")
		case isTrailer:
			r.trailer = bytes.Clone(r.extension)
			r.tally = before
		case !isInformative(global.key):
			return ArchiveError{"the archive has the global record " + quote(global.key) + ", which cannot be applied; pack it without"}
		}
	}
	return nil
}

func (r *reader) readEntry(header block) (*entry, error) {
	d, err := decode(&header, r.records)
	if err != nil {
		return nil, err
	}

	r.padding = padding(d.stored)
	if err := r.readSparseMap(d, &header); err != nil {
		return nil, err
	}
	r.tally.count(&d.entry)
	return &d.entry, nil
}

// finish checks the archive after its first block of zeros.
func (r *reader) finish() error {
	if !r.fill(blockSize) {
		return r.failure()
	}
	if err := r.skipZeros(); err != nil {
		return err
	}

	switch {
	case r.recordSize > 0:
		return damaged("its last entry is missing")
	case r.isMarked && r.trailer == nil:
		return truncated()
	case r.isMarked && !bytes.Equal(r.trailer, r.tally.trailer()):
		return damaged("its contents do not match its checksum")
	}
	return nil
}
