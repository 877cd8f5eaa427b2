package compose

import (
	"strings"
	"testing"
)

// clusterVolume returns the declaration of the cluster volume data, with more keys in its spec.
func clusterVolume(more string) string {
	return "volumes: {data: {driver: csi, x-cluster-spec: {access_mode: {mount_volume: {}}, " + more + "}}}\n"
}

func TestClusterVolume(t *testing.T) {
	result, err := loadText(t, web(`volumes: [{type: cluster, source: data, target: /t}]`)+`secrets: {login: {file: data.txt}}
volumes:
  data:
    driver: csi
    driver_opts: {tier: 1}
    x-cluster-spec:
      group: a$$b
      availability: pause
      access_mode: {scope: multi, sharing: onewriter, mount_volume: {fs_type: xfs, mount_flags: [noatime]}}
      accessibility_requirements: {requisite: [{segments: {zone: a}}], preferred: [{segments: [rack=1]}]}
      capacity_range: {required_bytes: 1k, limit_bytes: 20000000000}
      secrets: [{key: token, secret: login}]
  raw: {name: disk, driver: csi, x-cluster-spec: {access_mode: {block_volume: {}}}}
`)
	if err != nil {
		t.Fatal(err)
	}
	if err := result.Strict(); err != nil {
		t.Error(err)
	}
	got := compact(t, result)
	for _, want := range []string{
		`"source":"s_data"`, `"name":"s_data"`, `"name":"disk"`, `"block":{}`, `"group":"a$b"`, `"PAUSE"`, `"MULTI_NODE"`, `"ONE_WRITER"`,
		`"fsType":"xfs"`, `["noatime"]`, `{"zone":"a"}`, `{"rack":"1"}`, `"1024"`, `"20000000000"`, `"secret":"s_login"`, `{"tier":"1"}`,
	} {
		if !strings.Contains(got, want) {
			t.Errorf("the request lacks %s: %s", want, got)
		}
	}
	again, err := loadText(t, result.Request.Compose)
	if err != nil || compact(t, again) != got {
		t.Errorf("the effective file gives another request: %v\n%s", err, result.Request.Compose)
	}
}

func TestClusterVolumeErrors(t *testing.T) {
	const at = "volumes.data.x-cluster-spec."
	for file, want := range map[string]string{
		web() + clusterVolume("grup: g"):                                                    at + "grup: unknown key",
		web() + clusterVolume("group: [g]"):                                                 at + "group: must be a string",
		web() + clusterVolume("availability: gone"):                                         at + `availability: "gone" is not one of`,
		web() + clusterVolume("capacity_range: {limit_bytes: x}"):                           at + "capacity_range.limit_bytes: ",
		web() + clusterVolume("secrets: [{key: k, secret: x}]"):                             "secret x is not declared",
		web() + "volumes: {data: {driver: csi, x-cluster-spec: {}}}":                        "set either mount_volume or block_volume",
		web() + "volumes: {data: {x-cluster-spec: {}}}":                                     "needs the name of a CSI plugin",
		web("volumes: ['data:/t']") + clusterVolume(""):                                     "type: cluster",
		web("volumes: ['vol:/t']") + "volumes: {vol: {external: true, x-cluster-spec: {}}}": "type: cluster",
	} {
		if _, err := loadText(t, file); err == nil || !strings.Contains(err.Error(), want) || !strings.HasPrefix(err.Error(), "-: ") {
			t.Errorf("%s\ngot %v, want the file and %s", file, err, want)
		}
	}
}
