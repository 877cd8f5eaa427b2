package taskexec

import (
	"cmp"
	"fmt"
	"strings"
	"testing"

	"holdfast/api"
	"holdfast/errkind"
)

func TestMountedBelow(t *testing.T) {
	config := func(name, at string) *api.ConfigReference {
		return &api.ConfigReference{ConfigName: name, Target: &api.ConfigReference_File{File: &api.FileTarget{Name: at}}}
	}
	files := mountedFiles(&api.ContainerSpec{
		Configs: []*api.ConfigReference{
			config("site", "/etc/nginx/nginx.conf"), config("top", "top"), config("zone", "/etc/localtime"), {ConfigName: "no file"},
		},
		Secrets: []*api.SecretReference{{SecretName: "key", Target: &api.SecretReference_File{File: &api.FileTarget{Name: "key"}}}},
	})
	follow := func(at string) (string, error) {
		err := map[string]error{"/missing": errkind.New(errkind.NotFound, "no file"), "/broken": errkind.New(errkind.Refused, "fault")}[at]
		return cmp.Or(map[string]string{"/var/run": "/run", "/etc/localtime": "/usr/UTC"}[at], at), err
	}
	for source, want := range map[string]string{
		"/etc/nginx/nginx.conf": "is the config site",
		"etc/x/../../top":       "is the config top",
		"/usr/UTC":              "is the config zone",
		"/run/secrets/key":      "is the secret key",
		"/var/run/secrets/key":  "is the secret key",
		"/etc":                  "[{the config site nginx/nginx.conf}] <nil>",
		"/var/run/.":            "[{the secret key secrets/key}] <nil>",
		"/var/run/":             "[{the secret key secrets/key}] <nil>",
		"/.":                    "{the config top top} {the config zone usr/UTC} {the secret key run/secrets/key}] <nil>",
		"/var/run":              "[] <nil>",
		"/etc/ngin":             "[] <nil>",
		"/missing/file":         "[] <nil>",
		"/broken/file":          "fault",
	} {
		below, err := mountedBelow(files, source, newLinkResolver(follow))
		if got := fmt.Sprint(below, " ", err); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", source, got, want)
		}
	}
}

func TestCheckWritable(t *testing.T) {
	spec := &api.ContainerSpec{
		Mounts:  []*api.Mount{{Type: api.Mount_TMPFS, Target: "/cache/"}, {Type: api.Mount_VOLUME, Target: "/cache/kept"}},
		Secrets: []*api.SecretReference{{SecretName: "key", Target: &api.SecretReference_File{File: &api.FileTarget{Name: "key"}}}},
	}
	follow := func(at string) (string, error) {
		return cmp.Or(map[string]string{"/var/run": "/run", "/c": "/cache"}[at], at), nil
	}
	for destination, want := range map[string]string{
		"/cache":               "is in the tmpfs mount /cache",
		"/c/a/b":               "is in the tmpfs mount /cache",
		"dev/shm/f":            "is in the tmpfs mount /dev/shm",
		"/var/run/secrets/key": "is the secret key",
		"/cache/kept/f":        "<nil>",
		"/cached":              "<nil>",
		"/":                    "<nil>",
	} {
		if got := fmt.Sprint(checkWritable(spec, destination, newLinkResolver(follow))); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", destination, got, want)
		}
	}
}
