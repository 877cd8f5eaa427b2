package listen

import (
	"crypto/tls"
	"net"
	"strings"

	"google.golang.org/grpc/credentials"

	"holdfast/errkind"
	"holdfast/internal/manager/server/socket"
)

// Users opens the listeners of an API that people and programs call over HTTP.
type Users struct {
	Flag  string // that errors name
	Group string // that may use the Unix sockets; default: that of this process
	TLS   func(*tls.ClientHelloInfo) (*tls.Config, error)
	// Guard adds the limits for strangers to the credentials of a TCP address, and tracks its connections.
	Guard func(credentials.TransportCredentials) credentials.TransportCredentials
}

// Listen listens at unix://PATH, or with TLS at tcp://HOST:PORT.
func (u Users) Listen(addr string) (net.Listener, error) {
	switch scheme, place, _ := strings.Cut(addr, "://"); {
	case scheme == "unix" && place != "":
		return socket.ListenShared(u.Flag, place, u.Group)
	case scheme == "tcp" && place != "":
		l, err := net.Listen("tcp", place)
		if err != nil {
			return nil, errkind.Field(u.Flag, "cannot listen on %s: %v", addr, err)
		}
		return Secured(l, u.Guard(HTTPS(&tls.Config{GetConfigForClient: u.TLS}))), nil
	}
	return nil, errkind.Field(u.Flag, "%q is neither unix://PATH nor tcp://HOST:PORT", addr)
}
