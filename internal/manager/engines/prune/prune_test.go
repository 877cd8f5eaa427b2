package prune

import (
	"bytes"
	"compress/gzip"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/manager/state/store"
)

func TestReferences(t *testing.T) {
	for ref, want := range map[string]verdict{
		"app":                               needed,
		"app:latest":                        needed,
		"library/app":                       needed,
		"docker.io/library/app:latest":      needed,
		"index.docker.io/library/app":       needed,
		"example.com:5000/team/app:2":       needed,
		"appa@" + digest("d"):               needed,
		"mirror.example/x:9@" + digest("d"): needed,
		"app:latest@" + digest("e"):         needed,
		"app@" + digest("a"):                needed,
		digest("a"):                         needed,
		digest("a")[len(idPrefix):]:         needed,
		"sha256:aaaaaa":                     needed,
		"aaaaaaaaaaaa":                      needed,
		"app:2":                             selected,
		"example.com:5000/team/app":         selected,
		"example.com/app":                   selected,
		"app@" + digest("e"):                selected,
		"aaaab":                             selected,
		"sha256:":                           selected,
		"Not a reference":                   selected,
	} {
		f := newFixture(t, pulled("a", "app:latest", "example.com:5000/team/app:2"))
		f.create(&api.Service{Spec: specWith(ref)})
		if got := f.survey(false).images[0].verdict; got != want {
			t.Errorf("%s: got %q, want %q", ref, got, want)
		}
	}
}

func (f *fixture) gzip(m interface{ Marshal() ([]byte, error) }) []byte {
	data, err := m.Marshal()
	var compressed bytes.Buffer
	w := gzip.NewWriter(&compressed)
	_, writeErr := w.Write(data)
	f.check(errors.Join(err, writeErr, w.Close()))
	return compressed.Bytes()
}

func (f *fixture) release(deployed api.ServiceSpec, changes *api.ReleaseChanges) {
	f.update(func(tx *store.Tx) error {
		_, err := store.Releases.Create(tx, &api.Release{
			Annotations: api.Annotations{Name: "shop.1", Labels: map[string]string{store.StackLabel: "shop"}}, Number: 1,
			Request: f.gzip(&holdfast.DeployRequest{Services: []api.ServiceSpec{deployed}}),
			Undo:    &api.ReleaseUndo{Changes: f.gzip(changes)},
		})
		return err
	})
}

// Each of these keeps an image, whether it comes before the survey, or between the survey and the removal.
func TestWhatNeedsAnImage(t *testing.T) {
	spec, other := specWith("app:1"), specWith("other:1")
	specs := map[string]*api.ServiceSpec{"app": &spec}
	for name, need := range map[string]func(*fixture){
		"a service":       func(f *fixture) { f.create(&api.Service{Spec: spec}) },
		"a previous spec": func(f *fixture) { f.create(&api.Service{Spec: other, PreviousSpec: &spec}) },
		"a held update":   func(f *fixture) { f.create(&api.Service{Spec: other, RolledOut: &api.RolledOut{Task: &spec.Task}}) },
		"an earlier version": func(f *fixture) {
			s := f.create(&api.Service{Spec: spec}).Copy()
			s.Spec = other
			f.update(func(tx *store.Tx) error { _, err := store.Services.Update(tx, s); return err })
		},
		"a removed service": func(f *fixture) {
			s := f.create(&api.Service{Spec: spec})
			f.update(func(tx *store.Tx) error { _, err := store.Services.Delete(tx, s.ID); return err })
		},
		"a task": func(f *fixture) {
			f.update(func(tx *store.Tx) error { _, err := store.Tasks.Create(tx, &api.Task{Spec: spec.Task}); return err })
		},
		"a release":                   func(f *fixture) { f.release(spec, &api.ReleaseChanges{}) },
		"the state before a release":  func(f *fixture) { f.release(other, &api.ReleaseChanges{Before: &api.StackState{Services: specs}}) },
		"what a release has replaced": func(f *fixture) { f.release(other, &api.ReleaseChanges{Replaced: specs}) },
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, pulled("a", "app:1"), pulled("b", "app:2"))
			earlier := f.survey(false)
			need(f)
			if got := f.survey(false).byID[digest("a")].verdict; got != needed {
				t.Errorf("a survey says %q", got)
			}

			d, err := f.remove(earlier)
			if err != nil || len(d.Selected) != 1 || d.Selected[0].ID != digest("b") || len(d.Kept) != 1 {
				t.Errorf("the removal returns %v and %v", d, err)
			}
		})
	}
}

func TestAgeAndOrigin(t *testing.T) {
	old := now().Add(-2 * week)
	for name, c := range map[string]struct {
		change                    func(*image)
		inContainerd, localImages bool
		want                      verdict
	}{
		"pulled long ago":          {change: func(*image) {}, want: selected},
		"pulled six days ago":      {change: func(i *image) { i.written = now().Add(-6 * 24 * time.Hour) }, want: isRecent},
		"pulled in the future":     {change: func(i *image) { i.written = now().Add(2 * week) }, want: isRecent},
		"tagged just now":          {change: func(i *image) { i.Metadata.LastTagTime = now() }, want: isRecent},
		"loaded again just now":    {change: func(i *image) { i.Metadata.LastTagTime, i.written = old, now() }, want: isRecent},
		"without a file":           {change: func(i *image) { i.written = time.Time{} }, localImages: true, want: isUndated},
		"with a container":         {change: func(i *image) { i.hasContainer = true }, want: inUse},
		"loaded":                   {change: func(i *image) { i.RepoDigests = nil }, want: isLocal},
		"loaded, with the flag":    {change: func(i *image) { i.RepoDigests = nil }, localImages: true, want: selected},
		"containerd: without time": {change: func(i *image) { i.Metadata.LastTagTime = time.Unix(0, 0) }, inContainerd: true, want: isUndated},
		"containerd: only a tag":   {change: func(i *image) { i.Metadata.LastTagTime = old }, inContainerd: true, want: isLocal},
		"containerd: pulled by digest": {
			change: func(i *image) { i.Metadata.LastTagTime, i.RepoTags = old, i.RepoDigests }, inContainerd: true, want: selected,
		},
		"containerd: a recorded pull": {
			change: func(i *image) { i.Metadata.LastTagTime, i.Identity.Pull = old, []struct{}{{}} }, inContainerd: true, want: selected,
		},
	} {
		f := newFixture(t, pulled("a", "app:1"))
		f.inContainerd = c.inContainerd
		c.change(f.images[0])
		if got := f.survey(c.localImages).images[0].verdict; got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestImagesStayIfTheirFilesAreUnreadable(t *testing.T) {
	f := newFixture(t, pulled("a"))
	f.unreadable = errors.New("no such directory")
	d := &holdfast.NodeDisk{}
	f.survey(true).Describe(d)
	if len(d.Selected) != 0 || d.Undated != 1 || len(f.warnings) != 1 {
		t.Errorf("got %v with the warnings %q", d, f.warnings)
	}
}

func TestRuleNeedsAnAge(t *testing.T) {
	for _, age := range []*types.Duration{nil, {Seconds: -1}, {Seconds: 1 << 60}} {
		if _, err := NewPolicy(newFixture(t).store.Root(), holdfast.PruneRule{OlderThan: age}, ""); !errkind.Is(err, errkind.Invalid) {
			t.Errorf("%v: got %v", age, err)
		}
	}
}

// Each case changes the second of three images while the first is removed. The third is the parent of the second.
func TestChangesDuringARemoval(t *testing.T) {
	conflict := errkind.New(errkind.Refused, "conflict: unable to delete bbb (must be forced) - image is being used by stopped container c")
	for name, c := range map[string]struct {
		change  func(*image)
		refusal error
		want    verdict // empty for a failure
	}{
		"a container":       {change: func(i *image) { i.hasContainer = true }, want: inUse},
		"another name":      {change: func(i *image) { i.RepoTags = []string{"mine:1"} }, want: isRenamed},
		"the same tag anew": {change: func(i *image) { i.Metadata.LastTagTime = now() }, want: isRecent},
		"a conflict":        {change: func(*image) {}, refusal: conflict, want: "the engine refuses: image is being used by stopped container c"},
		"a broken disk":     {change: func(*image) {}, refusal: errkind.New(errkind.Refused, "input/output error")},
	} {
		f := newFixture(t, pulled("c"), pulled("b", "app:1"), pulled("a"))
		f.images[1].Parent, f.images[2].Parent = digest("c"), digest("b")
		f.onDelete = func(ref string) error {
			if ref == digest("a") {
				c.change(f.images[1])
				return nil
			}
			if ref != digest("b") || c.refusal == nil {
				t.Errorf("%s: %s is removed", name, ref)
			}
			return c.refusal
		}

		d, err := f.remove(f.survey(false))
		hasKept := len(d.Kept) == 2 && d.Kept[0].Reason == string(c.want) && d.Kept[1].Reason == string(isBase)
		if len(d.Selected) != 1 || (err != nil) != (c.want == "") || (err == nil && !hasKept) {
			t.Errorf("%s: got %v and %v", name, d, err)
		}
	}
}

func TestSizesInContainerd(t *testing.T) {
	// An image has 200 bytes of files, and 100 compressed. Half of it stays.
	for engine, c := range map[string]struct{ size, shared int64 }{
		"28":                       {size: 100, shared: 100},
		"29":                       {size: 300, shared: 150},
		"29, with its attestation": {size: 290, shared: 150},
	} {
		i := &image{Size: c.size, onDisk: 300, inContainerd: true}
		if got := i.frees(min(c.shared, i.unpacked())); got != 150 {
			t.Errorf("on Engine %s, it frees %d bytes", engine, got)
		}
	}
}

func TestSharedLayersCountOnce(t *testing.T) {
	// A layer has as many bytes as its name has letters. The first image stays.
	const base, libraries = "base", "libraries"
	f := newFixture(t)
	for digit, c := range map[string]struct {
		layers []string
		shared int
	}{
		"a": {[]string{base, "kept"}, len(base)},
		"b": {[]string{base, libraries, "v1"}, len(base + libraries)},
		"c": {[]string{base, libraries, "v2"}, len(base + libraries)},
		"e": {[]string{"alone", libraries}, 0},
	} {
		i := pulled(digit)
		i.RootFS.Layers, i.hasContainer = c.layers, digit == "a"
		for _, layer := range c.layers {
			i.onDisk += int64(len(layer))
		}
		f.images = append(f.images, i)
		f.sharing = append(f.sharing, Sharing{ID: i.ID, SharedSize: int64(c.shared)})
	}

	d := &holdfast.NodeDisk{}
	f.survey(false).Describe(d)
	var got []int
	for _, i := range d.Selected {
		got = append(got, int(i.Frees))
	}
	if want := []int{len("v1"), len(libraries + "v2"), len("alone" + libraries)}; !slices.Equal(got, want) {
		t.Errorf("the images free %v bytes, want %v", got, want)
	}
}
