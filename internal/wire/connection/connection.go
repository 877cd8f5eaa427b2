// Package connection creates all client connections: to managers, to Docker Engines and to the managers of a followed swarm.
//
//	conn, err := connection.New("192.0.2.10:2377", creds, time.Second)
package connection

import (
	"context"
	"errors"
	"math"
	"net"
	"syscall"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/experimental"
	"google.golang.org/grpc/keepalive"

	"holdfast/errkind"
	"holdfast/internal/wire/codec"
)

const (
	// MaxReply is the size limit of a reply in bytes.
	MaxReply = 64 << 20
	// MaxEngineList is the size limit of a list from a Docker Engine. SwarmKit's lists have no pages, so this is the most that it sends.
	MaxEngineList = math.MaxInt32
	// BulkBuffer is the size of a buffer for reading or writing a connection, with which a large transfer needs few system calls.
	BulkBuffer = 128 << 10

	// If a manager sends nothing for keepaliveTime, it is pinged. The connection is closed if
	// it does not answer within keepaliveTimeout.
	keepaliveTime    = 10 * time.Second
	keepaliveTimeout = 5 * time.Second

	connectTimeout = 3 * time.Second // for one attempt
	refusalTimeout = 250 * time.Millisecond
	minBackoff     = 50 * time.Millisecond
)

// New returns a connection to a gRPC target, which is usually HOST:PORT. The pause between attempts to connect grows up
// to maxBackoff, so this is also how long it may take to notice that a manager is back. Options in more override the defaults.
func New(
	target string, creds credentials.TransportCredentials, maxBackoff time.Duration, more ...grpc.DialOption,
) (*grpc.ClientConn, error) {
	return grpc.NewClient(target, append(options(creds, maxBackoff), more...)...)
}

func options(creds credentials.TransportCredentials, maxBackoff time.Duration) []grpc.DialOption {
	return []grpc.DialOption{
		// HTTPS_PROXY is meant for the internet. Such a proxy usually cannot reach the cluster, or refuses its ports.
		grpc.WithNoProxy(),
		// Otherwise gRPC looks up a TXT record before it connects to a host name, and waits for the name server even if the name is in
		// /etc/hosts.
		grpc.WithDisableServiceConfig(),
		grpc.WithTransportCredentials(creds),
		grpc.WithDefaultCallOptions(grpc.ForceCodecV2(codec.New()), grpc.MaxCallRecvMsgSize(MaxReply)),
		grpc.WithReadBufferSize(BulkBuffer), grpc.WithWriteBufferSize(BulkBuffer), experimental.WithBufferPool(codec.NewPool()),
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

// StaticWindows returns the options for flow-control windows of a fixed size. Otherwise gRPC measures the connection to adapt them, which
// costs both ends a ping for nearly every call. The window of a stream is how much it may hold for a program that has stopped reading.
func StaticWindows() []grpc.DialOption {
	const streamWindow, connectionWindow = 1 << 20, 16 << 20
	return []grpc.DialOption{grpc.WithStaticStreamWindowSize(streamWindow), grpc.WithStaticConnWindowSize(connectionWindow)}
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
	conn, err := New(addr, creds, time.Second)
	if err != nil {
		return reply, err
	}
	return reply, errors.Join(errkind.FromStatus(conn.Invoke(ctx, method, request, reply)), conn.Close())
}
