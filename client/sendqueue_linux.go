package client

import (
	"net"

	"golang.org/x/sys/unix"
)

// sendQueueOf asks the kernel about a TCP connection. conn may be nil.
func sendQueueOf(conn net.Conn) (q sendQueue) {
	tcp, ok := conn.(*net.TCPConn)
	if !ok {
		return q
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return q
	}

	raw.Control(func(fd uintptr) { //nolint:errcheck,gosec // a closed connection has no queue
		info, infoErr := unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO)
		waiting, err := unix.IoctlGetUint32(int(fd), unix.SIOCOUTQ)
		if infoErr == nil && err == nil {
			q = sendQueue{acknowledged: info.Bytes_acked, waiting: uint64(waiting)}
		}
	})
	return q
}
