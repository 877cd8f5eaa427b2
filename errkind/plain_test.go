package errkind_test

import (
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"holdfast/errkind"
)

func TestFromStatusRewordsGRPC(t *testing.T) {
	const (
		dialing = `connection error: desc = "transport: Error while dialing: `
		refused = dialing + `dial tcp 127.0.0.1:1: connect: connection refused"`
		lost    = "the connection was lost"
	)
	for name, c := range map[string]struct {
		code       codes.Code
		text, want string
	}{
		"a refused connection":                  {codes.Unavailable, refused, "connection refused"},
		"a dial that times out":                 {codes.Unavailable, dialing + `dial tcp 127.0.0.1:1: i/o timeout"`, "i/o timeout"},
		"an unknown host":                       {codes.Unavailable, dialing + `dial tcp: lookup m2: no such host"`, "lookup m2: no such host"},
		"a deadline after a refused connection": {codes.DeadlineExceeded, "latest balancer error: " + refused, "connection refused"},
		"a failed handshake": {
			codes.Unavailable, `connection error: desc = "transport: authentication handshake failed: tls: failed to verify certificate"`,
			"authentication handshake failed: tls: failed to verify certificate",
		},
		"a refused certificate": {
			codes.Unavailable, `connection error: desc = "error reading server preface: remote error: tls: bad certificate"`,
			"remote error: tls: bad certificate",
		},
		"a server that closes at once": {codes.Unavailable, `connection error: desc = "error reading server preface: EOF"`, lost},
		"a server that dies":           {codes.Unavailable, "error reading from server: EOF", lost},
		"a server that stops": {
			codes.Unavailable, `closing transport due to: connection error: desc = "error reading from server: EOF", received prior goaway`, lost,
		},
		"a deadline":               {codes.DeadlineExceeded, "context deadline exceeded", "no answer in time"},
		"a deadline at the server": {codes.DeadlineExceeded, "stream terminated by RST_STREAM with error code: CANCEL", "no answer in time"},
		"a cancellation":           {codes.Canceled, "context canceled", "canceled"},
		"an unknown method": {
			codes.Unimplemented, "unknown method Abort for service holdfast.v1.HandBacks",
			"the manager does not support this request; it may run an earlier release",
		},
		"a server's own words":                  {codes.Unavailable, "the swarm has no leader", "the swarm has no leader"},
		"a server's own error that quotes gRPC": {codes.Internal, "plugin: " + refused, "plugin: " + refused},
	} {
		t.Run(name, func(t *testing.T) {
			err := errkind.FromStatus(status.Error(c.code, c.text))
			if err.Error() != c.want || status.Code(err) != c.code {
				t.Errorf("got %q with the code %v, want %q with %v", err, status.Code(err), c.want, c.code)
			}
		})
	}
}
