package main

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"math/big"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/gogo/protobuf/types"
	clientv3 "go.etcd.io/etcd/client/v3"

	"holdfast/api"
)

// value is what etcd stores for each object: an encoded service, like those that Holdfast stores.
var value = func() string { //nolint:gochecknoglobals // a constant
	at, version := types.TimestampNow(), api.Version{Index: 100_000}
	meta := api.Meta{Version: version, SpecVersion: version, CreatedAt: at, UpdatedAt: at}
	data, err := (&api.Service{ID: strings.Repeat("i", 25), Meta: meta, Spec: *spec("new-000000001")}).Marshal()
	if err != nil {
		panic(err)
	}
	return string(data)
}()

// etcd is a cluster of etcd's own servers, which run in this program's binary.
type etcd struct {
	dir, gogc string
	ports     []int // for clients, for peers, and for HTTP
	running   []*exec.Cmd
	log       *output
	tls       *tls.Config
}

func (*etcd) name() string { return "etcd" }

func (e *etcd) processes() []*exec.Cmd { return e.running }
func (e *etcd) stop() error            { return kill(e.running) }

func (e *etcd) start(ctx context.Context, dir, gogc string) (err error) {
	e.dir, e.gogc = dir, gogc
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	if e.tls, err = certificate(dir); err != nil {
		return err
	}
	if e.ports, err = ports(3 * members); err != nil {
		return err
	}
	return e.launch(ctx)
}

func (e *etcd) clientURL(i int) string { return fmt.Sprintf("https://127.0.0.1:%d", e.ports[i]) }
func (e *etcd) state(i int) string     { return filepath.Join(e.dir, fmt.Sprint("m", i)) }

// relaunch starts one member.
func (e *etcd) relaunch(i int) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	peer := func(i int) string { return fmt.Sprintf("https://127.0.0.1:%d", e.ports[members+i]) }
	var cluster []string
	for i := range members {
		cluster = append(cluster, fmt.Sprintf("m%d=%s", i, peer(i)))
	}
	cert, key, root := filepath.Join(e.dir, "cert.pem"), filepath.Join(e.dir, "key.pem"), filepath.Join(e.dir, "root.pem")
	cmd, log, err := member(e.gogc, self, "etcd", "--name", fmt.Sprint("m", i), "--data-dir", e.state(i),
		"--listen-client-urls", e.clientURL(i), "--advertise-client-urls", e.clientURL(i),
		// Without a port of its own for HTTP, etcd serves gRPC through Go's HTTP server, which is slower.
		"--listen-client-http-urls", fmt.Sprintf("https://127.0.0.1:%d", e.ports[2*members+i]),
		"--listen-peer-urls", peer(i), "--initial-advertise-peer-urls", peer(i), "--initial-cluster", strings.Join(cluster, ","),
		"--client-cert-auth", "--trusted-ca-file", root, "--cert-file", cert, "--key-file", key,
		"--peer-client-cert-auth", "--peer-trusted-ca-file", root, "--peer-cert-file", cert, "--peer-key-file", key,
		"--quota-backend-bytes", fmt.Sprint(quotaBytes), "--log-level", "error")
	if err != nil {
		return err
	}
	e.running, e.log = slices.Replace(e.running, i, min(i+1, len(e.running)), cmd), log
	return nil
}

func (e *etcd) launch(ctx context.Context) error {
	for i := range members {
		if err := e.relaunch(i); err != nil {
			return err
		}
	}
	return wait(ctx, "etcd", e.log, func(ctx context.Context) error {
		c, err := e.connect()
		if err != nil {
			return err
		}
		return errors.Join(c.get(ctx, "ready"), c.close())
	})
}

func (e *etcd) restart(ctx context.Context) error {
	return errors.Join(kill(e.running), e.launch(ctx))
}

// connect connects to the leader.
func (e *etcd) connect() (client, error) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	for {
		for i := range members {
			c, err := e.dial(e.clientURL(i))
			if err != nil {
				return nil, err
			}
			once, done := context.WithTimeout(ctx, time.Second)
			st, err := c.Status(once, c.Endpoints()[0])
			done()
			if err == nil && st.Leader == st.Header.MemberId {
				return etcdClient{c}, nil
			}
			c.Close() //nolint:errcheck // it does not lead
		}
		if ctx.Err() != nil {
			return nil, fmt.Errorf("etcd has no leader\n%s", e.log)
		}
	}
}

type etcdClient struct{ *clientv3.Client }

func (c etcdClient) put(ctx context.Context, name string) error {
	_, err := c.Put(ctx, name, value)
	return err
}

func (c etcdClient) close() error { return c.Close() }

func (c etcdClient) create(ctx context.Context, name string) (string, error) {
	_, err := c.createAll(ctx, []string{name})
	return name, err
}

func (c etcdClient) createAll(ctx context.Context, names []string) ([]string, error) {
	var absent []clientv3.Cmp
	var puts []clientv3.Op
	for _, name := range names {
		absent = append(absent, clientv3.Compare(clientv3.CreateRevision(name), "=", 0))
		puts = append(puts, clientv3.OpPut(name, value))
	}
	r, err := c.Txn(ctx).If(absent...).Then(puts...).Commit()
	if err == nil && !r.Succeeded {
		err = fmt.Errorf("%s exists", names[0])
	}
	return names, err
}

func (c etcdClient) get(ctx context.Context, key string) error {
	_, err := c.Get(ctx, key)
	return err
}

func (c etcdClient) list(ctx context.Context, prefix string, n int) error {
	r, err := c.withPrefix(ctx, prefix, n)
	if err != nil {
		return err
	}
	services := make([]api.Service, n)
	for i, kv := range r.Kvs {
		if err := services[i].Unmarshal(kv.Value); err != nil {
			return err
		}
	}
	return nil
}

func (c etcdClient) listBytes(ctx context.Context, prefix string, n int) error {
	_, err := c.withPrefix(ctx, prefix, n)
	return err
}

func (c etcdClient) withPrefix(ctx context.Context, prefix string, n int) (*clientv3.GetResponse, error) {
	r, err := c.Get(ctx, prefix, clientv3.WithPrefix())
	if err == nil && len(r.Kvs) != n {
		err = fmt.Errorf("listed %d, want %d", len(r.Kvs), n)
	}
	return r, err
}

func (c etcdClient) watch(ctx context.Context, prefix string, n int, seen func(int)) error {
	for range n {
		events := c.Watch(ctx, prefix, clientv3.WithPrefix(), clientv3.WithCreatedNotify())
		if r, ok := <-events; !ok || r.Err() != nil {
			return fmt.Errorf("watch: %w", r.Err())
		}
		go func() {
			for r := range events {
				seen(len(r.Events))
			}
		}()
	}
	return nil
}

// certificate writes an authority and a certificate that all members and clients use.
func certificate(dir string) (*tls.Config, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "bench"}, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(24 * time.Hour),
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageDigitalSignature | x509.KeyUsageCertSign,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
		IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return nil, err
	}
	private, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, err
	}
	cert, secret := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private})
	for name, data := range map[string][]byte{"cert.pem": cert, "root.pem": cert, "key.pem": secret} {
		if err := os.WriteFile(filepath.Join(dir, name), data, 0o600); err != nil {
			return nil, err
		}
	}
	pair, err := tls.X509KeyPair(cert, secret)
	if err != nil {
		return nil, err
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(cert)
	return &tls.Config{MinVersion: tls.VersionTLS13, Certificates: []tls.Certificate{pair}, RootCAs: roots}, nil
}
