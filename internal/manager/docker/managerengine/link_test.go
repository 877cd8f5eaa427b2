package managerengine

import (
	"net"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"holdfast/api"
	"holdfast/internal/wire/codec"
	"holdfast/internal/wire/connection"
)

// An engine's lists have no pages, so they can be larger than the connection's limit for a reply.
func TestObjectsAboveTheReplyLimit(t *testing.T) {
	const limit = 1 << 10 // in place of connection.MaxReply
	configs := &api.ListConfigsResponse{Configs: []*api.Config{{Spec: api.ConfigSpec{Data: make([]byte, 2*limit)}}}}
	server := grpc.NewServer(grpc.ForceServerCodecV2(codec.New()), grpc.UnknownServiceHandler(func(_ any, s grpc.ServerStream) error {
		if method, _ := grpc.MethodFromServerStream(s); method == api.Control_ListConfigs_FullMethodName {
			return s.SendMsg(configs)
		}
		return s.SendMsg(codec.Raw{}) // an empty list
	}))
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	go server.Serve(l) //nolint:errcheck // the calls fail if it does
	defer server.Stop()
	conn, err := connection.New(l.Addr().String(), insecure.NewCredentials(), time.Second,
		grpc.WithDefaultCallOptions(grpc.WaitForReady(true), grpc.MaxCallRecvMsgSize(limit)))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if got, err := (grpcLink{conn}).objects(t.Context()); err != nil || len(got) != 1 {
		t.Errorf("got %d objects, %v", len(got), err)
	}
}
