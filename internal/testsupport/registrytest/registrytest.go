// Package registrytest is an image registry in memory, for tests.
//
//	r := registrytest.New()
//	digest, err := r.Push("app:1", registrytest.Index, "linux/amd64", "linux/arm64")
//	server := httptest.NewServer(r)
package registrytest

import (
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"sync/atomic"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/registry"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/types"
)

// These are the formats that Push can store.
const (
	Index    = types.OCIImageIndex
	List     = types.DockerManifestList
	Image    = types.DockerManifestSchema2
	OCIImage = types.OCIManifestSchema1
)

// Registry is the HTTP handler of a registry.
type Registry struct {
	http.Handler
	builds atomic.Int64
}

// New returns an empty registry.
func New() *Registry {
	return &Registry{Handler: registry.New(registry.Logger(log.New(io.Discard, "", 0)))}
}

// Push stores a new image under REPOSITORY:TAG, and returns its digest. Only an index or a list can have several platforms.
func (r *Registry) Push(tagged string, format types.MediaType, platforms ...string) (digest string, err error) {
	ref, err := name.NewTag("registry.test/" + tagged)
	if err != nil {
		return "", err
	}
	var result interface {
		remote.Taggable
		Digest() (v1.Hash, error)
	}
	index := mutate.IndexMediaType(empty.Index, format)
	for _, text := range platforms {
		platform, err := v1.ParsePlatform(text)
		if err != nil {
			return "", err
		}
		image, err := mutate.ConfigFile(empty.Image, &v1.ConfigFile{
			OS: platform.OS, Architecture: platform.Architecture, Author: fmt.Sprint("build ", r.builds.Add(1)),
		})
		if err != nil {
			return "", err
		}
		index = mutate.AppendManifests(index, mutate.IndexAddendum{Add: image, Descriptor: v1.Descriptor{Platform: platform}})
		result = index
		if !format.IsIndex() {
			result = mutate.MediaType(image, format)
		}
	}
	if err := remote.Push(ref, result, remote.WithTransport(Transport{r})); err != nil {
		return "", err
	}
	hash, err := result.Digest()
	return hash.String(), err
}

// Transport passes each request to a handler, whatever its host is. It opens no connection.
type Transport struct{ http.Handler }

// RoundTrip implements http.RoundTripper.
func (t Transport) RoundTrip(r *http.Request) (*http.Response, error) {
	served := r.Clone(r.Context())
	if served.Body == nil {
		served.Body = http.NoBody
	}
	defer served.Body.Close()
	recorder := httptest.NewRecorder()
	t.ServeHTTP(recorder, served)
	if err := r.Context().Err(); err != nil {
		return nil, err
	}
	response := recorder.Result()
	response.Request = r
	return response, nil
}
