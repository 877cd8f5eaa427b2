package registry

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/distribution/reference"
	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/types"
	"golang.org/x/sync/errgroup"

	"holdfast/api"
)

const (
	// patience is how long a registry may go without completing a lookup. All its remaining lookups then fail together.
	patience = 5 * time.Second
	// parallelLookups is the maximum number of concurrent lookups in one registry.
	parallelLookups = 8
)

// Answer is the result of looking up an image in its registry.
type Answer struct {
	Digest    string // of the index, if the image has several platforms
	Platforms []*api.Platform
	Err       error // it contains no credentials, and does not name the image
	// PlatformsErr is like Err, for a lookup that has found the digest, but not the platforms.
	PlatformsErr error
}

// Resolve looks up images, each of which must have a tag or a digest, and returns the answers in the same order. It asks all
// registries concurrently, so those that do not answer delay it only once. It sends all requests through transport.
func (c *Config) Resolve(ctx context.Context, transport http.RoundTripper, images []reference.Named) []Answer {
	answers := make([]Answer, len(images))
	byRegistry := map[string][]lookup{}
	for i, image := range images {
		domain := reference.Domain(image)
		byRegistry[domain] = append(byRegistry[domain], lookup{image, &answers[i]})
	}
	var wg sync.WaitGroup
	for domain, lookups := range byRegistry {
		wg.Go(func() { c.resolveAt(ctx, transport, domain, lookups) })
	}
	wg.Wait()
	return answers
}

// lookup is an image and the place for its answer.
type lookup struct {
	image  reference.Named
	answer *Answer
}

// resolveAt looks up the images of one registry.
func (c *Config) resolveAt(ctx context.Context, transport http.RoundTripper, domain string, lookups []lookup) {
	// Public images need no credentials, so a broken credential helper matters only if a lookup fails. The helper is not subject to
	// the registry's time limit, because it may ask the user for a passphrase.
	stored, credentialsErr := c.find(ctx, serverName(domain))
	certs, certsErr := readCertificates(c.certsDirs, domain) // this error also matters only if a lookup fails
	transport, release := certs.apply(transport)
	defer release()
	options := remoteOptions(transport, domain, stored)

	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	silence := time.AfterFunc(patience, func() { cancel(errSilent{}) })
	defer silence.Stop()

	var group errgroup.Group
	group.SetLimit(parallelLookups)
	for _, l := range lookups {
		group.Go(func() error {
			answer, err := inspect(ctx, l.image, options)
			*l.answer = answer
			if err != nil {
				l.answer.Err = failure(ctx, domain, err, credentialsErr, certsErr)
			} else if answer.PlatformsErr != nil {
				l.answer.PlatformsErr = failure(ctx, domain, answer.PlatformsErr, credentialsErr, certsErr)
			}
			silence.Reset(patience)
			return nil
		})
	}
	group.Wait() //nolint:errcheck // the errors are in the answers
}

// failure returns the error of a lookup as it is shown to the user. causes are the earlier errors that may explain it, or nil.
func failure(ctx context.Context, domain string, err error, causes ...error) error {
	text := fmt.Sprintf("registry %s: %s", domain, explain(ctx, err))
	for _, cause := range causes {
		if cause != nil {
			text += fmt.Sprintf(" (%v)", cause)
		}
	}
	return errors.New(text)
}

func remoteOptions(transport http.RoundTripper, domain string, stored credentials) []remote.Option {
	auth := authn.Anonymous
	if stored != (credentials{}) {
		transport = encrypted{transport}
		auth = authn.FromConfig(authn.AuthConfig{
			Username: stored.Username, Password: stored.Password, IdentityToken: stored.IdentityToken, RegistryToken: stored.RegistryToken,
		})
	}
	transport = allowPrivateStorage(allowOwnRealm(transport, domain), domain)
	return []remote.Option{
		remote.WithAuth(auth), remote.WithTransport(transport), remote.WithUserAgent("holdfast-ctl"),
		remote.WithRetryBackoff(remote.Backoff{Duration: 200 * time.Millisecond, Steps: 2}), // the default waits for 4 seconds
	}
}

// inspect asks the registry for the manifest of an image.
func inspect(ctx context.Context, image reference.Named, options []remote.Option) (Answer, error) {
	if err := ctx.Err(); err != nil {
		return Answer{}, err
	}
	ref, err := remoteName(image)
	if err != nil {
		return Answer{}, err
	}
	manifest, err := remote.Get(ref, append([]remote.Option{remote.WithContext(ctx)}, options...)...)
	if err != nil {
		return Answer{}, err
	}
	manifest.MediaType = withoutParameters(manifest.MediaType)
	answer := Answer{Digest: manifest.Digest.String()}
	if manifest.MediaType == types.DockerManifestSchema2 { // its platform is in a blob, and the digest is useful without that
		answer.Platforms, answer.PlatformsErr = configuredPlatform(manifest)
	} else if answer.Platforms, err = platformsOf(manifest); err != nil {
		return Answer{}, err
	}
	return answer, nil
}

// withoutParameters returns the media type in a Content-Type header, to which some registries and proxies add a charset.
func withoutParameters(header types.MediaType) types.MediaType {
	mediaType, _, _ := strings.Cut(string(header), ";")
	return types.MediaType(strings.ToLower(strings.TrimSpace(mediaType)))
}

// remoteName converts a reference part by part, because go-containerregistry parses some names differently from Docker.
func remoteName(image reference.Named) (name.Reference, error) {
	var options []name.Option
	if isLoopback(reference.Domain(image)) {
		options = append(options, name.Insecure) // as in Docker, HTTPS is still tried first
	}
	host, err := name.NewRegistry(reference.Domain(image), options...)
	if err != nil {
		return nil, err
	}
	repository := host.Repo(reference.Path(image))
	switch image := image.(type) {
	case reference.Digested:
		return repository.Digest(image.Digest().String()), nil
	case reference.Tagged:
		return repository.Tag(image.Tag()), nil
	}
	return nil, errors.New("the image has neither a tag nor a digest")
}
