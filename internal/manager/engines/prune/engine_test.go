package prune

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

const week = 7 * 24 * time.Hour

// now is the time of the node's clock.
func now() time.Time { return time.Unix(2e9, 0) }

func digest(digit string) string { return idPrefix + strings.Repeat(digit, 64) }

// pulled returns an image that was pulled two weeks ago.
func pulled(digit string, tags ...string) *image {
	return &image{ID: digest(digit), RepoTags: tags, RepoDigests: []string{"app" + digit + "@" + digest("d")}, written: now().Add(-2 * week)}
}

// fixture is a store, and an Engine that answers from a list of images. test/engines has the real ones.
type fixture struct {
	t            *testing.T
	store        *store.MemoryStore
	images       []*image
	sharing      []Sharing
	inContainerd bool
	unreadable   error // the error of ListFiles
	warnings     []string
	onDelete     func(ref string) error
}

func newFixture(t *testing.T, images ...*image) *fixture {
	return &fixture{t: t, store: storetest.New(t), images: images, onDelete: func(string) error { return nil }}
}

func (f *fixture) Ask(_ context.Context, method, path string, query url.Values, answer any) error {
	ref := strings.TrimSuffix(strings.TrimPrefix(path, "/images/"), "/json")
	at := slices.IndexFunc(f.images, func(i *image) bool { return i.ID == ref })
	var list []map[string]any
	var reply any = &list

	switch {
	case method == http.MethodDelete:
		if query.Encode() != "noprune=true" {
			f.t.Errorf("%s is removed with %v", ref, query)
		}
		return f.onDelete(ref)
	case path == "/info":
		info := engineInfo{SystemTime: now()}
		if f.inContainerd {
			info.DriverStatus = [][2]string{{"driver-type", "io.containerd.snapshotter.v1"}}
		}
		reply = info
	case path == "/images/json":
		for _, i := range f.images {
			list = append(list, map[string]any{"Id": i.ID, "Size": i.onDisk})
		}
	case path == "/containers/json":
		for _, i := range f.images {
			if i.hasContainer {
				list = append(list, map[string]any{"ImageID": i.ID})
			}
		}
	case at < 0:
		return errkind.New(errkind.NotFound, "No such image")
	default:
		reply = f.images[at]
	}

	encoded, err := json.Marshal(reply)
	f.check(err)
	return json.Unmarshal(encoded, answer)
}

func (f *fixture) ListFiles(_ context.Context, _ string, found func(string, time.Time)) error {
	for _, i := range f.images {
		if f.unreadable == nil {
			found(strings.TrimPrefix(i.ID, idPrefix), i.written)
		}
	}
	return f.unreadable
}

func (f *fixture) Warn(text string) { f.warnings = append(f.warnings, text) }

func (f *fixture) check(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

func (f *fixture) update(fn func(*store.Tx) error) {
	f.t.Helper()
	_, err := f.store.Update(f.t.Context(), fn)
	f.check(err)
}

func specWith(image string) api.ServiceSpec {
	return api.ServiceSpec{
		Annotations: api.Annotations{Name: "app"},
		Task:        api.TaskSpec{Runtime: &api.TaskSpec_Container{Container: &api.ContainerSpec{Image: image}}},
	}
}

func (f *fixture) create(s *api.Service) *api.Service {
	f.t.Helper()
	f.update(func(tx *store.Tx) (err error) {
		s, err = store.Services.Create(tx, s)
		return err
	})
	return s
}

func (f *fixture) survey(localImages bool) *Survey {
	f.t.Helper()
	p, err := NewPolicy(f.store.Root(), holdfast.PruneRule{OlderThan: types.DurationProto(week), LocalImages: localImages}, "")
	f.check(err)
	s, err := p.Survey(f.t.Context(), f, f.sharing)
	f.check(err)
	return s
}

// remove removes all that a survey has selected.
func (f *fixture) remove(s *Survey) (*holdfast.NodeDisk, error) {
	plan, result := &holdfast.NodeDisk{}, &holdfast.NodeDisk{}
	s.Describe(plan)
	return result, s.Remove(f.t.Context(), plan.Selected, func(context.Context) (store.ReadTx, error) { return f.store.Root(), nil }, result)
}
