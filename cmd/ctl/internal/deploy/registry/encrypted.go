package registry

import (
	"net"
	"net/http"
	"net/url"
)

// encrypted is the transport for lookups with credentials. It refuses plain HTTP except on loopback, because go-containerregistry
// would fall back to it for every private address.
type encrypted struct{ http.RoundTripper }

// errPlainHTTP is the error for a request that encrypted has refused.
type errPlainHTTP struct{}

func (errPlainHTTP) Error() string { return "credentials are not sent over plain HTTP" }

// RoundTrip implements http.RoundTripper.
func (e encrypted) RoundTrip(r *http.Request) (*http.Response, error) {
	hasSecret := r.Header.Get("Authorization") != "" || r.Method == http.MethodPost // an identity token is sent as a form
	if hasSecret && r.URL.Scheme != "https" && !isLoopback(r.URL.Host) {
		if r.Body != nil {
			r.Body.Close() //nolint:errcheck // nothing was read or written
		}
		return nil, errPlainHTTP{}
	}
	return e.RoundTripper.RoundTrip(r)
}

// isLoopback reports whether HOST or HOST:PORT names this machine.
func isLoopback(hostPort string) bool {
	host := (&url.URL{Host: hostPort}).Hostname()
	return host == "localhost" || net.ParseIP(host).IsLoopback()
}
