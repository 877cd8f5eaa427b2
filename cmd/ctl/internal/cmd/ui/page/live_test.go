package page

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"
)

func TestAwait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c changes
		time.AfterFunc(time.Second, c.note)
		for _, step := range []struct {
			after string
			takes time.Duration
		}{{"0", time.Second}, {"0", 0}, {"1", longestWait}} {
			began := time.Now()
			c.await(httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "/changed?after="+step.after, http.NoBody))
			if took := time.Since(began); took != step.takes {
				t.Errorf("%+v: took %v", step, took)
			}
		}
	})
}
