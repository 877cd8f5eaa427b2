//go:build linux

package volumetar

import (
	"encoding/base64"
	"encoding/hex"
	"math"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// bsdtar's form of extended attributes has an escaped name, and a value in base 64.
const bsdXattrPrefix = "LIBARCHIVE.xattr."

// decoded is an entry, with the facts that are only needed to read it.
type decoded struct {
	entry
	stored        int64    // bytes that follow the header, without padding
	sparseRecords []record // in their order
	aclRecords    []record
	bsdXattrs     []xattr
	isSocket      bool
}

// decode combines a header and its records. It refuses everything that Unpack would otherwise have to ignore.
func decode(header *block, records []record) (*decoded, error) {
	d := &decoded{entry: entry{path: header.path(), target: text(header.target()), atime: noTime()}}

	// The name comes first, because the errors mention it.
	for _, key := range []string{keyPath, keySparseName} {
		for _, r := range records {
			if r.key == key {
				d.path = r.value
			}
		}
	}

	if !d.readNumbers(header) {
		return nil, damaged("the header of %s has an invalid number", quote(d.path))
	}
	for _, r := range records {
		if err := d.apply(r); err != nil {
			return nil, err
		}
	}
	if err := d.setKind(header); err != nil {
		return nil, err
	}
	if err := d.cleanNames(); err != nil {
		return nil, err
	}
	return d, d.mergeXattrs()
}

func (d *decoded) readNumbers(header *block) bool {
	mode, hasMode := number(header.mode())
	uid, hasUID := number(header.uid())
	gid, hasGID := number(header.gid())
	size, hasSize := number(header.size())
	mtime, hasMtime := number(header.mtime())

	d.mode, d.uid, d.gid = uint32(mode&permissionBits), uint32(uid), uint32(gid)
	d.stored, d.mtime.Sec = size, mtime
	return hasMode && hasUID && hasGID && hasSize && hasMtime && isID(uid) && isID(gid) && size >= 0
}

// isID reports whether n can own a file. To chown, the highest number means no change.
func isID(n int64) bool { return n >= 0 && n < math.MaxUint32 }

func parseID(value string) (uint32, bool) {
	n, ok := decimal(value)
	return uint32(n), ok && isID(n)
}

func (d *decoded) apply(r record) error {
	ok := true
	switch r.key {
	case keyPath, keySparseName:
	case keyTarget:
		d.target = r.value
	case keySize:
		d.stored, ok = decimal(r.value)
	case keyUID:
		d.uid, ok = parseID(r.value)
	case keyGID:
		d.gid, ok = parseID(r.value)
	case keyMtime:
		d.mtime, ok = parseTime(r.value)
	case keyAtime:
		d.atime, ok = parseTime(r.value)
	case keyComment:
		d.isSocket = r.value == socketComment
	case keyAccessACL, keyDefaultACL:
		d.aclRecords = append(d.aclRecords, r)
	default:
		return d.applyPrefixed(r)
	}

	if !ok {
		return damaged("the %s of %s is invalid", r.key, quote(d.path))
	}
	return nil
}

func (d *decoded) applyPrefixed(r record) error {
	switch {
	case strings.HasPrefix(r.key, xattrPrefix):
		d.xattrs = append(d.xattrs, xattr{unescapeXattr(r.key[len(xattrPrefix):]), r.value})
	case strings.HasPrefix(r.key, bsdXattrPrefix):
		name, hasName := unescapePercent(r.key[len(bsdXattrPrefix):])
		value, err := base64.RawStdEncoding.DecodeString(strings.TrimRight(r.value, "="))
		if !hasName || err != nil {
			return damaged("an extended attribute of %s is invalid", quote(d.path))
		}
		d.bsdXattrs = append(d.bsdXattrs, xattr{name, string(value)})
	case strings.HasPrefix(r.key, sparsePrefix):
		d.sparseRecords = append(d.sparseRecords, r)
	case !isInformative(r.key):
		return refused(d.path, "has the record %s, which cannot be restored; pack the files without it", quote(r.key))
	}
	return nil
}

// unescapePercent replaces each %XX with its byte.
func unescapePercent(escaped string) (string, bool) {
	parts := strings.Split(escaped, "%")
	for i, part := range parts[1:] {
		char, err := hex.DecodeString(part[:min(len(part), 2)])
		if err != nil || len(char) == 0 {
			return "", false
		}
		parts[i+1] = string(char) + part[2:]
	}
	return strings.Join(parts, ""), true
}

// isInformative reports whether a record says nothing that a copy is expected to keep.
func isInformative(key string) bool {
	switch key {
	case keyComment, "charset", "hdrcharset", "uname", "gname", "ctime", "LIBARCHIVE.creationtime", "RHT.security.selinux",
		"SCHILY.dev", "SCHILY.ino", "SCHILY.nlink":
		return true
	}
	return false
}

func (d *decoded) setKind(header *block) error {
	switch headerType := header[typeOffset]; headerType {
	case typeFile, typeOldFile, typeContiguous, typeSparse:
		d.mode |= d.kindOfFile()
	case typeDirectory:
		// Some programs note the size of a directory, but no data follows.
		d.mode |= unix.S_IFDIR
		d.stored = 0
	case typeHardLink:
		d.isHardLink = true
	case typeSymlink:
		d.mode |= unix.S_IFLNK
	case typeFIFO:
		d.mode |= unix.S_IFIFO
	case typeChar:
		return d.setDevice(header, unix.S_IFCHR)
	case typeBlock:
		return d.setDevice(header, unix.S_IFBLK)
	default:
		return refused(d.path, "has the type %q, which cannot be restored; pack the files with a plain tar -c", headerType)
	}
	return d.setSize()
}

func (d *decoded) kindOfFile() uint32 {
	switch {
	case d.isSocket:
		return unix.S_IFSOCK
	case strings.HasSuffix(d.path, "/"): // as before POSIX
		return unix.S_IFDIR
	}
	return unix.S_IFREG
}

func (d *decoded) setDevice(header *block, kind uint32) error {
	major, hasMajor := number(header.major())
	minor, hasMinor := number(header.minor())
	fitsLinux := major>>12 == 0 && minor>>20 == 0
	if !hasMajor || !hasMinor || !fitsLinux {
		return refused(d.path, "has an invalid device number")
	}

	d.mode |= kind
	d.device = unix.Mkdev(uint32(major), uint32(minor))
	return d.setSize()
}

func (d *decoded) setSize() error {
	hasData := d.stored > 0 || len(d.sparseRecords) > 0
	if hasData && d.kind() != unix.S_IFREG {
		return refused(d.path, "has data, but is not a regular file")
	}
	d.size = d.stored
	return nil
}

func (d *decoded) cleanNames() error {
	if d.path == "" || strings.Contains(d.path, "\x00") || strings.Contains(d.target, "\x00") {
		return damaged("the name or the target of %s is invalid", quote(d.path))
	}

	path, isInside := cleanPath(d.path)
	switch {
	case !isInside:
		return refused(d.path, "could lead out of the volume; pack the files with relative names, as tar -C DIRECTORY -c . does")
	case path == "" && d.kind() != unix.S_IFDIR:
		return refused(d.path, "would replace the volume's root")
	case strings.Count(path, "/") >= maxDepth:
		return refused(d.path, "is more than %d levels deep", maxDepth)
	case d.kind() == unix.S_IFLNK && d.target == "":
		return refused(d.path, "is a symbolic link without a target")
	}
	d.path = path

	if d.isHardLink {
		target, isInside := cleanPath(d.target)
		if !isInside || target == "" {
			return refused(d.path, "is a hard link to %s, which is not a file in the volume", quote(d.target))
		}
		d.target = target
	}
	return nil
}

// mergeXattrs reduces the forms of attributes and ACLs to the one that Linux takes.
func (d *decoded) mergeXattrs() error {
	// bsdtar writes both forms, and escapes the names of both in its own way.
	if len(d.bsdXattrs) > 0 {
		d.xattrs = d.bsdXattrs
	}
	d.xattrs = slices.DeleteFunc(d.xattrs, func(x xattr) bool { return x.name == selinuxLabel })

	for _, r := range d.aclRecords {
		name := accessACL
		if r.key == keyDefaultACL {
			name = defaultACL
		}
		if d.hasXattr(name) {
			continue
		}

		rules, ok := parseACL(r.value)
		if !ok {
			return refused(d.path, "has an ACL that is invalid, or has names instead of numbers; pack the files with tar --xattrs")
		}
		if len(rules) == 0 {
			continue
		}
		if name == accessACL {
			d.mode = d.mode&^0o777 | rules.permissions()
		}
		if name == defaultACL || !rules.isPlain() {
			d.xattrs = append(d.xattrs, xattr{name, rules.value()})
		}
	}
	return nil
}
