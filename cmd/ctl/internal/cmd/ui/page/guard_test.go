package page

import (
	"net/http"
	"net/http/httptest"
	"testing"
)

func TestGuard(t *testing.T) {
	const own = "http://127.0.0.1:8000"
	for _, c := range []struct {
		method, url, origin string
		reaches             string
	}{
		{"GET", own + "/TOKEN/", "", "/"},
		{"GET", "http://localhost:9000/TOKEN/nodes", "", "/nodes"},
		{"GET", "http://[::1]:9000/TOKEN/nodes", "", "/nodes"},
		{"POST", own + "/TOKEN/do", own, "/do"},
		{"GET", own + "/", "", ""},
		{"GET", own + "/TOKEN", "", ""},
		{"GET", own + "/TOKE/", "", ""},
		{"GET", own + "/TOKENS/", "", ""},
		{"GET", own + "/static/page.css", "", ""},
		{"GET", own + "//TOKEN/", "", ""},
		{"GET", "http://site.example:8000/TOKEN/", "", ""},
		{"GET", "http://127.0.0.1.site.example/TOKEN/", "", ""},
		{"GET", own + "/TOKEN/", "http://site.example", ""},
		{"POST", own + "/TOKEN/do", "", ""},
		{"POST", own + "/TOKEN/do", "null", ""},
		{"POST", own + "/TOKEN/do", "http://127.0.0.1:8001", ""},
	} {
		r, w := httptest.NewRequest(c.method, c.url, http.NoBody), httptest.NewRecorder()
		r.Header.Set("Origin", c.origin)
		reached := ""
		guard("TOKEN", http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { reached = r.URL.Path })).ServeHTTP(w, r)
		if reached != c.reaches || (w.Code == http.StatusForbidden) != (reached == "") || w.Header().Get("Content-Security-Policy") != policy {
			t.Errorf("%+v: reached %q, with status %d and %v", c, reached, w.Code, w.Header())
		}
	}
}

func TestNoPageIsLoadedInAdvance(t *testing.T) {
	r, w := httptest.NewRequest("GET", "http://127.0.0.1:8000/TOKEN/do?action=stop&id=web", http.NoBody), httptest.NewRecorder()
	r.Header.Set("Sec-Purpose", "prefetch;prerender")

	guard("TOKEN", http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("the page was made") })).ServeHTTP(w, r)

	if w.Code != http.StatusServiceUnavailable {
		t.Errorf("got status %d", w.Code)
	}
}
