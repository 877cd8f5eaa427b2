//go:build linux

package volumetar

import (
	"errors"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

const (
	selinuxLabel = "security.selinux"

	// xattrBufferSize is Linux's limit for a value, and for the list of a file's names.
	xattrBufferSize = 64 << 10
)

// xattrs returns the extended attributes that a copy has, sorted by name.
func (n inode) xattrs(buffer []byte) ([]xattr, error) {
	list, err := readSized(buffer, func(into []byte) (int, error) {
		if n.isOpen() {
			return unix.Flistxattr(n.fd, into)
		}
		return unix.Llistxattr(n.procPath(), into)
	})
	if errors.Is(err, unix.ENOTSUP) {
		return nil, nil
	}
	if err != nil || list == "" {
		return nil, failed("list the extended attributes", err)
	}

	var xattrs []xattr
	for _, name := range slices.Sorted(strings.SplitSeq(strings.TrimSuffix(list, "\x00"), "\x00")) {
		if name == selinuxLabel {
			continue
		}
		value, err := n.xattr(name, buffer)
		if errors.Is(err, unix.ENODATA) { // it was removed meanwhile
			continue
		}
		if err != nil {
			return nil, err
		}
		xattrs = append(xattrs, xattr{name, value})
	}
	return xattrs, nil
}

func (n inode) xattr(name string, buffer []byte) (string, error) {
	value, err := readSized(buffer, func(into []byte) (int, error) {
		if n.isOpen() {
			return unix.Fgetxattr(n.fd, name, into)
		}
		return unix.Lgetxattr(n.procPath(), name, into)
	})
	return value, xattrError("read", name, err)
}

// readSized tries a small buffer first, because the kernel allocates as much as it is offered.
func readSized(buffer []byte, read func(into []byte) (int, error)) (string, error) {
	size, err := retryCount(func() (int, error) { return read(buffer[:256]) })
	if errors.Is(err, unix.ERANGE) {
		size, err = retryCount(func() (int, error) { return read(buffer) })
	}
	if err != nil {
		return "", err
	}
	return string(buffer[:size]), nil
}

func (n inode) setXattr(x xattr) error {
	return xattrError("set", x.name, retry(func() error {
		if n.isOpen() {
			return unix.Fsetxattr(n.fd, x.name, []byte(x.value), 0)
		}
		return unix.Lsetxattr(n.procPath(), x.name, []byte(x.value), 0)
	}))
}

// removeXattrs removes the attributes of an open file, except for those that a file system or a security module gives to every file.
func (n inode) removeXattrs(xattrs []xattr) error {
	for _, x := range xattrs {
		namespace, _, _ := strings.Cut(x.name, ".")
		isRemovable := namespace == "user" || namespace == "trusted" || isACL(x) || x.name == "security.capability"
		if !isRemovable {
			continue
		}

		err := retry(func() error { return unix.Fremovexattr(n.fd, x.name) })
		if err != nil && !errors.Is(err, unix.ENODATA) {
			return xattrError("remove", x.name, err)
		}
	}
	return nil
}

func isACL(x xattr) bool { return x.name == accessACL || x.name == defaultACL }

func xattrError(verb, name string, err error) error {
	if err == nil {
		return nil
	}
	return failed(verb+" the extended attribute "+quote(name), err)
}
