package mirror

import (
	"context"
	"net"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"holdfast/api"
	"holdfast/internal/wire/codec"
	"holdfast/internal/wire/connection"
)

// SwarmKit's lists have no pages, so a reply can be larger than any reply of a manager of ours.
func TestListAboveTheUsualReplyLimit(t *testing.T) {
	const size = 500 << 10 // of each config
	data, configs := make([]byte, size), &api.ListConfigsResponse{}
	for range connection.MaxReply/size + 1 {
		configs.Configs = append(configs.Configs, &api.Config{Spec: api.ConfigSpec{Data: data}})
	}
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
		grpc.WithDefaultCallOptions(grpc.WaitForReady(true)))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	if s, _, err := list(ctx, conn); err != nil || len(s.Configs) != len(configs.Configs) {
		t.Errorf("got %d of %d configs, %v", len(s.Configs), len(configs.Configs), err)
	}
}
