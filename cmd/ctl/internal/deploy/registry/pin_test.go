package registry

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/distribution/reference"
	"github.com/google/go-cmp/cmp"

	"holdfast/api"
	"holdfast/internal/model/kinds"
)

// expand replaces OLD and NEW with digests.
func expand(text string) string {
	return strings.NewReplacer("OLD", "sha256:"+strings.Repeat("0", 64), "NEW", "sha256:"+strings.Repeat("1", 64)).Replace(text)
}

func specOf(image string) *api.ServiceSpec {
	return &api.ServiceSpec{Task: api.TaskSpec{Runtime: &api.TaskSpec_Container{Container: &api.ContainerSpec{Image: expand(image)}}}}
}

// fakeRegistry answers with the digest NEW and the platform "new", and fails for the tags that begin with "down". The tag "bare" has
// no platforms, and those of "half" cannot be read. It appends the images to asked.
func fakeRegistry(asked *[]string) resolver {
	return func(images []reference.Named) (answers []Answer, _ error) {
		for _, image := range images {
			*asked = append(*asked, reference.FamiliarString(image))
			answer := Answer{Digest: expand("NEW"), Platforms: []*api.Platform{{Os: "new"}}}
			if strings.Contains(image.String(), ":down") {
				answer = Answer{Err: errors.New("down")}
			} else if strings.Contains(image.String(), ":bare") {
				answer.Platforms = nil
			} else if strings.Contains(image.String(), ":half") {
				answer.Platforms, answer.PlatformsErr = nil, errors.New("down")
			}
			answers = append(answers, answer)
		}
		return answers, nil
	}
}

func TestPin(t *testing.T) {
	for _, tt := range []struct {
		name                 string
		mode                 mode
		stored, label, image string
		want, platform, note string
		asks                 bool
	}{
		{"new service", always, "", "", "a:1", "a:1@NEW", "new", "", true},
		{"no tag", always, "", "", "docker.io/library/a", "a:latest@NEW", "new", "", true},
		{"moved tag", always, "a:1@OLD", "a:1", "a:1", "a:1@NEW", "new", "", true},
		{"own digest", always, "", "", "a:1@OLD", "a:1@OLD", "new", "", true},
		{"only a digest", always, "", "", "a@OLD", "a@OLD", "new", "", true},
		{"image ID", always, "", "", "OLD", "OLD", "", "", false},
		{"invalid name", always, "", "", "A b", "A b", "", "", false},
		{"new image without platforms", always, "a:bare@OLD", "", "a:bare", "a:bare@NEW", "", "", true},
		{"same image without platforms", always, "a:bare@NEW", "", "a:bare", "a:bare@NEW", "old", "", true},
		{"failure", always, "a:1@OLD", "", "a:down", "a:down", "", "nodes may run different images", true},
		{"failure for a pinned tag", always, "a:down@OLD", "", "a:down", "a:down@OLD", "old", "the running build would stay", true},
		{"failure for the platforms", always, "", "", "a:half", "a:half@NEW", "", "cannot look up the platforms of a:half: down", true},
		{"failure for a digest", always, "", "", "a:down@OLD", "a:down@OLD", "", "cannot look up the platforms", true},

		{"new service", changed, "", "", "a:1", "a:1@NEW", "new", "", true},
		{"same tag", changed, "a:1@OLD", "a:1", "a:1", "a:1@OLD", "old", "", false},
		{"same tag that is not pinned", changed, "a:1", "a:1", "a:1", "a:1", "", "", false},
		{"other tag", changed, "a:1@OLD", "a:1", "a:2", "a:2@NEW", "new", "", true},
		{"digest removed from the file", changed, "a:1@OLD", "a:1@OLD", "a:1", "a:1@NEW", "new", "", true},

		{"new service", never, "", "", "a", "a", "", "", false},
		{"same tag", never, "a:1@OLD", "a:1", "a:1", "a:1@OLD", "old", "", false},
		{"other spelling", never, "a:latest@OLD", "a", "docker.io/library/a", "a:latest@OLD", "old", "", false},
		{"same digest", never, "a@OLD", "a@OLD", "a@OLD", "a@OLD", "old", "", false},
		{"other digest", never, "a:1@OLD", "a:1", "a:1@NEW", "a:1@NEW", "", "", false},
		{"other tag", never, "a:1@OLD", "a:1", "a:2", "a:2", "", "", false},
		{"other registry", never, "a:1@OLD", "a:1", "r.test/a:1", "r.test/a:1", "", "", false},
		{"stored without a tag", never, "a@OLD", "", "a", "a", "", "", false},
		{"updated by hand", never, "a:2@OLD", "a:1", "a:1", "a:1", "", "", false},
		{"digest removed from the file", never, "a:1@OLD", "a:1@OLD", "a:1", "a:1", "", "", false},

		{"same tag", verbatim, "a:1@OLD", "a:1", "a:1", "a:1", "", "", false},
	} {
		t.Run(fmt.Sprintf("%s/%s", tt.mode, tt.name), func(t *testing.T) {
			s := Service{Spec: specOf(tt.image), FromFile: true}
			if tt.stored != "" {
				s.Stored = specOf(tt.stored)
				s.Stored.Annotations.Labels = map[string]string{kinds.ImageLabel: expand(tt.label)}
				s.Stored.Task.Placement = &api.Placement{Platforms: []*api.Platform{{Os: "old"}}}
			}
			var asked []string
			failed, err := pin(tt.mode, []Service{s}, fakeRegistry(&asked))
			if err != nil {
				t.Fatal(err)
			}
			platform := ""
			for _, p := range s.Spec.Task.Placement.GetPlatforms() {
				platform += p.Os
			}
			if got := imageOf(s.Spec); got != expand(tt.want) || platform != tt.platform || (len(asked) > 0) != tt.asks {
				t.Errorf("got %s on %q after asking for %q, want %s on %q", got, platform, asked, tt.want, tt.platform)
			}
			note := strings.Join(append(failed.warnings.lines(), failed.kept.lines()...), "\n")
			if !strings.Contains(note, tt.note) || (note == "") != (tt.note == "") {
				t.Errorf("got the message %q, want %q", note, tt.note)
			}
			if asks := len(failed.kept) > 0; asks != strings.Contains(tt.note, "running build") {
				t.Errorf("there is a question: %v", asks)
			}
		})
	}
}

func TestPinSharesLookupsAndWarnings(t *testing.T) {
	var services []Service
	for _, image := range strings.Fields("a a:latest b:down b:down c:down d:down e:down f:down g:down h:down") {
		services = append(services, Service{Spec: specOf(image)})
	}
	var asked []string
	failed, err := pin(always, services, fakeRegistry(&asked))
	if err != nil {
		t.Fatal(err)
	}
	want := []string{
		"a:latest b:down c:down d:down e:down f:down g:down h:down",
		"cannot resolve b:down, c:down, d:down, e:down, f:down and 2 more, so nodes may run different images under one tag: down",
	}
	if diff := cmp.Diff(want, append([]string{strings.Join(asked, " ")}, failed.warnings.lines()...)); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
