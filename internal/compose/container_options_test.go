package compose

import (
	"strings"
	"testing"
)

const (
	optIn       = containerOptionsKey + ": true\n"
	optInRemedy = `; to apply it, add "x-holdfast-container-options: true" at the top level`
)

func TestContainerOptions(t *testing.T) {
	for line, want := range map[string]string{
		"tmpfs: /run":                              `"mounts":[{"target":"/run","type":"TMPFS"}]`,
		"tmpfs: ['/run:rw,noexec,nosuid,nodev']":   `"mounts":[{"target":"/run","type":"TMPFS"}]`,
		"tmpfs: ['/run:size=1m,mode=1777']":        `"tmpfsOptions":{"mode":1023,"sizeBytes":"1048576"}`,
		"tmpfs: ['/run:ro,exec']":                  `"readonly":true,"target":"/run","tmpfsOptions":{"options":"[[\"exec\"]]"}`,
		"tmpfs: ['/run/:ro', /run]":                `"mounts":[{"target":"/run","type":"TMPFS"}]`,
		"shm_size: 1gb":                            `"target":"/dev/shm","tmpfsOptions":{"mode":1023,"sizeBytes":"1073741824"}`,
		"shm_size: 4096":                           `"sizeBytes":"4096"`,
		"group_add: [audio, 44]":                   `"groups":["audio","44"]`,
		"security_opt: [no-new-privileges]":        `"noNewPrivileges":true`,
		"security_opt: ['no-new-privileges:true']": `"noNewPrivileges":true`,
		"security_opt: ['no-new-privileges=true']": `"noNewPrivileges":true`,
	} {
		t.Run(line, func(t *testing.T) {
			applied := mustLoadText(t, optIn+web(line))
			if got := compact(t, applied); !strings.Contains(got, want) || len(applied.Warnings) > 0 {
				t.Errorf("got %s and %q, want %s", got, applied.Warnings, want)
			}
			if again := mustLoadText(t, applied.Request.Compose); compact(t, again) != compact(t, applied) {
				t.Errorf("the stored file deploys something else:\n%s", applied.Request.Compose)
			}

			for _, top := range []string{"", containerOptionsKey + ": false\n"} {
				ignored := mustLoadText(t, top+web(line))
				if ignored.Request.String() != mustLoadText(t, web()).Request.String() {
					t.Errorf("the key has an effect without the switch: %s", compact(t, ignored))
				}
				if ignored.Strict() == nil || !strings.Contains(ignored.Warnings[0], containerOptionsKey+": true") {
					t.Errorf("the warnings do not name the switch: %q", ignored.Warnings)
				}
			}
		})
	}
}

func TestContainerOptionsWithoutEffect(t *testing.T) {
	const volume = "volumes: [{type: tmpfs, target: /dev/shm}]"
	for _, test := range []struct{ top, line, warning string }{
		{optIn, "security_opt: [no-new-privileges, 'no-new-privileges:false']", ""},
		{optIn, "security_opt: ['label:disable']", "services.web.security_opt[0]: not supported, ignored"},
		{"", "security_opt: ['label:disable']", "services.web.security_opt: not supported, ignored"},
		{optIn, "shm_size: 1g", "services.web.shm_size: ignored: another mount has the same target"},
		{optIn, "tmpfs: /dev/shm", "services.web.tmpfs[0]: ignored: another mount has the same target"},
	} {
		got := mustLoadText(t, test.top+web(volume, test.line))
		plain := mustLoadText(t, web(volume))
		if !got.Request.Services[0].Equal(&plain.Request.Services[0]) || strings.Join(got.Warnings, "\n") != test.warning {
			t.Errorf("%s: got %s and %q", test.line, compact(t, got), got.Warnings)
		}
	}
}

func TestInvalidContainerOptions(t *testing.T) {
	for file, want := range map[string]string{
		containerOptionsKey + ": maybe\n" + web():             "must be true or false",
		optIn + web("tmpfs: run"):                             "must be an absolute path",
		optIn + web("tmpfs: ['/run:size=big']"):               `"big" is not a size`,
		optIn + web("tmpfs: ['/run:mode=9']"):                 `"9" is not an octal mode`,
		optIn + web("tmpfs: ['/run:uid=1']"):                  `the option "uid"`,
		optIn + web("shm_size: -1"):                           "shm_size",
		optIn + web("shm_size: big"):                          "shm_size",
		optIn + web("security_opt: ['no-new-privileges:ja']"): "must be true or false",
	} {
		if _, err := loadText(t, file); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%sgot %v, want %s", file, err, want)
		}
	}
}

func mustLoadText(t *testing.T, text string) *Result {
	t.Helper()
	result, err := loadText(t, text)
	if err != nil {
		t.Fatal(err)
	}
	return result
}
