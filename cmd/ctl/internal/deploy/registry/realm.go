package registry

import (
	"net"
	"net/http"
	"net/url"
	"regexp"
	"strings"
)

// ownHost stands for the registry's IP address in the URL of its token service. The name is never resolved.
const ownHost = "own-host-of-registry.invalid"

// ownRealm is the transport that lets a registry have its token service on another port of its own IP address.
//
// go-containerregistry refuses a token service at any private address, so that a registry cannot direct requests to other machines of the
// private network. Its only exception is the registry's own port, and it has no option for more. So ownRealm shows it the name ownHost
// instead of the registry's address, and puts the address back into the requests. All other addresses are still refused.
type ownRealm struct {
	next     http.RoundTripper
	registry string         // HOST or HOST:PORT
	address  string         // as in a URL, without the port
	realm    *regexp.Regexp // matches the address in a challenge, with the text before and after it
}

// allowOwnRealm returns the transport for a registry. A registry with a DNS name needs no exception.
func allowOwnRealm(next http.RoundTripper, registry string) http.RoundTripper {
	address := (&url.URL{Host: registry}).Hostname()
	if net.ParseIP(address) == nil {
		return next
	}
	if strings.Contains(address, ":") {
		address = "[" + address + "]"
	}
	return ownRealm{next, registry, address, regexp.MustCompile(`(?i)(\brealm="https?://)` + regexp.QuoteMeta(address) + `([:/?"])`)}
}

// RoundTrip implements http.RoundTripper.
func (o ownRealm) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.URL.Hostname() == ownHost {
		r = r.Clone(r.Context())
		r.URL.Host = o.address + strings.TrimPrefix(r.URL.Host, ownHost)
		r.Host = r.URL.Host
	}
	response, err := o.next.RoundTrip(r)
	if err != nil || r.URL.Host != o.registry {
		return response, err
	}
	challenges := response.Header["Www-Authenticate"]
	for i, challenge := range challenges {
		challenges[i] = o.realm.ReplaceAllString(challenge, "${1}"+ownHost+"${2}")
	}
	return response, nil
}
