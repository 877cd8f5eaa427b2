package compose

import (
	"strings"
	"testing"
)

func TestKeysThatMustNotBeIgnored(t *testing.T) {
	const secret = "secrets: {x: {file: data.txt}}"
	for file, want := range map[string]string{
		web(`ports: ["127.0.0.1:80:80"]`):                                "line 4: services.web.ports[0]: a cluster cannot publish a port on",
		web(`ports: ["[::1]:80:80"]`):                                    "on ::1 alone",
		web(`ports: [{host_ip: 10.0.0.1, target: 80, mode: host}]`):      "on 10.0.0.1 alone",
		web("runtime: runsc"):                                            "services.web.runtime: cannot be applied",
		web("volumes_from: [db]"):                                        "services.web.volumes_from: cannot be applied",
		web("post_start: [{command: x}]"):                                "services.web.post_start: cannot be applied",
		web("pre_stop: [{command: x}]"):                                  "services.web.pre_stop: cannot be applied",
		web("cpu_shares: 512"):                                           "services.web.cpu_shares: cannot be applied",
		web("scale: 0"):                                                  "set deploy.replicas instead",
		web("network_mode: 'service:vpn'"):                               "cannot share the network",
		web("network_mode: 'container:vpn'"):                             "cannot share the network",
		web("entrypoint: []"):                                            "add the key command",
		web() + "jobs: {backup: {image: x, triggers: {manual: true}}}":   "jobs: cannot be applied",
		web("networks: [n]") + "networks: {n: {enable_ipv4: false}}":     "networks.n.enable_ipv4: cannot be applied",
		web("secrets: [{source: x, mode: 700}]") + secret:                "line 4: services.web.secrets[0].mode: 700 is a decimal number",
		web("secrets: [{source: x, mode: 440}]") + secret:                "write 0440",
		web("volumes: [{type: tmpfs, target: /t, tmpfs: {mode: 1777}}]"): "write 01777",
	} {
		if _, err := loadText(t, file); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", file, err, want)
		}
	}
}

func TestHarmlessValuesOfRefusedKeys(t *testing.T) {
	const secret = "secrets: {x: {file: data.txt}}"
	for _, file := range []string{
		web("runtime: runc", "volumes_from: []", "cpu_shares: 2048", "memswap_limit: -1", "pids_limit: -1"),
		web() + "  off: {image: x, profiles: [p], runtime: runsc, ports: ['127.0.0.1:1:1'], secrets: [{source: x, mode: 700}]}",
		web("secrets: [{source: x, mode: 0510}]") + secret,
		web("secrets: [{source: x, mode: 0o510}]") + secret,
		web("secrets: [{source: x, mode: '700'}]") + secret,
		web("secrets: [{source: x, mode: 288}]") + secret,
		web("secrets: [{source: x, mode: 700}]") + secret + "\n---\nservices: {web: {secrets: !override [x]}}",
		web("volumes: [{type: tmpfs, target: /t, tmpfs: {mode: 01750}}]"),
	} {
		mustLoadText(t, mustLoadText(t, file).Request.Compose)
	}
}
