package compose

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// loadFiles merges files, which are named 1.yml, 2.yml and so on.
func loadFiles(t *testing.T, texts ...string) (*Result, error) {
	t.Helper()
	o := Options{Dir: t.TempDir(), Stack: "s"}
	writeFile(t, o.Dir, "data.txt", "from a file")
	writeFile(t, o.Dir, "vars.env", "A=canary\n")
	for i, text := range texts {
		o.Files = append(o.Files, fmt.Sprintf("%d.yml", i+1))
		writeFile(t, o.Dir, o.Files[i], text)
	}
	return Load(t.Context(), o)
}

// The last file of each case has the result of "docker stack config" for the files before it.
func TestOverridesLikeDocker(t *testing.T) {
	ports := func(list string) string { return web("ports: [" + list + "]") }
	volume := func(v string) string { return web("volumes: ['da.ta:/d']") + "volumes: {da.ta: " + v + "}" }
	network := func(n string) string { return web("networks: [net]") + "networks: {net: " + n + "}" }
	secret := func(s string) string { return web("secrets: [x]") + "secrets: {x: " + s + "}" }
	config := func(c string) string { return web("configs: [x]") + "configs: {x: " + c + "}" }
	uses := func(kind, list string) string { return web(kind+": ["+list+"]") + kind + ": {x: {external: true}}" }
	const external, file, tmpfs = "{external: true}", "{file: data.txt}", "{driver_opts: {type: tmpfs}}"
	for name, files := range map[string][]string{
		"port gets another target": {ports("'8080:80', '443:443'"), ports("'8080:8000'"), ports("'8080:8000', '443:443'")},
		"port gets the mode host": {
			ports("'80:80'"), ports("{published: 80, target: 80, mode: host}"), ports("{published: 80, target: 80, mode: host}"),
		},
		"port gets the mode ingress": {ports("{published: 80, target: 80, mode: host}"), ports("'80:80'"), ports("'80:80'")},
		"port in another form":       {ports("'80:80'"), ports("{published: 80, target: 80}"), ports("'80:80'")},
		"port in a range":            {ports("'80-82:80-82'"), ports("'81:9'"), ports("'80:80', '81:9', '82:82'")},
		"port with a variable":       {ports("'80:80'"), ports("'${PORT:-80}:81'"), ports("'80:81'")},
		"port changes back":          {ports("'80:1'"), ports("'80:2'"), ports("'80:1'"), web(), ports("'80:1'")},

		"volume becomes external":        {volume(tmpfs), volume(external), volume(external)},
		"named volume becomes external":  {volume("{name: old, driver: nfs}"), volume(external), volume(external)},
		"network becomes external":       {network("{driver: overlay, attachable: true}"), network(external), network(external)},
		"network keeps a default driver": {network("{driver: overlay}"), network("{internal: true}"), network("{internal: true}")},
		"other external name": {
			network("{external: {name: a}}"), network("{external: {name: b}}"), network("{external: true, name: b}"),
		},
		"secret becomes external": {secret(file), secret(external), secret(external)},
		"secret loses its driver": {secret("{driver: vault, driver_opts: {a: b}}"), secret(file), secret(file)},
		"config becomes external": {config("{file: data.txt, labels: [a=b]}"), config(external), config(external)},

		"secret gets a mode": {
			uses("secrets", "x"), uses("secrets", "{source: x, target: x, mode: 0400}"), uses("secrets", "{source: x, mode: 0400}"),
		},
		"config loses its owner":     {uses("configs", "{source: x, target: x, uid: '5'}"), uses("configs", "x"), uses("configs", "x")},
		"empty image":                {web(), "services: {web: {image: '${IMAGE:-}'}}", web()},
		"extensions of another type": {web("x-a: [1]") + "x-b: {a: b}", web("x-a: {a: b}") + "x-b: 5", web()},
	} {
		t.Run(name, func(t *testing.T) {
			got, err := loadFiles(t, files[:len(files)-1]...)
			if err != nil {
				t.Fatal(err)
			}
			want, err := loadFiles(t, files[len(files)-1])
			if err != nil {
				t.Fatal(err)
			}
			got.Request.Compose, want.Request.Compose = "", "" // they contain the paths of different directories
			if diff := cmp.Diff(compact(t, want), compact(t, got)); diff != "" || len(got.Warnings) > 0 {
				t.Errorf("warnings %q; request (-want +got):\n%s", got.Warnings, diff)
			}
		})
	}
}

// Each case has a part of the merged file, which follows the rules of Compose, and the beginning of the only warning, if there is one.
func TestOverridesUnlikeDocker(t *testing.T) {
	const objects = "networks: {net: {external: true}}\nsecrets: {x: {external: true}}\nconfigs: {x: {external: true}}"
	for _, tt := range []struct{ name, base, override, merged, warning string }{
		{"other protocol", "ports: ['53:53']", "ports: ['53:53/udp']", "protocol: tcp", "ports: all entries with the published port 53 are"},
		{"both protocols in the base", "ports: ['53:53', '53:53/udp']", "user: u", "protocol: tcp", "ports: all entries with"},
		{"both protocols in the override", "user: u", "ports: ['53:53', '53:53/udp']", "protocol: tcp", ""},
		{"no published port", "ports: [80]", "ports: [81]", "target: 80", "ports: all entries without a published port"},
		{"a range", "ports: ['1-9:1-9']", "ports: ['1-9:1-9/udp']", "protocol: tcp", "ports: all entries with the published port 1 (and 8 more)"},
		{"ports with a tag", "ports: ['53:53']", "ports: !override ['53:53', '53:53/udp']", "protocol: tcp", ""},
		{"one file has a port twice", "ports: ['80:1']", "ports: ['80:2', '80:3']", "target: 2", "ports: all entries with"},
		{"secret", "secrets: [{source: x, target: a}]", "secrets: [x]", "target: a", "secrets: all entries with the source x"},
		{"config", "configs: [x]", "configs: [{source: x, target: /b}]", "- source: x - ", "configs: all entries with the source x"},
		{"aliases", "networks: {net: {aliases: [a]}}", "networks: {net: {aliases: [b]}}", "- a - b", "networks.net.aliases: "},
		{"more aliases", "networks: {net: {aliases: [a]}}", "networks: {net: {aliases: [b, a]}}", "- a - b", ""},
		{"network without options", "networks: {net: {aliases: [a]}}", "networks: [net]", "- a", ""},
		{
			"network options", "networks: {net: {driver_opts: {a: b}}}", "networks: {net: {driver_opts: {a: c}}}", "a: c",
			"networks.net.driver_opts: ",
		},
		{"health check", "healthcheck: {test: a}", "healthcheck: {test: b}", "- CMD-SHELL - b", "healthcheck.test: "},
		{"log options", "logging: {driver: a}", "logging: {options: {b: c}}", "b: c", "logging.options: "},
		{"more log options", "logging: {options: {a: b}}", "logging: {options: {b: c}}", "b: c", ""},
		{"log options of another driver", "logging: {driver: a}", "logging: {driver: b, options: {b: c}}", "b: c", ""},
		{"false", "init: true", "init: false", "init: false", "init: the empty"},
		{"empty command", "command: a", "command: []", "command: []", "command: the empty"},
		{"the command false", "command: a", "command: 'false'", `- "false"`, ""},
		{"the user 0", "user: u", "user: '0'", `user: "0"`, ""},
		{"no time", "stop_grace_period: 5s", "stop_grace_period: 0s", "period: 0s", "stop_grace_period: the empty"},
		{"no replicas", "deploy: {replicas: 2}", "deploy: {replicas: 0}", "replicas: 0", ""},
		{"empty variable", "environment: {A: canary}", "environment: [A=]", `A: ""`, "environment.A: the empty"},
		{"empty variable over a file", "env_file: vars.env", "environment: [A=]", `A: ""`, "environment.A: the empty"},
		{"file over a variable", "environment: {A: a}", "env_file: vars.env", "A: a", "environment.A: environment takes"},
		{"variable over a file", "env_file: vars.env", "environment: {A: a}", "A: a", ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			checkOverride(t, web(tt.base)+objects, web(tt.override), tt.merged, "services.web.", tt.warning)
		})
	}
	for _, tt := range []struct{ name, base, override, merged, warning string }{
		{"external name", "{name: old, attachable: true}", "{external: true}", "name: old", "net: 2.yml inherits name from"},
		{"still external", "{external: true}", "{}", "external: true", "net: 2.yml inherits external from"},
		{"options", "{internal: true, labels: [a=b]}", "{labels: {c: d}}", "a: b", "net: 2.yml inherits internal, labels from"},
		{"same labels", "{labels: [a=b]}", "{labels: {a: c}}", "a: c", ""},
		{"tag", "{name: old}", "!override {external: true}", "net: external: true", ""},
		{"tag inside", "{external: true, name: old}", "{external: !reset null, internal: true}", "name: old", ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			base := web("networks: [net]") + "networks: {net: " + tt.base + "}"
			checkOverride(t, base, "networks: {net: "+tt.override+"}", tt.merged, "networks.", tt.warning)
		})
	}
}

func checkOverride(t *testing.T, base, override, merged, prefix, warning string) {
	t.Helper()
	got, err := loadFiles(t, base, override)
	if err != nil {
		t.Fatal(err)
	}
	if text := strings.Join(strings.Fields(got.Request.Compose), " "); !strings.Contains(text, merged) {
		t.Errorf("%q is not in %s", merged, text)
	}
	all := strings.Join(got.Warnings, "\n")
	expected := len(got.Warnings) == 1 && strings.HasPrefix(all, prefix+warning) && strings.Contains(all, "docker stack deploy")
	if warning == "" {
		expected = all == ""
	}
	if !expected || strings.Contains(all, "canary") {
		t.Errorf("got the warnings %q, want %q", got.Warnings, warning)
	}
	if err := got.Strict(); err != nil {
		t.Errorf("no key is ignored, but --strict fails: %v", err)
	}
}

// Only a later file replaces what contradicts it. A contradiction in one file is a mistake.
func TestOverrideErrors(t *testing.T) {
	for _, tt := range []struct{ base, override, want string }{
		{web() + "volumes: {v: }", "volumes: {v: {external: true, driver: a}}", "volumes.v: conflicting parameters"},
		{web(), "services: {web: [", "2.yml"},
		{web(), "services: {web: {secrets: [{source: x, target: 5}]}}", "2.yml"},
		{web() + "volumes: {v: {driver: a}}", "volumes: {v: {external: true, nme: a}}", "2.yml"},
		{web() + "volumes: {v: {drivr: a}}", "volumes: {v: {external: true}}", "1.yml"},
	} {
		if _, err := loadFiles(t, tt.base, tt.override); err == nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%s: got %v, want %s", tt.override, err, tt.want)
		}
	}
}
