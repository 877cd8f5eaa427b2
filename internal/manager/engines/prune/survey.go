package prune

import (
	"cmp"
	"context"
	"net/http"
	"net/url"
	"path"
	"slices"
	"time"

	"holdfast/api/holdfast"
	"holdfast/errkind"
)

// Survey has the images of one node, each with its verdict.
type Survey struct {
	policy  *Policy
	engine  Engine
	info    engineInfo
	sharing []Sharing
	byID    map[string]*image
	images  []*image // in the order of their removal
}

// engineInfo is an engine's answer to GET /info.
type engineInfo struct {
	SystemTime            time.Time
	DockerRootDir, Driver string
	DriverStatus          [][2]string
}

func (e engineInfo) usesContainerd() bool {
	return slices.Contains(e.DriverStatus, [2]string{"driver-type", "io.containerd.snapshotter.v1"})
}

// Survey judges the images of an engine. sharing is from the engine's answer to GET /system/df.
func (p *Policy) Survey(ctx context.Context, e Engine, sharing []Sharing) (*Survey, error) {
	s := &Survey{policy: p, engine: e, sharing: sharing, byID: map[string]*image{}}
	if err := s.findImages(ctx); err != nil {
		return nil, err
	}
	// The clock is read afterwards, so that no image has come in the future.
	if err := e.Ask(ctx, http.MethodGet, "/info", nil, &s.info); err != nil {
		return nil, err
	}
	used, err := s.usedImages(ctx)
	if err != nil {
		return nil, err
	}
	for _, i := range s.images {
		i.hasContainer, i.inContainerd = used[i.ID], s.info.usesContainerd()
	}
	s.findFiles(ctx)

	// An engine removes no image before those that were built on it.
	slices.SortFunc(s.images, func(a, b *image) int {
		return cmp.Or(cmp.Compare(s.depthOf(b), s.depthOf(a)), a.arrival().Compare(b.arrival()), cmp.Compare(a.ID, b.ID))
	})
	for _, i := range s.images {
		i.verdict = cmp.Or(i.verdict, p.judge(i, s.info.SystemTime))
		if i.verdict != selected {
			s.keepParentOf(i)
		}
	}
	return s, nil
}

func (s *Survey) keepParentOf(i *image) {
	if parent := s.byID[i.Parent]; parent != nil {
		parent.verdict = isBase
	}
}

// findImages inspects all images, including the steps of builds. An engine would remove those along with their last child, but a service
// may name one by its ID.
func (s *Survey) findImages(ctx context.Context) error {
	var listed []struct {
		ID   string
		Size int64
	}
	if err := s.engine.Ask(ctx, http.MethodGet, "/images/json", url.Values{"all": {"true"}}, &listed); err != nil {
		return err
	}

	for _, one := range listed {
		if s.byID[one.ID] != nil {
			continue
		}
		i, err := inspect(ctx, s.engine, one.ID)
		if errkind.Is(err, errkind.NotFound) {
			continue
		}
		if err != nil {
			return err
		}
		i.onDisk = one.Size
		s.byID[one.ID] = i
		s.images = append(s.images, i)
	}
	return nil
}

// usedImages returns the IDs of the images of all containers, including those that have stopped, and the relay's.
func (s *Survey) usedImages(ctx context.Context) (map[string]bool, error) {
	var containers []struct{ ImageID string }
	err := s.engine.Ask(ctx, http.MethodGet, "/containers/json", url.Values{"all": {"true"}}, &containers)

	used := map[string]bool{}
	for _, c := range containers {
		used[c.ImageID] = true
	}
	return used, err
}

// findFiles finds out when the classic store has written the file of each image. That takes another relay, so it is left out if all
// images stay anyway.
func (s *Survey) findFiles(ctx context.Context) {
	mayGo := func(i *image) bool { return !i.hasContainer && !s.policy.needs.has(i) }
	if s.info.usesContainerd() || !slices.ContainsFunc(s.images, mayGo) {
		return
	}

	dir := path.Join(s.info.DockerRootDir, "image", s.info.Driver, "imagedb/content/sha256")
	err := s.engine.ListFiles(ctx, dir, func(name string, written time.Time) {
		if i := s.byID[idPrefix+name]; i != nil && written.Unix() > 0 {
			i.written = written
		}
	})
	if err != nil {
		s.engine.Warn("cannot find out when its images came: " + err.Error())
	}
}

// depthOf returns the number of an image's ancestors. The bound is for an engine that reports a cycle.
func (s *Survey) depthOf(i *image) (depth int) {
	for ; s.byID[i.Parent] != nil && depth < len(s.images); depth++ {
		i = s.byID[i.Parent]
	}
	return depth
}

// Describe fills in what a prune would remove.
func (s *Survey) Describe(d *holdfast.NodeDisk) {
	var going []*image
	for _, i := range s.images {
		switch i.verdict {
		case selected:
			going = append(going, i)
		case isLocal:
			d.Local++
		case isUndated:
			d.Undated++
		default:
		}
	}
	d.Selected = s.describeRemoval(going)
}
