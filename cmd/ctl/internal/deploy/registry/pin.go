package registry

import (
	"slices"

	"github.com/distribution/reference"

	"holdfast/api"
	"holdfast/internal/model/kinds"
)

// Service is a service whose image may be pinned.
type Service struct {
	Spec     *api.ServiceSpec // the new spec, which is changed in place
	Stored   *api.ServiceSpec // the spec that it replaces, or nil for a new service
	FromFile bool             // Spec comes from a Compose file
}

// resolver looks up images, and returns the answers in the same order.
type resolver func([]reference.Named) ([]Answer, error)

// pin sets the images and platforms of services, and reports the lookups that have failed. It calls resolve at most once, and names
// each image once, so that all services with the same tag get the same digest.
func pin(m mode, services []Service, resolve resolver) (failures, error) {
	var images []reference.Named
	var users [][]Service // the services of each image
	for _, s := range services {
		image := parse(imageOf(s.Spec))
		same := s.inherit(m, image)
		switch {
		case image == nil: // an image ID, or an invalid name that the managers will refuse
		case m == always, m == changed && !same:
			i := slices.IndexFunc(images, func(other reference.Named) bool { return other.String() == image.String() })
			if i < 0 {
				i, images, users = len(images), append(images, image), append(users, nil)
			}
			users[i] = append(users[i], s)
		}
	}
	if len(images) == 0 {
		return failures{}, nil
	}

	answers, err := resolve(images)
	if err != nil {
		return failures{}, err
	}

	var r failures
	for i, answer := range answers {
		for _, s := range users[i] {
			if answer.Err != nil {
				r.failed(images[i], s.pinned(), answer.Err)
			} else {
				s.set(images[i], answer)
			}
		}
		if answer.PlatformsErr != nil {
			r.withoutPlatforms(images[i], answer.PlatformsErr)
		}
	}
	return r, nil
}

// inherit reports whether the stored service has the same image, and if so copies its digest and platforms to the new spec. They
// stay in effect unless a registry gives a new answer.
func (s Service) inherit(m mode, image reference.Named) (same bool) {
	stored := parse(imageOf(s.Stored))
	same = s.unchanged(image, stored) && (m != verbatim || hasDigest(image))
	switch {
	case !hasDigest(stored):
	case same:
		s.Spec.Task.GetContainer().Image = imageOf(s.Stored)
		s.setPlatforms(s.Stored.Task.Placement.GetPlatforms())
	default:
		s.setPlatforms(nil) // they describe the previous image
	}
	return same
}

// unchanged reports whether image names the stored image. A tag also names the digest that it was pinned to.
func (s Service) unchanged(image, stored reference.Named) bool {
	switch {
	case image == nil || stored == nil:
		return false
	case hasDigest(image):
		return image.String() == stored.String()
	case s.FromFile && hasDigest(parse(s.Stored.Annotations.Labels[kinds.ImageLabel])): // the user has removed the digest from the file
		return false
	}
	tagged, ok := stored.(reference.Tagged)
	return ok && image.String() == stored.Name()+":"+tagged.Tag()
}

// set pins the image as docker does: in its short form, with a tag, and with a digest unless it has one already.
func (s Service) set(image reference.Named, answer Answer) {
	pinned := reference.FamiliarString(image)
	if !hasDigest(image) {
		pinned += "@" + answer.Digest
	}
	if len(answer.Platforms) > 0 || pinned != imageOf(s.Spec) { // the same image has the same platforms, even if they could not be read
		s.setPlatforms(answer.Platforms)
	}
	s.Spec.Task.GetContainer().Image = pinned
}

func (s Service) setPlatforms(platforms []*api.Platform) {
	switch task := &s.Spec.Task; {
	case task.Placement != nil:
		task.Placement.Platforms = platforms
	case len(platforms) > 0:
		task.Placement = &api.Placement{Platforms: platforms}
	}
}

// CopyImage gives a spec the image and the platforms of another one.
func CopyImage(to, from *api.ServiceSpec) {
	to.Task.GetContainer().Image = imageOf(from)
	Service{Spec: to}.setPlatforms(from.Task.Placement.GetPlatforms())
}

// pinned reports whether the image of the new spec has a digest.
func (s Service) pinned() bool { return hasDigest(parse(imageOf(s.Spec))) }

func imageOf(spec *api.ServiceSpec) string {
	if spec == nil {
		return ""
	}
	return spec.Task.GetContainer().GetImage()
}

// parse returns the full name of an image, with the tag "latest" if it has neither a tag nor a digest. It returns nil for an image ID
// and for an invalid name.
func parse(image string) reference.Named {
	ref, err := reference.ParseAnyReference(image)
	named, ok := ref.(reference.Named)
	if err != nil || !ok {
		return nil
	}
	return reference.TagNameOnly(named)
}

func hasDigest(image reference.Named) bool {
	_, ok := image.(reference.Digested)
	return ok
}
