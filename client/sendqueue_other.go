//go:build !linux

package client

import "net"

func sendQueueOf(net.Conn) sendQueue { return sendQueue{} }
