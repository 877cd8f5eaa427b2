package connection

import (
	"errors"
	"net"

	"google.golang.org/grpc"
)

// Serve is like s.Serve, but it also returns nil if the server was stopped before the call. Whoever starts it in a goroutine cannot know
// which of the two comes first.
func Serve(s *grpc.Server, l net.Listener) error {
	if err := s.Serve(l); !errors.Is(err, grpc.ErrServerStopped) {
		return err
	}
	return nil
}
