package client

import (
	"bytes"
	"crypto/x509"
	"errors"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/attributes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/resolver"
	"google.golang.org/grpc/resolver/manual"

	"holdfast/errkind"
	"holdfast/internal/ca"
	"holdfast/internal/host/textfile"
)

// certificateCheckInterval is how often calls look whether the certificate's file was replaced. A refused call looks at once.
const certificateCheckInterval = 10 * time.Second

// reconnectTime is how long the connection with a replaced certificate may take.
const reconnectTime = 2 * time.Second

// certificate is what a client shows to remote managers. It follows the file that it came from.
type certificate struct {
	keys *ca.Keychain // nil if the client has no certificate
	file string       // empty if there is no file to follow

	replacements atomic.Uint64 // how often the certificate was replaced
	checkedAt    atomic.Int64  // in Unix nanoseconds
	replacedAt   atomic.Int64  // the same

	mu        sync.Mutex
	content   []byte
	resolvers map[*manual.Resolver]string // the address of each endpoint
}

func newCertificate(content []byte, file string) (*certificate, error) {
	if len(content) == 0 && file != "" {
		text, err := textfile.Read(file)
		if err != nil {
			return nil, errkind.Field("certificate", "cannot read the file: %v", textfile.Unnamed(err))
		}
		content = []byte(text)
	}
	c := &certificate{file: file, resolvers: map[*manual.Resolver]string{}}
	if len(content) == 0 && file == "" {
		return c, nil
	}
	c.keys = ca.NewKeychain(time.Now)
	c.checkedAt.Store(time.Now().UnixNano())
	if err := c.use(content); err != nil {
		e := errkind.Field("certificate", "%v", err).WithHint("%s", renewalHint(describe(content)))
		if invalid, ok := errors.AsType[x509.CertificateInvalidError](err); ok && invalid.Reason == x509.Expired {
			e.Kind = errkind.NotAllowed
		}
		return nil, e
	}
	return c, nil
}

// use makes a certificate the one for new connections, if it is valid.
func (c *certificate) use(content []byte) error {
	b, err := ca.ParseBundle(content)
	if err == nil {
		err = c.keys.Replace(b)
	}
	if err == nil {
		c.content = content
	}
	return err
}

// describe returns the certificate that the client shows now. It is empty if there is none.
func (c *certificate) describe() ca.Certificate {
	c.mu.Lock()
	defer c.mu.Unlock()
	return describe(c.content)
}

// describe returns the certificate in the content of a file, or an empty one.
func describe(content []byte) ca.Certificate {
	b, err := ca.ParseBundle(content)
	if err != nil {
		return ca.Certificate{}
	}
	described, _ := ca.Describe(b.Chain)
	return described
}

// renewalHint says how to replace a certificate, which may be empty.
func renewalHint(c ca.Certificate) string {
	if !c.Owner.Role.IsUser() {
		return "create a new certificate on a manager: ctl cluster client-cert NAME"
	}
	return ca.RenewalHint(c.Owner, c.Scope())
}

// credentials returns the credentials for remote managers, or nil without a certificate.
func (c *certificate) credentials() credentials.TransportCredentials {
	if c.keys == nil {
		return nil
	}
	return c.keys.Client()
}

// resolverFor returns a resolver that makes gRPC connect to an address again whenever the certificate is replaced. gRPC then lets the calls
// on the old connection finish.
func (c *certificate) resolverFor(address string) resolver.Builder {
	c.mu.Lock()
	defer c.mu.Unlock()
	r := manual.NewBuilderWithScheme("passthrough")
	r.InitialState(connectionTo(address, c.replacements.Load()))
	c.resolvers[r] = address
	return r
}

// connectionTo returns an address that gRPC takes for another one after each replacement.
func connectionTo(address string, replacements uint64) resolver.State {
	type key struct{}
	return resolver.State{Addresses: []resolver.Address{{Addr: address, Attributes: attributes.New(key{}, replacements)}}}
}

// refresh reads the file if that is due. It returns how often the certificate has been replaced.
func (c *certificate) refresh() uint64 {
	if c.file == "" {
		return 0
	}
	now, last := time.Now().UnixNano(), c.checkedAt.Load()
	if isDue := time.Duration(now-last).Abs() >= certificateCheckInterval; isDue && c.checkedAt.CompareAndSwap(last, now) {
		c.reload()
	}
	return c.replacements.Load()
}

// curesRefusal reports whether an attempt was refused, and the certificate has been replaced since. before is the result of refresh from
// before the attempt.
func (c *certificate) curesRefusal(err error, before uint64) bool {
	if c.file == "" || !isRefusal(err) && !errkind.Is(errkind.FromStatus(err), errkind.NotAllowed) {
		return false
	}
	c.reload()
	return c.replacements.Load() > before
}

// mayBeStale reports whether a refusal may be that of the previous certificate. gRPC repeats the error of a failed connection until the
// next one is ready.
func (c *certificate) mayBeStale(err error) bool {
	return isRefusal(err) && time.Since(time.Unix(0, c.replacedAt.Load())).Abs() < reconnectTime
}

// reload takes the certificate from the file if that has another valid one. A file that is missing or half written changes nothing.
func (c *certificate) reload() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if info, err := os.Stat(c.file); err != nil || !info.Mode().IsRegular() { // a pipe can be read only once
		return
	}
	text, err := textfile.Read(c.file)
	if err != nil || bytes.Equal([]byte(text), c.content) || c.use([]byte(text)) != nil {
		return
	}
	for r, address := range c.resolvers {
		r.UpdateState(connectionTo(address, c.replacements.Load()+1))
	}
	c.replacedAt.Store(time.Now().UnixNano())
	c.replacements.Add(1) // only now, so that an attempt which sees the new number gets a new connection
}
