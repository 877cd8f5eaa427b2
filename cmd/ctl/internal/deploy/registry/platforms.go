package registry

import (
	"bytes"
	"errors"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/types"

	"holdfast/api"
)

// platformsOf returns the platforms that docker records for a manifest. It returns exactly the same list, with duplicates and with the
// "unknown" entries of attestations, so that a service does not change when the two tools take turns.
func platformsOf(manifest *remote.Descriptor) ([]*api.Platform, error) {
	switch {
	case manifest.MediaType.IsIndex():
		index, err := v1.ParseIndexManifest(bytes.NewReader(manifest.Manifest))
		if err != nil {
			return nil, errors.New("the image index is invalid")
		}
		var all []*api.Platform
		for _, entry := range index.Manifests {
			all = append(all, platform(entry.Platform))
		}
		return all, nil
	case manifest.MediaType == types.OCIManifestSchema1: // docker records no platform for it
		return nil, nil
	}
	// This may be the login page of a proxy, whose digest no node could pull.
	return nil, errors.New("the response is not an image manifest in a supported format")
}

// configuredPlatform returns the platform in the configuration of a single image.
func configuredPlatform(manifest *remote.Descriptor) ([]*api.Platform, error) {
	image, err := manifest.Image()
	if err != nil {
		return nil, err
	}
	config, err := image.ConfigFile()
	if err != nil || config.OS+config.Architecture == "" {
		return nil, err
	}
	return []*api.Platform{platform(&v1.Platform{OS: config.OS, Architecture: config.Architecture})}, nil
}

func platform(p *v1.Platform) *api.Platform {
	switch {
	case p == nil:
		return &api.Platform{}
	case strings.EqualFold(p.Architecture, "arm"): // nodes report names such as armv7l, which would not match
		return &api.Platform{Os: p.OS}
	}
	return &api.Platform{Os: p.OS, Architecture: p.Architecture}
}
