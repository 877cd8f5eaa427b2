package registry

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"strings"
)

// certsDirs returns the certs.d directories of a Docker Engine, of a rootless one and of Docker Desktop. ctl does not know which of them
// the user has, so it reads all.
func certsDirs(home string, lookup func(name string) (string, bool)) []string {
	dirs := []string{"/etc/docker/certs.d"}
	if data, _ := lookup("ProgramData"); runtime.GOOS == "windows" && data != "" {
		dirs = []string{filepath.Join(data, "docker", "certs.d")}
	}
	config, _ := lookup("XDG_CONFIG_HOME")
	if home != "" {
		config = cmp.Or(config, filepath.Join(home, ".config"))
		dirs = append(dirs, filepath.Join(home, ".docker", "certs.d"))
	}
	if config != "" {
		dirs = append(dirs, filepath.Join(config, "docker", "certs.d"))
	}
	return dirs
}

// certificates is what the certs.d directories hold for one registry.
type certificates struct {
	roots  *x509.CertPool // the system's CAs and those of the registry; nil if the registry has none
	client []tls.Certificate
}

// readCertificates reads the subdirectories that are named after a registry. It returns what it could read even if there is an error,
// because often only root may read a key, and the registry may not ask for it.
func readCertificates(dirs []string, registry string) (found certificates, firstErr error) {
	if runtime.GOOS == "windows" { // a file name cannot contain a colon
		registry = strings.ReplaceAll(registry, ":", "")
	}
	for _, dir := range dirs {
		dir = filepath.Join(dir, registry)
		files, err := os.ReadDir(dir)
		if !errors.Is(err, fs.ErrNotExist) {
			firstErr = cmp.Or(firstErr, err)
		}
		for _, f := range files {
			firstErr = cmp.Or(firstErr, found.add(filepath.Join(dir, f.Name())))
		}
	}
	return found, firstErr
}

// add reads a file. As in Docker, NAME.crt holds CAs, and NAME.cert is a client certificate whose key is NAME.key.
func (c *certificates) add(file string) error {
	extension := filepath.Ext(file)
	stem := strings.TrimSuffix(file, extension)
	switch extension {
	case ".crt":
		return c.addRoots(file)
	case ".cert":
		pair, err := tls.LoadX509KeyPair(file, stem+".key")
		if err != nil {
			return fmt.Errorf("client certificate %s: %w", file, err)
		}
		c.client = append(c.client, pair)
	case ".key":
		if _, err := os.Stat(stem + ".cert"); err != nil {
			return fmt.Errorf("key %s has no client certificate: %w", file, err)
		}
	}
	return nil
}

func (c *certificates) addRoots(file string) error {
	data, err := os.ReadFile(file) //nolint:gosec // the user has put it there
	if err != nil {
		return err
	}
	if c.roots == nil {
		if c.roots, err = x509.SystemCertPool(); err != nil {
			return fmt.Errorf("read the system's CAs: %w", err)
		}
	}
	if !c.roots.AppendCertsFromPEM(data) {
		return fmt.Errorf("%s contains no certificate in PEM format", file)
	}
	return nil
}

// apply returns a transport that uses the certificates, and a function that closes its connections. As in Docker, they also count for the
// registry's token service and redirects.
func (c *certificates) apply(transport http.RoundTripper) (_ http.RoundTripper, release func()) {
	base, usesTLS := transport.(*http.Transport)
	if !usesTLS || c.roots == nil && len(c.client) == 0 {
		return transport, func() {}
	}
	own := base.Clone()
	own.TLSClientConfig = &tls.Config{RootCAs: c.roots, Certificates: c.client, MinVersion: tls.VersionTLS12}
	return own, own.CloseIdleConnections
}
