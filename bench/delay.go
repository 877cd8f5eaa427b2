package main

import (
	"net"
	"time"
)

// delay passes the connections of a listener on to an address, and holds back the bytes in each direction for some time. It returns when
// the listener is closed.
func delay(l net.Listener, to string, by time.Duration) {
	for {
		from, err := l.Accept()
		if err != nil {
			return
		}
		member, err := net.Dial("tcp", to)
		if err != nil {
			from.Close() //nolint:errcheck,gosec // the member is down, and this is how its peer learns that
			continue
		}
		go copyLater(member, from, by)
		go copyLater(from, member, by)
	}
}

// copyLater copies until the source ends, and then closes the target.
func copyLater(to, from net.Conn, by time.Duration) {
	type packet struct {
		data []byte
		due  time.Time
	}
	onTheWay := make(chan packet, 4096)
	go func() {
		defer close(onTheWay)
		buffer := make([]byte, 256<<10)
		for {
			n, err := from.Read(buffer)
			if err != nil {
				return
			}
			onTheWay <- packet{append([]byte(nil), buffer[:n]...), time.Now().Add(by)}
		}
	}()
	for p := range onTheWay {
		time.Sleep(time.Until(p.due))
		to.Write(p.data) //nolint:errcheck,gosec // the other direction notices the end, too, and closes the source
	}
	to.Close() //nolint:errcheck,gosec // nothing is left to write
}
