package socket

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"math/big"
	"net"
	"os/user"
	"strconv"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
	"google.golang.org/grpc/credentials"

	"holdfast/internal/wire"
)

// tlsRecord is the first byte of a TLS connection. HTTP/2 without TLS begins with a 'P'.
const tlsRecord = 0x16

// Peer is the local user at the other end of the control socket.
type Peer struct {
	credentials.CommonAuthInfo
	User  string // user name, or "uid N" if the user has none
	Inner bool   // it is this process, through an Inner listener
}

// AuthType implements credentials.AuthInfo.
func (Peer) AuthType() string { return "unix" }

// serverCredentials accept plain HTTP/2 and TLS. TLS is there only so that SwarmKit's tools can connect; it adds no
// protection, since the kernel already says who connected.
type serverCredentials struct{ config *tls.Config }

// NewCredentials returns the credentials of a server on the control socket. Each call makes a new certificate, which
// is kept in memory only; clients cannot verify it.
func NewCredentials() (credentials.TransportCredentials, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, fmt.Errorf("create the certificate of the control socket: %w", err)
	}
	// The certificate is valid at any time, so that a wrong clock locks nobody out.
	template := &x509.Certificate{SerialNumber: big.NewInt(1), NotBefore: time.Unix(0, 0), NotAfter: time.Unix(1<<33, 0)}
	certificate, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return nil, fmt.Errorf("create the certificate of the control socket: %w", err)
	}
	return serverCredentials{&tls.Config{
		Certificates: []tls.Certificate{{Certificate: [][]byte{certificate}, PrivateKey: key}},
		NextProtos:   []string{"h2"}, // optional: older gRPC clients do not use ALPN
		MinVersion:   tls.VersionTLS12,
	}}, nil
}

// ServerHandshake implements credentials.TransportCredentials. It is bounded by the server's connection timeout.
func (c serverCredentials) ServerHandshake(conn net.Conn) (net.Conn, credentials.AuthInfo, error) {
	if _, ok := conn.(innerConn); ok {
		return conn, Peer{Inner: true}, nil
	}
	secured, level, err := c.handshake(conn)
	if err != nil {
		return nil, nil, err
	}
	name, err := UserOf(conn)
	if err != nil {
		return nil, nil, fmt.Errorf("identify the user who connected to the control socket: %w", err)
	}
	return secured, Peer{CommonAuthInfo: credentials.CommonAuthInfo{SecurityLevel: level}, User: name}, nil
}

// handshake accepts TLS or plain HTTP/2, depending on the client's first byte.
func (c serverCredentials) handshake(conn net.Conn) (net.Conn, credentials.SecurityLevel, error) {
	first := make([]byte, 1)
	if _, err := io.ReadFull(conn, first); err != nil {
		return nil, 0, err
	}
	conn = replayed{Conn: conn, reader: io.MultiReader(bytes.NewReader(first), conn)}
	if first[0] != tlsRecord {
		return conn, credentials.NoSecurity, nil
	}
	secured := tls.Server(conn, c.config)
	return secured, credentials.PrivacyAndIntegrity, secured.Handshake()
}

// replayed is a connection whose first byte was read already, and is read again from reader.
type replayed struct {
	net.Conn
	reader io.Reader
}

// Read implements net.Conn.
func (r replayed) Read(p []byte) (int, error) { return r.reader.Read(p) }

// UserOf returns the name of the user who opened the connection, according to the kernel.
func UserOf(conn net.Conn) (string, error) {
	c, ok := conn.(syscall.Conn)
	if !ok {
		return "", fmt.Errorf("a %T is not a socket", conn)
	}
	raw, err := c.SyscallConn()
	if err != nil {
		return "", err
	}
	var cred *unix.Ucred
	controlErr := raw.Control(func(fd uintptr) {
		cred, err = unix.GetsockoptUcred(int(fd), unix.SOL_SOCKET, unix.SO_PEERCRED) //nolint:gosec // a file descriptor
	})
	if err := errors.Join(controlErr, err); err != nil {
		return "", err
	}
	uid := strconv.FormatUint(uint64(cred.Uid), 10)
	if u, err := user.LookupId(uid); err == nil && wire.CheckCaller(u.Username) == nil {
		return u.Username, nil
	}
	return "uid " + uid, nil
}

// ClientHandshake implements credentials.TransportCredentials. It always fails: these credentials are for servers.
func (serverCredentials) ClientHandshake(context.Context, string, net.Conn) (net.Conn, credentials.AuthInfo, error) {
	return nil, nil, errors.New("the control socket's credentials are for its server only")
}

// Info implements credentials.TransportCredentials.
func (serverCredentials) Info() credentials.ProtocolInfo {
	return credentials.ProtocolInfo{SecurityProtocol: "unix"}
}

// Clone implements credentials.TransportCredentials.
func (c serverCredentials) Clone() credentials.TransportCredentials {
	return serverCredentials{c.config.Clone()}
}

// OverrideServerName implements credentials.TransportCredentials.
func (serverCredentials) OverrideServerName(string) error { return nil }
