package compose

import (
	"bytes"
	"encoding/json"
	"io"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/compose-spec/compose-go/v2/types"
	"github.com/google/go-cmp/cmp"
	"github.com/sirupsen/logrus"
)

// warningTests are files, and all their warnings.
var warningTests = []struct {
	name, file string
	want       []string
}{
	{name: "version and extensions", file: "version: '3.7'\nx-top: 1\n" + web("x-a: 1", "deploy: {x-b: 1}", "volumes: [{type: tmpfs, target: /t, x-c: 1}]")},
	{
		name: "top level",
		file: "name: other\nmodels: {m: {model: x}}\n" + web(),
		want: []string{"models: not supported, ignored", "name: not supported, ignored"},
	},
	{name: "the stack's own name", file: "name: s\n" + web()},
	{
		name: "service",
		file: web("build: .", "container_name: web1", "depends_on: [db]", "links: [db]", "expose: [80]",
			"privileged: true", "tmpfs: /run:uid=1", "scale: 2") +
			"  db: {image: db}",
		want: []string{
			"services.web.build: not supported, ignored",
			"services.web.container_name: not supported, ignored",
			"services.web.expose: not supported, ignored",
			"services.web.links: not supported, ignored",
			"services.web.privileged: not supported, ignored",
			"services.web.scale: not supported, ignored",
			"services.web.tmpfs[0].uid: not supported, ignored",
		},
	},
	{
		name: "restart with a dependency",
		file: web("depends_on: {db: {condition: service_started, restart: true}, tools: {condition: service_started, required: false}}") +
			"  db: {image: db}\n  tools: {image: tools, profiles: [debug]}",
		want: []string{
			"services.tools: skipped: none of its profiles is selected (debug)",
			"services.web.depends_on.db.restart: ignored: a service is not restarted when another one is updated",
		},
	},
	{
		name: "host address of a port",
		file: web(`ports: ["443:443", "0.0.0.0:80:80", {target: 1, app_protocol: http}]`),
		want: []string{
			"services.web.ports[2].app_protocol: not supported, ignored",
		},
	},
	{
		name: "mounts",
		file: web(`volumes: ["./a:/a", "/b:/b:z", "data:/c:Z", {type: bind, source: /d, target: /d, bind: {create_host_path: false}}]`) + dataVolume,
		want: []string{
			"services.web.volumes[1].bind.selinux: not supported, ignored",
			"services.web.volumes[2].bind.selinux: not supported, ignored",
		},
	},
	{
		name: "resources",
		file: web("deploy: {resources: {reservations: {devices: [{capabilities: [gpu]}]}, limits: {memory: 2g}}}", "mem_limit: 1g", "cpus: 2"),
		want: []string{
			"services.web.deploy.resources.reservations.devices: not supported, ignored",
			"services.web.mem_limit: ignored: deploy.resources.limits is used instead",
		},
	},
	{
		name: "restart twice",
		file: web("restart: always", "deploy: {restart_policy: {condition: any}}"),
		want: []string{"services.web.restart: ignored: deploy.restart_policy is used instead"},
	},
	{
		name: "ports in the host's network",
		file: web("network_mode: host", "ports: ['80:80']"),
		want: []string{"services.web.ports: ignored: no port can be published with network_mode: host"},
	},
	{
		name: "network_mode",
		file: web("network_mode: other"),
		want: []string{"services.web.network_mode: ignored: the service is not attached to any network"},
	},
	{
		name: "addresses in a network",
		file: web("networks: {front: {ipv4_address: 10.0.0.9, priority: 2}}") + "networks: {front: {enable_ipv4: true}}",
		want: []string{
			"networks.front.enable_ipv4: not supported, ignored",
			"services.web.networks.front.ipv4_address: not supported, ignored",
			"services.web.networks.front.priority: not supported, ignored",
		},
	},
	{
		name: "unused",
		file: web() + "networks: {front: }\nvolumes: {data: }",
		want: []string{
			"networks.front: ignored: no service uses it",
			"volumes.data: ignored: no service mounts it",
		},
	},
	{
		name: "external and more",
		file: web(onFront, ``) + "networks: {front: {external: true, driver: overlay}}\nsecrets: {x: {external: true, labels: {a: b}}}",
		want: []string{
			"networks.front.driver: not supported, ignored",
			"secrets.x.labels: not supported, ignored",
		},
	},
	{
		name: "profiles",
		file: "services: {web: {image: x, profiles: []}, debug: {build: ., profiles: [a, b]}}",
		want: []string{"services.debug: skipped: none of its profiles is selected (a, b)"},
	},
	{
		name: "variables",
		file: web("command: $$A ${B:-b} ${C:+c} ${D-$E} $E $E ${F}", "environment: [G, H=, SET]"),
		want: []string{
			"variable D: the $ in its default value is taken literally",
			"variable E is not set: using an empty string",
			"variable F is not set: using an empty string",
			"variable G is not set: services.web.environment lists it without a value",
		},
	},
}

func TestWarnings(t *testing.T) {
	for _, test := range warningTests {
		t.Run(test.name, func(t *testing.T) {
			result, err := loadText(t, test.file, "SET=1")
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(test.want, result.Warnings); diff != "" {
				t.Errorf("warnings (-want +got):\n%s", diff)
			}
		})
	}
}

// The error lists all ignored keys, and nothing else.
func TestStrict(t *testing.T) {
	result, err := loadText(t, "version: '3'\nx-y: 1\n"+web("build: .", "command: $UNSET", "expose: [80]")+
		"networks: {front: }\n")
	if err != nil {
		t.Fatal(err)
	}
	strict := result.Strict()
	want := "the Compose files have 3 keys that would be ignored: networks.front (no service uses it), " +
		"services.web.build, services.web.expose"
	if strict == nil || strict.Error() != want {
		t.Errorf("got  %v\nwant %s", strict, want)
	}
	result, err = loadText(t, web("build: ."))
	if err != nil {
		t.Fatal(err)
	}
	if strict := result.Strict(); strict == nil || !strings.HasPrefix(strict.Error(), "the Compose files have 1 key that would be ignored") {
		t.Errorf("one key: %v", strict)
	}
	result, err = loadText(t, web("command: $UNSET"))
	if err != nil {
		t.Fatal(err)
	}
	if strict := result.Strict(); strict != nil {
		t.Errorf("a variable that is not set: %v", strict)
	}
}

// serviceValues maps values to the service keys that accept them. All other keys accept a string.
var serviceValues = map[string]string{
	"1": "oom_score_adj scale cpu_count cpu_percent cpu_period cpu_quota cpu_rt_period " +
		"cpu_rt_runtime cpu_shares cpus pids_limit mem_limit mem_reservation mem_swappiness " +
		"memswap_limit shm_size",
	"true": "init oom_kill_disable privileged read_only attach stdin_open tty use_api_socket",
	"{}": "annotations blkio_config credential_spec environment extra_hosts labels logging networks " +
		"storage_opt sysctls ulimits deploy develop healthcheck",
	"[]": "cap_add cap_drop configs device_cgroup_rules devices dns dns_opt dns_search " +
		"env_file gpus group_add label_file secrets security_opt tmpfs volumes volumes_from expose " +
		"ports profiles external_links links pre_start post_start pre_stop depends_on models",
	"1s":           "stop_grace_period",
	"web1":         "container_name",
	"host":         "cgroup network_mode",
	"always":       "restart pull_policy",
	"none":         "ipc",
	"default":      "isolation",
	"{type: x}":    "provider",
	"'0022'":       "umask",
	"'1'":          "image",
	"{context: .}": "build",
}

// Each key that compose-go supports for a service must be in supportedKeys, cause a warning, or be refused.
func TestNothingIsLost(t *testing.T) {
	values := map[string]string{}
	for value, names := range serviceValues {
		for name := range strings.FieldsSeq(names) {
			values[name] = value
		}
	}
	// These are not in the schema, or are removed before supportedKeys is used.
	gone := []string{"profiles", "name", "extends", "log_driver", "log_opt", "net", "volume_driver", "dockerfile"}
	for _, key := range serviceFields(reflect.TypeFor[types.ServiceConfig]()) {
		if slices.Contains(gone, key) {
			continue
		}
		value, ok := values[key]
		if !ok {
			value = "x"
		}
		file := "services:\n  web:\n    " + key + ": " + value + "\n"
		if key != "image" {
			file += "    image: nginx\n"
		}
		result, err := loadText(t, file)
		if err != nil {
			if isRefused := strings.Contains(err.Error(), "services.web."+key+": cannot be applied"); !isRefused {
				t.Errorf("%s: %v", key, err)
			}
			continue
		}
		var want []string
		if _, supported := serviceKeys()[key]; !supported {
			want = []string{"services.web." + key + ": not supported, ignored"}
		}
		if diff := cmp.Diff(want, result.Warnings); diff != "" {
			t.Errorf("%s (-want +got):\n%s", key, diff)
		}
	}
}

// serviceFields returns the keys of a service in compose-go's types.
func serviceFields(t reflect.Type) []string {
	var list []string
	for field := range t.Fields() {
		name, options, _ := strings.Cut(field.Tag.Get("yaml"), ",")
		switch {
		case field.Anonymous && options == "inline":
			list = append(list, serviceFields(field.Type)...)
		case name != "" && name[0] != '#' && name != "-":
			list = append(list, name)
		}
	}
	return list
}

// Warnings never contain the value of a variable or a secret.
func TestWarningsHideValues(t *testing.T) {
	file := web("environment: {PASSWORD: canary-1, TOKEN: }", "expose: [80]", "build: {args: {A: canary-2}}") +
		"secrets: {x: {environment: SECRET}, y: {external: true, file: canary-3}}"
	result, err := loadText(t, file, "SECRET=canary-4", "TOKEN=canary-5")
	if err != nil {
		t.Fatal(err)
	}
	text, err := json.Marshal(result.Warnings)
	if err != nil {
		t.Fatal(err)
	}
	if len(result.Warnings) != 3 || strings.Contains(string(text), "canary") {
		t.Errorf("warnings: %s", text)
	}
}

// compose-go must not write to stderr.
func TestSilent(t *testing.T) {
	var logged bytes.Buffer
	logrus.SetOutput(&logged)
	defer logrus.SetOutput(io.Discard)
	file := "version: '3'\n" + web("init: 'yes'", "command: $UNSET") + "secrets: {x: {external: {name: y}}}"
	if _, err := loadText(t, file); err != nil {
		t.Error(err)
	}
	if logged.Len() > 0 {
		t.Errorf("logged: %s", &logged)
	}
}
