package compose

import (
	"strings"
	"testing"
)

const optOut = containerOptionsKey + ": false\n"

func TestContainerOptions(t *testing.T) {
	for line, want := range map[string]string{
		"tmpfs: /run":                                         `"mounts":[{"target":"/run","type":"TMPFS"}]`,
		"tmpfs: ['/run:rw,noexec,nosuid,nodev']":              `"mounts":[{"target":"/run","type":"TMPFS"}]`,
		"tmpfs: ['/run:size=1m,mode=1777']":                   `"tmpfsOptions":{"mode":1023,"sizeBytes":"1048576"}`,
		"tmpfs: ['/run:ro,exec']":                             `"readonly":true,"target":"/run","tmpfsOptions":{"options":"[[\"exec\"]]"}`,
		"tmpfs: ['/run/:ro', /run]":                           `"mounts":[{"target":"/run","type":"TMPFS"}]`,
		"shm_size: 1gb":                                       `"target":"/dev/shm","tmpfsOptions":{"mode":1023,"sizeBytes":"1073741824"}`,
		"shm_size: 4096":                                      `"sizeBytes":"4096"`,
		"group_add: [audio, 44]":                              `"groups":["audio","44"]`,
		"security_opt: [no-new-privileges]":                   `"noNewPrivileges":true`,
		"security_opt: ['no-new-privileges:true']":            `"noNewPrivileges":true`,
		"security_opt: ['no-new-privileges=true']":            `"noNewPrivileges":true`,
		"security_opt: ['apparmor:unconfined']":               `"apparmor":{"mode":"DISABLED"}`,
		"security_opt: ['seccomp=unconfined']":                `"seccomp":{"mode":"UNCONFINED"}`,
		"security_opt: ['seccomp=profile.json']":              `"seccomp":{"mode":"CUSTOM","profile":"eyJhIjoxfQ=="}`,
		"security_opt: ['label:disable']":                     `"selinuxContext":{"disable":true}`,
		"security_opt: ['label=level:s0:c1', 'label:type:t']": `"selinuxContext":{"level":"s0:c1","type":"t"}`,
	} {
		t.Run(line, func(t *testing.T) {
			applied := mustLoadText(t, web(line))
			if got := compact(t, applied); !strings.Contains(got, want) || len(applied.Warnings) > 0 {
				t.Errorf("got %s and %q, want %s", got, applied.Warnings, want)
			}
			if again := mustLoadText(t, applied.Request.Compose); compact(t, again) != compact(t, applied) {
				t.Errorf("the stored file deploys something else:\n%s", applied.Request.Compose)
			}

			ignored := mustLoadText(t, optOut+web(line))
			if !ignored.Request.Services[0].Equal(&mustLoadText(t, web()).Request.Services[0]) {
				t.Errorf("the key has an effect although the switch is off: %s", compact(t, ignored))
			}
			if ignored.Strict() == nil || !strings.Contains(ignored.Warnings[0], containerOptionsKey+" is false") {
				t.Errorf("the warnings do not name the switch: %q", ignored.Warnings)
			}
		})
	}
}

func TestContainerOptionsWithoutEffect(t *testing.T) {
	const volume = "volumes: [{type: tmpfs, target: /dev/shm}]"
	for _, test := range []struct{ line, warning string }{
		{"security_opt: [no-new-privileges, 'no-new-privileges:false']", ""},
		{"security_opt: ['systempaths=unconfined']", "services.web.security_opt[0]: not supported, ignored"},
		{"security_opt: ['apparmor=docker-default', 'seccomp=builtin']", ""},
		{"shm_size: 1g", "services.web.shm_size: ignored: another mount has the same target"},
		{"tmpfs: /dev/shm", "services.web.tmpfs[0]: ignored: another mount has the same target"},
	} {
		got := mustLoadText(t, web(volume, test.line))
		plain := mustLoadText(t, web(volume))
		if !got.Request.Services[0].Equal(&plain.Request.Services[0]) || strings.Join(got.Warnings, "\n") != test.warning {
			t.Errorf("%s: got %s and %q", test.line, compact(t, got), got.Warnings)
		}
	}
}

func TestInvalidContainerOptions(t *testing.T) {
	for file, want := range map[string]string{
		containerOptionsKey + ": maybe\n" + web():     "must be true or false",
		web("tmpfs: run"):                             "must be an absolute path",
		web("tmpfs: ['/run:size=big']"):               `"big" is not a size`,
		web("tmpfs: ['/run:mode=9']"):                 `"9" is not an octal mode`,
		web("tmpfs: ['/run:nr_inodes=1']"):            `the option "nr_inodes"`,
		web("security_opt: ['apparmor=strict']"):      "cannot have a named AppArmor profile",
		web("security_opt: ['seccomp=none.json']"):    "cannot read the seccomp profile",
		web("security_opt: ['seccomp=data.txt']"):     "is not JSON",
		web("security_opt: ['label=colour:red']"):     "a label must be disable",
		web("shm_size: -1"):                           "shm_size",
		web("shm_size: big"):                          "shm_size",
		web("security_opt: ['no-new-privileges:ja']"): "must be true or false",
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
