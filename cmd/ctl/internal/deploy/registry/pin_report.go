package registry

import (
	"fmt"
	"slices"
	"strings"

	"github.com/distribution/reference"
)

// maxNamed is the number of images that a message names.
const maxNamed = 5

// failures describes the lookups that have failed.
type failures struct {
	warnings report
	kept     report // the pinned tags, which may have been pushed to since
}

// report collects the messages for the user. Images with the same fate share a line, so a registry that is down causes one message.
type report []*message

// message is a line that has a list of images in its middle.
type message struct {
	before, after string
	images        []string
}

// failed reports an image that could not be resolved. pinned says whether its service has a digest all the same.
func (f *failures) failed(image reference.Named, pinned bool, err error) {
	switch {
	case hasDigest(image):
		f.withoutPlatforms(image, err)
	case pinned:
		f.kept.add("cannot resolve ", image, fmt.Sprintf(", so the running build would stay: %v", err))
	default:
		f.warnings.add("cannot resolve ", image, fmt.Sprintf(", so nodes may run different images under one tag: %v", err))
	}
}

// withoutPlatforms reports an image whose digest is known, but whose platforms could not be read.
func (f *failures) withoutPlatforms(image reference.Named, err error) {
	f.warnings.add("cannot look up the platforms of ", image, fmt.Sprintf(": %v", err))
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
