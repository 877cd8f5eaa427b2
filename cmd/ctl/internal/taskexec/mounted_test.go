package taskexec

import (
	"archive/tar"
	"bytes"
	"cmp"
	"fmt"
	"strings"
	"testing"

	"holdfast/api"
	"holdfast/errkind"
)

// testMounts returns the mounts and the links of a container that has every kind of mount.
func testMounts(t *testing.T) (mounts, *linkResolver) {
	t.Helper()
	config := func(name, at string) *api.ConfigReference {
		return &api.ConfigReference{ConfigName: name, Target: &api.ConfigReference_File{File: &api.FileTarget{Name: at}}}
	}
	links := newLinkResolver(func(at string) (string, error) {
		err := map[string]error{"/missing": errkind.New(errkind.NotFound, "no file"), "/broken": errkind.New(errkind.Refused, "fault")}[at]
		targets := map[string]string{"/var/run": "/run", "/etc/localtime": "/usr/UTC", "/c": "/cache", "/shm": "/dev/shm"}
		return cmp.Or(targets[at], at), err
	})
	all, err := mountsOf(&api.ContainerSpec{
		Mounts: []*api.Mount{
			{Type: api.Mount_TMPFS, Target: "/cache/"},
			{Type: api.Mount_VOLUME, Target: "/c/a/kept"},
			{Type: api.Mount_TMPFS, Target: "/cache/a/kept/tmp"},
			{Type: api.Mount_TMPFS, Target: "/srv/reports"},
			{Type: api.Mount_BIND, Target: "/sys"},
		},
		Configs: []*api.ConfigReference{
			config("site", "/etc/nginx/nginx.conf"), config("top", "top"), config("zone", "/etc/localtime"), {ConfigName: "no file"},
		},
		Secrets: []*api.SecretReference{{SecretName: "key", Target: &api.SecretReference_File{File: &api.FileTarget{Name: "key"}}}},
	}, links)
	if err != nil {
		t.Fatal(err)
	}
	return all, links
}

func TestMountsOfSource(t *testing.T) {
	all, links := testMounts(t)
	for source, want := range map[string]string{
		"/etc/nginx/nginx.conf": "is the config site",
		"etc/x/../../top":       "is the config top",
		"/usr/UTC":              "is the config zone",
		"/run/secrets/key":      "is the secret key",
		"/var/run/secrets/key":  "is the secret key",
		"/srv/reports":          "is in the tmpfs mount /srv/reports",
		"/srv/reports/.":        "is in the tmpfs mount /srv/reports",
		"/c/file":               "is in the tmpfs mount /cache",
		"/shm/file":             "is in the tmpfs mount /dev",
		"/proc/1/status":        "is in the mount /proc",
		"/etc":                  "[/etc/nginx/nginx.conf]",
		"/var/run/.":            "[/run/secrets/key]",
		"/var/run/":             "[/run/secrets/key]",
		"/srv":                  "[/srv/reports]",
		"/cache/a":              "[/cache /cache/a/kept/tmp]",
		"/cache/a/kept":         "[/cache/a/kept/tmp]",
		"/.":                    "[/dev /proc /cache /cache/a/kept/tmp /srv/reports /etc/nginx/nginx.conf /top /usr/UTC /run/secrets/key]",
		"/sys/kernel":           "[]",
		"/var/run":              "[]",
		"/etc/ngin":             "[]",
		"/missing/file":         "[]",
		"/broken/file":          "fault",
	} {
		at, err := links.resolveSource(source)
		var hidden []string
		for _, m := range all.hiddenIn(at) {
			hidden = append(hidden, m.path)
		}
		got := fmt.Sprint(hidden)
		if err := cmp.Or(err, all.checkReadable(at, source)); err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", source, got, want)
		}
	}
}

func TestMountsOfDestination(t *testing.T) {
	all, links := testMounts(t)
	for destination, want := range map[string]string{
		"/cache":               "is in the tmpfs mount /cache",
		"/c/a/b":               "is in the tmpfs mount /cache",
		"/cache/a/kept/tmp/f":  "is in the tmpfs mount /cache/a/kept/tmp",
		"dev/shm/f":            "is in the tmpfs mount /dev",
		"/shm/f":               "is in the tmpfs mount /dev",
		"/var/run/secrets/key": "is the secret key",
		"/cache/a/kept/f":      "<nil>",
		"/cached":              "<nil>",
		"/":                    "<nil>",
	} {
		at, err := links.resolve(destination)
		if got := fmt.Sprint(cmp.Or(err, all.checkWritable(at, destination))); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", destination, got, want)
		}
	}
}

func TestHiddenEntries(t *testing.T) {
	all, _ := testMounts(t)
	for entry, want := range map[string]bool{
		"/srv": false, "/srv/reports": false, "/srv/reports/today": true, "/top": true,
		"/cache/a": false, "/cache/b": true, "/cache/a/kept/f": false, "/cache/a/kept/tmp/f": true,
	} {
		if got := all.hides(entry); got != want {
			t.Errorf("%s is hidden: %v, want %v", entry, got, want)
		}
	}
}

func TestEntriesOfUpload(t *testing.T) {
	all, _ := testMounts(t)
	for entries, want := range map[string]string{
		"srv/ srv/index srv/reports/":  "<nil>",
		"srv/index srv/reports/today":  "/srv/reports/today is in the tmpfs mount /srv/reports",
		"./etc/nginx/nginx.conf other": "/etc/nginx/nginx.conf is the config site",
		"run/secrets/key":              "/run/secrets/key is the secret key",
		"dev/shm/f":                    "/dev/shm/f is in the tmpfs mount /dev",
		"cache/a/kept/f":               "<nil>",
	} {
		var packed bytes.Buffer
		out := tar.NewWriter(&packed)
		for name := range strings.FieldsSeq(entries) {
			if err := out.WriteHeader(&tar.Header{Name: name}); err != nil {
				t.Fatal(err)
			}
		}
		if got := fmt.Sprint(all.checkEntries("/", &packed)); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", entries, got, want)
		}
	}

	if err := all.checkEntries("/", strings.NewReader("\xfd7zXZ")); !errkind.Is(err, errkind.Invalid) {
		t.Errorf("an archive that cannot be listed: %v", err)
	}
}
