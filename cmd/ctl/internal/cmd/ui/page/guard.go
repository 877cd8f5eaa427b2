package page

import (
	"crypto/subtle"
	"net/http"
	"net/url"
	"strings"
)

// policy lets the page use only its own files, and no other page embed it.
const policy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
	"form-action 'self'; frame-ancestors 'none'; base-uri 'none'"

// maxForm is the size of the largest form that is read.
const maxForm = 64 << 10

// guard passes on the requests of the user's own page, without the token at the beginning of their path. The token is no cookie, because
// browsers send cookies to all ports of a host, and other users of the machine can listen on those.
func guard(token string, next http.Handler) http.Handler {
	next = http.StripPrefix("/"+token, http.MaxBytesHandler(next, maxForm))
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h := w.Header()
		h.Set("Content-Security-Policy", policy)
		h.Set("Referrer-Policy", "same-origin") // the address has the token; with no-referrer, forms would have no Origin
		h.Set("Cross-Origin-Resource-Policy", "same-origin")
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("Cache-Control", "no-store")
		given, _, inFolder := strings.Cut(strings.TrimPrefix(r.URL.Path, "/"), "/")
		hasToken := inFolder && subtle.ConstantTimeCompare([]byte(given), []byte(token)) == 1
		if !hasToken || !isLoopback(r.Host) || !isOwnOrigin(r) {
			http.Error(w, `Open the address that "ctl ui" has printed. Each start has a new one.`, http.StatusForbidden)
			return
		}

		// A browser may load a link before the user follows it. The preview of a stop starts relays, and any view would be out of date.
		if r.Header.Get("Sec-Purpose") != "" {
			http.Error(w, "Pages are not loaded in advance.", http.StatusServiceUnavailable)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// isLoopback refuses a web site that has pointed its own name at this machine. Any port is fine, since a tunnel may change it.
func isLoopback(host string) bool {
	name := (&url.URL{Host: host}).Hostname()
	return name == "127.0.0.1" || name == "localhost" || name == "::1"
}

// isOwnOrigin reports whether a request comes from this page, or only reads and comes from no page.
func isOwnOrigin(r *http.Request) bool {
	origin := r.Header.Get("Origin")
	return origin == "http://"+r.Host || origin == "" && (r.Method == http.MethodGet || r.Method == http.MethodHead)
}
