package registry

import (
	"fmt"
	"slices"
	"strings"

	"github.com/distribution/reference"
)

// maxNamed is the number of images that a message names.
const maxNamed = 5

// report collects the messages for the user. Images with the same fate share a line, so a registry that is down causes one warning.
type report []*message

// message is a line that has a list of images in its middle.
type message struct {
	before, after string
	images        []string
}

// kept reports a tag that stays pinned although the user has not asked for that.
func (r *report) kept(image reference.Named) {
	r.add("keeping the pinned digest of ", image, "; to get the newest image: --"+PinFlagName+" always")
}

// skipped reports a tag that may have moved in its registry.
func (r *report) skipped(image reference.Named) {
	r.add("the registry was not asked for ", image, "; to deploy what was last pushed to a tag: --"+PinFlagName+" always")
}

// failed reports an image that could not be resolved. pinned says whether its service has a digest all the same.
func (r *report) failed(image reference.Named, pinned bool, err error) {
	switch {
	case hasDigest(image):
		r.withoutPlatforms(image, err)
	case pinned:
		r.add("warning: cannot resolve ", image, fmt.Sprintf(", so the previous digest is kept: %v", err))
	default:
		r.add("warning: cannot resolve ", image, fmt.Sprintf(", so nodes may run different images under one tag: %v", err))
	}
}

// withoutPlatforms reports an image whose digest is known, but whose platforms could not be read.
func (r *report) withoutPlatforms(image reference.Named, err error) {
	r.add("warning: cannot look up the platforms of ", image, fmt.Sprintf(": %v", err))
}

func (r *report) add(before string, image reference.Named, after string) {
	i := slices.IndexFunc(*r, func(m *message) bool { return m.before == before && m.after == after })
	if i < 0 {
		i, *r = len(*r), append(*r, &message{before: before, after: after})
	}
	if m, name := (*r)[i], reference.FamiliarString(image); !slices.Contains(m.images, name) {
		m.images = append(m.images, name)
	}
}

func (r *report) lines() (lines []string) {
	for _, m := range *r {
		names := strings.Join(m.images[:min(len(m.images), maxNamed)], ", ")
		if more := len(m.images) - maxNamed; more > 0 {
			names += fmt.Sprintf(" and %d more", more)
		}
		lines = append(lines, m.before+names+m.after)
	}
	return lines
}
