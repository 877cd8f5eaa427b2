// Package connection has the gRPC options that clients and managers use to connect to a manager.
package connection

import (
	"context"
	"errors"
	"net"
	"syscall"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/keepalive"

	"holdfast/errkind"
	"holdfast/internal/codec"
)

const (
	// MaxReply is the size limit of a reply in bytes.
	MaxReply = 64 << 20

	// If a manager sends nothing for keepaliveTime, it is pinged. The connection is closed if
	// it does not answer within keepaliveTimeout.
	keepaliveTime    = 10 * time.Second
	keepaliveTimeout = 5 * time.Second

	connectTimeout = 3 * time.Second // for one attempt
	refusalTimeout = 250 * time.Millisecond
	minBackoff     = 50 * time.Millisecond
)

// Options returns the options of a connection with credentials. The pause between attempts to connect grows up
// to maxBackoff, so this is also how long it may take to notice that a manager is back.
func Options(creds credentials.TransportCredentials, maxBackoff time.Duration) []grpc.DialOption {
	return []grpc.DialOption{
		grpc.WithTransportCredentials(creds),
		grpc.WithDefaultCallOptions(grpc.ForceCodecV2(codec.New()), grpc.MaxCallRecvMsgSize(MaxReply)),
		grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: keepaliveTime, Timeout: keepaliveTimeout}),
		grpc.WithConnectParams(grpc.ConnectParams{
			Backoff: backoff.Config{
				BaseDelay: minBackoff, Multiplier: backoff.DefaultConfig.Multiplier,
				Jitter: backoff.DefaultConfig.Jitter, MaxDelay: maxBackoff,
			},
			MinConnectTimeout: connectTimeout,
		}),
	}
}

// Refuses reports whether a machine answers, and says that nothing listens at a TCP address: the process that did has ended.
func Refuses(ctx context.Context, addr string) bool {
	dialer := net.Dialer{Timeout: refusalTimeout}
	conn, err := dialer.DialContext(ctx, "tcp", addr)
	if err == nil {
		conn.Close() //nolint:errcheck,gosec // nothing was sent
	}
	return errors.Is(err, syscall.ECONNREFUSED)
}

// Call makes one call of a method, on a connection of its own.
func Call[Reply any](ctx context.Context, addr string, creds credentials.TransportCredentials, method string, request any) (*Reply, error) {
	reply := new(Reply)
	conn, err := grpc.NewClient(addr, Options(creds, time.Second)...)
	if err != nil {
		return reply, err
	}
	return reply, errors.Join(errkind.FromStatus(conn.Invoke(ctx, method, request, reply)), conn.Close())
}
