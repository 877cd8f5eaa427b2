//go:build !linux || race

package rawio

import "net"

// Wrap returns the connection as it is. The race detector, too, needs Go's own calls: they tell it that a read follows a write.
func Wrap(c net.Conn) net.Conn { return c }
