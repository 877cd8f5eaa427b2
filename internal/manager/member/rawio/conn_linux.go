//go:build !race

package rawio

import (
	"net"
	"os"
	"syscall"
	"unsafe"
)

// Wrap returns a connection that behaves like the given one. It changes only TCP connections.
func Wrap(c net.Conn) net.Conn {
	tcp, ok := c.(*net.TCPConn)
	if !ok {
		return c
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return c
	}
	return conn{tcp, raw}
}

type conn struct {
	*net.TCPConn
	raw syscall.RawConn
}

// Read implements net.Conn.
func (c conn) Read(b []byte) (n int, _ error) {
	var errno syscall.Errno
	err := c.raw.Read(func(fd uintptr) (done bool) {
		n, errno = call(syscall.SYS_READ, fd, b)
		return errno != syscall.EAGAIN
	})
	switch {
	case errno != 0 && errno != syscall.EAGAIN: // the kernel reports an error only once
		return 0, c.failed("read", errno)
	case err != nil || n == 0: // closed, past the deadline, or at the end: package net has the usual errors for these
		return c.TCPConn.Read(b)
	}
	return n, nil
}

// Write implements net.Conn.
func (c conn) Write(b []byte) (n int, _ error) {
	var errno syscall.Errno
	err := c.raw.Write(func(fd uintptr) (done bool) {
		for errno = 0; n < len(b) && errno == 0; {
			var written int
			written, errno = call(syscall.SYS_WRITE, fd, b[n:])
			n += written
		}
		return errno != syscall.EAGAIN
	})
	if err == nil && errno != 0 {
		return n, c.failed("write", errno)
	}
	if failure, ok := err.(*net.OpError); ok { //nolint:errorlint // RawConn returns it bare
		failure.Op = "write"
	}
	return n, err
}

func (c conn) failed(op string, errno syscall.Errno) error {
	return &net.OpError{Op: op, Net: "tcp", Source: c.LocalAddr(), Addr: c.RemoteAddr(), Err: os.NewSyscallError(op, errno)}
}

// call reads or writes a socket that does not block.
func call(trap, fd uintptr, b []byte) (int, syscall.Errno) {
	for {
		//nolint:gosec // as syscall.Read does
		n, _, errno := syscall.RawSyscall(trap, fd, uintptr(unsafe.Pointer(unsafe.SliceData(b))), uintptr(len(b)))
		if errno == 0 {
			return int(n), 0 //nolint:gosec // at most len(b)
		}
		if errno != syscall.EINTR {
			return 0, errno
		}
	}
}
