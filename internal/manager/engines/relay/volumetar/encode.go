//go:build linux

package volumetar

import (
	"fmt"
	"strconv"

	"golang.org/x/sys/unix"
)

// encoder turns entries into headers. It reuses its buffers.
type encoder struct{ records, headers []byte }

// encode returns everything that precedes the data of an entry. The result is valid until the next call.
func (c *encoder) encode(e *entry) ([]byte, error) {
	c.records = c.records[:0]
	var header block
	header[typeOffset] = typeOf(e)
	copy(header.magic(), ustarMagic)
	putNumber(header.mode(), int64(e.mode&permissionBits))
	putNumber(header.major(), int64(unix.Major(e.device)))
	putNumber(header.minor(), int64(unix.Minor(e.device)))
	c.putNumber(header.uid(), keyUID, int64(e.uid))
	c.putNumber(header.gid(), keyGID, int64(e.gid))

	putNumber(header.mtime(), e.mtime.Sec)
	c.add(keyMtime, formatTime(e.mtime))
	c.add(keyAtime, formatTime(e.atime))
	c.addXattrs(e.xattrs)

	name := "./" + e.path
	switch {
	case e.isHardLink:
		c.putText(header.target(), keyTarget, "./"+e.target)
	case e.kind() == unix.S_IFLNK:
		c.putText(header.target(), keyTarget, e.target)
	case e.kind() == unix.S_IFSOCK:
		c.add(keyComment, socketComment)
	case e.kind() == unix.S_IFDIR && e.path != "":
		name += "/"
	}

	var sparseMap []byte
	if e.isSparse {
		sparseMap = formatSparseMap(e)
		c.add(keySparseMajor, "1")
		c.add(keySparseMinor, "0")
		c.add(keySparseName, name)
		c.add(keySparseSize, strconv.FormatInt(e.size, 10))

		// A program that does not know sparse files extracts the map and the data, which must not get the file's name. Python's tarfile
		// would take a record with the stored size for the real size, so the size is only in the header.
		copy(header.name(), "./GNUSparseFile.0/"+e.path)
		putNumber(header.size(), int64(len(sparseMap))+e.dataSize())
	} else {
		c.putText(header.name(), keyPath, name)
		c.putNumber(header.size(), keySize, e.size)
	}

	if len(c.records) > maxRecords {
		return nil, fmt.Errorf("its name and extended attributes exceed %d MiB", maxRecords>>20)
	}
	header.seal()
	c.headers = appendRecords(c.headers[:0], typeRecords, c.records)
	c.headers = append(append(c.headers, header[:]...), sparseMap...)
	return c.headers, nil
}

func (c *encoder) add(key, value string) { c.records = appendRecord(c.records, key, value) }

// putText fills a field, and adds a record if the field is too small.
func (c *encoder) putText(field []byte, key, value string) {
	if copy(field, value) < len(value) {
		c.add(key, value)
	}
}

// putNumber fills a field, and adds a record if the field is too small for POSIX.
func (c *encoder) putNumber(field []byte, key string, n int64) {
	putNumber(field, n)
	if !fitsOctal(len(field), n) {
		c.add(key, strconv.FormatInt(n, 10))
	}
}

// addXattrs adds the ACLs twice, because tar --xattrs reads one form and tar --acls the other.
func (c *encoder) addXattrs(xattrs []xattr) {
	for _, x := range xattrs {
		c.add(xattrPrefix+escapeXattr(x.name), x.value)
		switch x.name {
		case accessACL:
			c.add(keyAccessACL, aclText(x.value))
		case defaultACL:
			c.add(keyDefaultACL, aclText(x.value))
		}
	}
}

func typeOf(e *entry) byte {
	if e.isHardLink {
		return typeHardLink
	}
	switch e.kind() {
	case unix.S_IFDIR:
		return typeDirectory
	case unix.S_IFLNK:
		return typeSymlink
	case unix.S_IFCHR:
		return typeChar
	case unix.S_IFBLK:
		return typeBlock
	case unix.S_IFIFO:
		return typeFIFO
	}
	return typeFile
}

// appendRecords appends PAX records with their header and their padding.
func appendRecords(to []byte, headerType byte, records []byte) []byte {
	var header block
	header[typeOffset] = headerType
	copy(header.name(), "./PaxHeader")
	copy(header.magic(), ustarMagic)
	putNumber(header.mode(), 0o644)
	putNumber(header.uid(), 0)
	putNumber(header.gid(), 0)
	putNumber(header.mtime(), 0)
	putNumber(header.size(), int64(len(records)))
	header.seal()

	return appendPadded(append(to, header[:]...), records)
}

func appendPadded(to, data []byte) []byte {
	return append(append(to, data...), make([]byte, padding(int64(len(data))))...)
}

// formatSparseMap returns the map of GNU's sparse format 1.0: the number of extents, and the offset and length of each.
func formatSparseMap(e *entry) []byte {
	// GNU tar takes the file's size from the end of the last extent, so an empty one follows the real ones.
	lines := fmt.Appendf(nil, "%d\n", len(e.extents)+1)
	for _, region := range e.extents {
		lines = fmt.Appendf(lines, "%d\n%d\n", region.offset, region.length)
	}
	lines = fmt.Appendf(lines, "%d\n0\n", e.size)
	return append(lines, make([]byte, padding(int64(len(lines))))...)
}
