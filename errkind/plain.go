package errkind

import (
	"slices"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// plainMessage rewords a status that gRPC itself has made, and returns the message of any other unchanged. gRPC marks its statuses only by
// their texts. A server may quote such a text in its own error, so only the beginning counts.
func plainMessage(s *status.Status) string {
	text, code := s.Message(), s.Code()
	beginsWith := func(prefixes ...string) bool {
		return slices.ContainsFunc(prefixes, func(p string) bool { return strings.HasPrefix(text, p) })
	}

	// A call that ends while it waits for a connection has the code of its context, and the text of the last attempt to connect.
	isFromTransport := code == codes.Unavailable || code == codes.DeadlineExceeded || code == codes.Canceled
	hasEnded := beginsWith("context ", "received context error", "stream terminated by RST_STREAM")
	switch {
	case isFromTransport && beginsWith("connection error: desc", "latest balancer error", "last connection error",
		"error reading from server", "closing transport", "transport is closing"):
		return connectionFailure(text)
	case code == codes.DeadlineExceeded && hasEnded:
		return "no answer in time"
	case code == codes.Canceled && hasEnded:
		return "canceled"
	case code == codes.Unimplemented && beginsWith("unknown service ", "unknown method "):
		return "the manager does not support this request; it may run an earlier release"
	}
	return text
}

// connectionFailure returns the cause in gRPC's text for a connection that has failed.
func connectionFailure(text string) string {
	text = strings.TrimSuffix(text, `"`)

	// The errors of package net begin with "dial tcp ADDRESS: connect: ". The caller knows the address.
	if _, cause, ok := strings.Cut(text, "Error while dialing: "); ok {
		if operation, rest, ok := strings.Cut(cause, ": "); ok && strings.HasPrefix(operation, "dial ") {
			cause = rest
		}
		return strings.TrimPrefix(cause, "connect: ")
	}

	// Clients recognize a refused certificate by these texts.
	for _, beginning := range []string{"authentication handshake failed", "remote error: tls"} {
		if i := strings.Index(text, beginning); i >= 0 {
			return text[i:]
		}
	}
	return "the connection was lost"
}
