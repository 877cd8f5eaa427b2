package settings

import (
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"holdfast/errkind"
)

func TestUpdateKeepsOtherSettings(t *testing.T) {
	dir := t.TempDir()
	for _, changes := range []Values{
		{Advertise: "m1:2377", Listen: ":2377", Gossip: NoGossip, "of-a-later-release": "x"},
		{Advertise: "m2:2377", Listen: "", DetectedHost: "fe80::1%eth0"},
	} {
		if err := Update(dir, changes); err != nil {
			t.Fatal(err)
		}
	}
	if err := Update(dir, Values{Advertise: "no-port"}); err == nil {
		t.Error("an address without a port was stored")
	}
	got, err := Read(dir)
	want := Values{Advertise: "m2:2377", Gossip: NoGossip, DetectedHost: "fe80::1%eth0", "of-a-later-release": "x"}
	if err != nil || !maps.Equal(got, want) || !slices.Equal(got.Unknown(), []string{"of-a-later-release"}) {
		t.Errorf("got %v with the unknown names %v, %v; want %v", got, got.Unknown(), err, want)
	}
}

func TestNoSettingsNeedNoFile(t *testing.T) {
	dir := t.TempDir()
	if err := Update(dir, Values{Advertise: ""}); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(Path(dir)); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a file was written: %v", err)
	}
	for _, path := range []string{dir, filepath.Join(dir, "missing"), os.DevNull} {
		if got, err := Read(path); err != nil || len(got) > 0 {
			t.Errorf("%s: got %v, %v", path, got, err)
		}
	}
}

func TestDamagedFile(t *testing.T) {
	for content, want := range map[string]string{
		``:                                "unexpected end",
		`{"hostname": "m1"`:               "unexpected end",
		`null`:                            "must be a JSON object",
		`[]`:                              "must be a JSON object",
		`{"listen-remote-api": 2377}`:     "values are strings",
		`{"advertise-remote-api": "m1"}`:  `advertise-remote-api: "m1" is not HOST:PORT`,
		`{"listen-remote-api": "none"}`:   `listen-remote-api: "none" is not HOST:PORT`,
		`{"listen-gossip": "off"}`:        `listen-gossip: "off" is not HOST:PORT`,
		`{"detected-host": "m1.example"}`: "is not an IP address",
	} {
		dir := t.TempDir()
		if err := os.WriteFile(Path(dir), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		_, err := Read(dir)
		if err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), Path(dir)) || errkind.Hint(err) == "" {
			t.Errorf("%s: got %v, want %q with the path and a hint", content, err, want)
		}
		if err := Update(dir, Values{Hostname: "m1"}); err == nil {
			t.Errorf("%s: the file was overwritten", content)
		}
	}
}
