package registry

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"holdfast/internal/testsupport/registrytest"
)

func TestResolveWithCertsDirectory(t *testing.T) {
	r := registrytest.New()
	digest := push(t, r, "app:1", registrytest.Index, "linux/amd64")
	const desktop, rootless = ".docker/certs.d/HOST/", ".config/docker/certs.d/HOST/"
	for _, tt := range []struct {
		name     string
		auth     tls.ClientAuthType
		files    []string
		resolves bool
		wantErr  string
	}{
		{name: "no CA"},
		{name: "CA for Docker Desktop", files: []string{desktop + "ca.crt"}, resolves: true},
		{name: "CA for a rootless engine", files: []string{rootless + "any.crt"}, resolves: true},
		{name: "CA of another port", files: []string{".docker/certs.d/127.0.0.1/ca.crt"}},
		{name: "CA with the wrong extension", files: []string{desktop + "ca.cert"}, wantErr: "ca.key"},
		{name: "key without a certificate", files: []string{desktop + "c.key"}, wantErr: "has no client certificate"},
		{name: "broken pair that is not needed", files: []string{desktop + "a.cert", desktop + "ca.crt"}, resolves: true},
		{name: "no client certificate", auth: tls.RequireAnyClientCert, files: []string{desktop + "ca.crt"}},
		{
			name: "client certificate", auth: tls.RequireAnyClientCert, resolves: true,
			files: []string{desktop + "ca.crt", desktop + "c.cert", desktop + "c.key"},
		},
	} {
		t.Run(tt.name, func(t *testing.T) {
			server := httptest.NewUnstartedServer(r)
			server.TLS, server.Config.ErrorLog = &tls.Config{ClientAuth: tt.auth}, log.New(io.Discard, "", 0)
			server.StartTLS()
			defer server.Close()
			home, host := t.TempDir(), server.Listener.Addr().String()
			for _, file := range tt.files {
				writePEM(t, filepath.Join(home, strings.ReplaceAll(file, "HOST", host)), server.TLS.Certificates[0])
			}
			c, err := Load(nil, func(name string) (string, bool) { return map[string]string{"HOME": home}[name], true })
			if err != nil {
				t.Fatal(err)
			}
			got := c.Resolve(t.Context(), &http.Transport{}, parseAll(t, host+"/app:1"))[0]
			if (got.Digest == digest) != tt.resolves || !strings.Contains(fmt.Sprint(got.Err), tt.wantErr) {
				t.Errorf("got %q, %v", got.Digest, got.Err)
			}
		})
	}
}

// writePEM writes the key of a pair to a file that ends with ".key", and the certificate to any other.
func writePEM(t *testing.T, file string, pair tls.Certificate) {
	t.Helper()
	key, err := x509.MarshalPKCS8PrivateKey(pair.PrivateKey)
	block := &pem.Block{Type: "CERTIFICATE", Bytes: pair.Certificate[0]}
	if strings.HasSuffix(file, ".key") {
		block = &pem.Block{Type: "PRIVATE KEY", Bytes: key}
	}
	err = errors.Join(err, os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, pem.EncodeToMemory(block), 0o600))
	if err != nil {
		t.Fatal(err)
	}
}
