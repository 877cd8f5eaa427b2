//go:build linux

package volumetar

import (
	"bytes"
	"strings"

	"golang.org/x/sys/unix"
)

// sparseMap collects the offsets and lengths of a sparse file's data, which alternate in all of GNU tar's four formats.
type sparseMap struct {
	extents   []extent
	hasOffset bool // the last extent lacks its length
	isInvalid bool
}

func (m *sparseMap) add(n int64, isNumber bool) {
	switch {
	case !isNumber || n < 0:
		m.isInvalid = true
	case m.hasOffset:
		m.extents[len(m.extents)-1].length = n
	case len(m.extents) > maxExtents: // one more marks the end
		m.isInvalid = true
	default:
		m.extents = append(m.extents, extent{offset: n})
	}
	m.hasOffset = !m.hasOffset && !m.isInvalid
}

// describes reports whether the extents are in order, lie within the size, and account for the stored bytes.
func (m *sparseMap) describes(size, stored int64) bool {
	var end int64
	for _, region := range m.extents {
		if region.offset < end || region.offset > size || region.length > size-region.offset {
			return false
		}
		end = region.offset + region.length
		stored -= region.length
	}
	return !m.isInvalid && !m.hasOffset && size >= 0 && stored == 0
}

// readSparseMap completes the entry of a sparse file. It leaves other entries alone.
func (r *reader) readSparseMap(d *decoded, header *block) error {
	var m sparseMap
	var err error
	switch {
	case header[typeOffset] == typeSparse:
		err = r.readMapInHeaders(&m, d, header)
	case len(d.sparseRecords) > 0:
		err = r.readMapInRecords(&m, d)
	default:
		return nil
	}
	if err != nil {
		return err
	}

	if d.kind() != unix.S_IFREG || !m.describes(d.size, d.stored) {
		return damaged("the map of the sparse file %s is invalid", quote(d.path))
	}
	d.isSparse, d.extents = true, m.extents
	return nil
}

// readMapInHeaders reads GNU's own format. The map starts in the header, and its last byte says whether another block follows.
func (r *reader) readMapInHeaders(m *sparseMap, d *decoded, header *block) error {
	const (
		width    = 12
		perBlock = 21 * 2 * width
	)

	size, hasSize := number(header.realSize())
	d.size, m.isInvalid = size, !hasSize

	for part := header.sparseMap(); !m.isInvalid; {
		for pairs := part; len(pairs) > 2*width && pairs[0] != 0; pairs = pairs[2*width:] {
			m.add(number(pairs[:width]))
			m.add(number(pairs[width : 2*width]))
		}
		if part[len(part)-1] == 0 {
			break
		}

		next, err := r.takeBlock()
		if err != nil {
			return err
		}
		part = next[:perBlock+1]
	}
	return nil
}

// readMapInRecords reads the formats 0.0 and 0.1, and the records of 1.0.
func (r *reader) readMapInRecords(m *sparseMap, d *decoded) error {
	major, minor := "0", "0"
	hasSize := false
	for _, record := range d.sparseRecords {
		switch record.key {
		case keySparseMajor:
			major = record.value
		case keySparseMinor:
			minor = record.value
		case keySparseSize, sparsePrefix + "size":
			d.size, hasSize = decimal(record.value)
		case sparsePrefix + "map", sparsePrefix + "offset", sparsePrefix + "numbytes":
			for digits := range strings.SplitSeq(record.value, ",") {
				m.add(decimal(digits))
			}
		}
	}
	m.isInvalid = m.isInvalid || !hasSize

	switch version := major + "." + minor; version {
	case "0.0", "0.1":
		return nil
	case "1.0":
		return r.readMapInData(m, d)
	default:
		return refused(d.path, "has the unknown sparse format %s", quote(version))
	}
}

// readMapInData reads what formatSparseMap writes.
func (r *reader) readMapInData(m *sparseMap, d *decoded) error {
	const longestLine = 20

	var pending []byte
	lines := int64(1) // the first line says how many more follow
	for read := int64(0); read < lines && !m.isInvalid; {
		line, rest, isWhole := bytes.Cut(pending, []byte{'\n'})
		if !isWhole {
			if len(pending) > longestLine || d.stored < blockSize {
				m.isInvalid = true
				break
			}
			next, err := r.takeBlock()
			if err != nil {
				return err
			}
			pending = append(pending, next[:]...)
			d.stored -= blockSize
			continue
		}

		n, isNumber := decimal(string(line))
		if read == 0 {
			lines += 2 * n
			m.isInvalid = !isNumber || n > maxExtents+1
		} else {
			m.add(n, isNumber)
		}
		pending = rest
		read++
	}
	return nil
}
