package peers

import (
	"crypto/tls"
	"errors"
	"net"

	"holdfast/internal/ca"
)

// TLSForUsers signs a certificate for the name by which a client calls. Only managers have the CA's key, so that proves what the client has
// to know, and nobody has to list names in advance. m is nil while the manager starts.
func (m *Member) TLSForUsers(hello *tls.ClientHelloInfo) (*tls.Config, error) {
	if m == nil || !m.Loaded() {
		return nil, errors.New("this manager is starting")
	}
	local, _, err := net.SplitHostPort(hello.Conn.LocalAddr().String())
	if err != nil {
		return nil, err
	}
	advertised, _, err := net.SplitHostPort(m.Addr())
	if err != nil {
		return nil, err
	}
	root := m.Cluster().RootCA
	return (&ca.Root{Certificate: root.CACert, Key: root.CAKey, Cross: root.CrossSignedCACerts}).
		Serving(m.Clock(), hello.ServerName, local, advertised)
}
