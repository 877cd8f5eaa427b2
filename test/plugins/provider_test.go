package main

import (
	"os"
	"reflect"
	"testing"
	"testing/synctest"

	"github.com/docker/go-plugins-helpers/secrets"
)

func TestProviderLabels(t *testing.T) {
	for _, c := range []struct {
		labels map[string]string
		want   secrets.Response
	}{
		{nil, secrets.Response{Value: []byte("key")}},
		{map[string]string{"value": "sesame"}, secrets.Response{Value: []byte("sesame")}},
		{map[string]string{"value": "sesame", "unique": "true"}, secrets.Response{Value: []byte("sesame web.1.x"), DoNotReuse: true}},
		{map[string]string{"value": "sesame", "fail": "it is sealed"}, secrets.Response{Err: "it is sealed"}},
	} {
		p := provider{shared(t.TempDir())}
		got := p.Get(secrets.Request{SecretName: "key", SecretLabels: c.labels, TaskName: "web.1.x"})
		if line := lastLine(t, p.dir); !reflect.DeepEqual(got, c.want) || line != "secret key web.1.x" {
			t.Errorf("%v: got %+v and the line %q, want %+v", c.labels, got, line, c.want)
		}
	}
}

func TestProviderLogsBeforeItWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, done := provider{shared(t.TempDir())}, make(chan secrets.Response, 1)
		go func() {
			done <- p.Get(secrets.Request{SecretName: "key", SecretLabels: map[string]string{"wait": "open"}, TaskName: "web.1.x"})
		}()
		synctest.Wait()
		if line := lastLine(t, p.dir); len(done) > 0 || line != "secret key web.1.x" {
			t.Errorf("got %d answers and the line %q", len(done), line)
		}
		must(t, os.WriteFile(p.dir.path("open"), nil, 0o600))
		if got := <-done; string(got.Value) != "key" {
			t.Errorf("got %+v", got)
		}
	})
}
