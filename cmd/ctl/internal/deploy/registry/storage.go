package registry

import (
	"errors"
	"net/http"
	"net/netip"
	"net/url"
	"regexp"
)

// maxRedirects is the limit of net/http.
const maxRedirects = 10

// privateStorage is the transport that follows the redirect of a blob to a private address, as docker does. Registries keep their blobs on
// storage servers such as MinIO.
//
// go-containerregistry refuses these redirects, and has no option for them. They are harmless for a blob: the request is a GET without
// credentials, and only an answer with the blob's digest is used. Other redirects are left to go-containerregistry.
type privateStorage struct {
	next     http.RoundTripper
	registry string // HOST or HOST:PORT
	blob     *regexp.Regexp
}

func allowPrivateStorage(next http.RoundTripper, registry string) http.RoundTripper {
	return privateStorage{next, registry, regexp.MustCompile(`^/v2/.+/blobs/\w+:[[:xdigit:]]+$`)}
}

// RoundTrip implements http.RoundTripper.
func (p privateStorage) RoundTrip(r *http.Request) (*http.Response, error) {
	first := r
	for first.Response != nil && first.Response.Request != nil {
		first = first.Response.Request
	}
	response, err := p.next.RoundTrip(r)
	if !p.blob.MatchString(first.URL.Path) {
		return response, err
	}
	for redirects := 0; err == nil; redirects++ {
		to, isRedirect := redirectOf(response)
		if !isRedirect || !p.isStorage(to) {
			return response, nil
		}
		response.Body.Close() //nolint:errcheck // it is not read
		if redirects == maxRedirects {
			return nil, errors.New("too many redirects")
		}
		response, err = p.fetch(r, to)
	}
	return nil, err
}

// fetch repeats a request at a storage server.
func (p privateStorage) fetch(r *http.Request, at *url.URL) (*http.Response, error) {
	anonymous := &http.Request{Method: http.MethodGet, URL: at, Header: http.Header{"User-Agent": {r.UserAgent()}}}
	response, err := p.next.RoundTrip(anonymous.WithContext(r.Context()))
	if err == nil {
		response.Header.Del("Www-Authenticate") // it would count as the registry's challenge
	}
	return response, err
}

// isStorage reports whether a URL has a private address other than the registry's own, for which there are credentials. Only a registry on
// this machine may send ctl to this machine. Link-local addresses, where clouds serve their metadata, never count.
func (p privateStorage) isStorage(u *url.URL) bool {
	address, err := netip.ParseAddr(u.Hostname())
	if err != nil || u.Host == p.registry {
		return false
	}
	return address.IsPrivate() || address.IsLoopback() && isLoopback(p.registry)
}

func redirectOf(response *http.Response) (to *url.URL, isRedirect bool) {
	to, err := response.Location()
	return to, err == nil && response.StatusCode >= http.StatusMultipleChoices && response.StatusCode < http.StatusBadRequest
}
