package connection_test

import (
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/test/bufconn"

	"holdfast/internal/wire/connection"
)

func TestStopBeforeServeIsNoFailure(t *testing.T) {
	s := grpc.NewServer()
	s.Stop()
	if err := connection.Serve(s, bufconn.Listen(1)); err != nil {
		t.Error(err)
	}
}

func TestFailureOfTheListenerIsReturned(t *testing.T) {
	s, l := grpc.NewServer(), bufconn.Listen(1)
	defer s.Stop()
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	if err := connection.Serve(s, l); err == nil {
		t.Error("serving on a closed listener succeeds")
	}
}
