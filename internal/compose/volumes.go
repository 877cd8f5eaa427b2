package compose

import (
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"holdfast/api"
	"holdfast/api/holdfast"
)

// clusterSpec is the key that makes a volume a cluster volume. It is an extension, so compose-go neither validates nor decodes it.
const clusterSpec = "x-cluster-spec"

// isClusterVolume reports whether the volume with a key has a cluster spec, which may be empty.
func (c *converter) isClusterVolume(key string) bool {
	_, ok := mapping(c.model, "volumes", key)[clusterSpec]
	return ok
}

// volumes converts the cluster volumes. It includes those that no service names, because a service can mount them through their group.
func (c *converter) volumes(r *holdfast.DeployRequest) error {
	for _, key := range sortedKeys(c.project.Volumes) {
		v := c.project.Volumes[key]
		if !c.isClusterVolume(key) || bool(v.External) {
			continue
		}
		c.usedVolumes[key] = true
		name, err := c.claim("volumes", key, v.Name, fileNaming())
		if err != nil {
			return err
		}
		f := &firstError{}
		if v.Driver == "" || v.Driver == "local" {
			f.fail("volumes.%s.driver: a cluster volume needs the name of a CSI plugin", key)
		}
		spec := c.clusterVolume(extension{f, "volumes." + key + "." + clusterSpec, c.raw("volumes", key, clusterSpec)})
		if f.err != nil {
			return f.err
		}
		spec.Annotations = api.Annotations{Name: name, Labels: c.labels(v.Labels)}
		spec.Driver = &api.Driver{Name: v.Driver, Options: v.DriverOpts}
		r.Volumes = append(r.Volumes, spec)
	}
	sortBy(r.Volumes, func(s *api.VolumeSpec) string { return s.Annotations.Name })
	return nil
}

func (c *converter) clusterVolume(e extension) api.VolumeSpec {
	e.allow("access_mode", "accessibility_requirements", "availability", "capacity_range", "group", "secrets")
	spec := api.VolumeSpec{
		Group:         e.at("group").text(),
		AccessMode:    accessMode(e.at("access_mode")),
		CapacityRange: capacityRange(e.at("capacity_range")),
		Availability: chosen(e.at("availability"), map[string]api.VolumeSpec_VolumeAvailability{
			"": api.VolumeSpec_ACTIVE, "active": api.VolumeSpec_ACTIVE, "pause": api.VolumeSpec_PAUSE, "drain": api.VolumeSpec_DRAIN,
		}),
	}
	where := e.at("accessibility_requirements").allow("preferred", "requisite")
	if requisite, preferred := topologies(where.at("requisite")), topologies(where.at("preferred")); len(requisite)+len(preferred) > 0 {
		spec.AccessibilityRequirements = &api.TopologyRequirement{Requisite: requisite, Preferred: preferred}
	}
	for _, s := range e.at("secrets").list() {
		spec.Secrets = append(spec.Secrets, c.volumeSecret(s.allow("key", "secret")))
	}
	return spec
}

func (c *converter) volumeSecret(e extension) *api.VolumeSecret {
	key, source := e.at("key").text(), e.at("secret").text()
	declared, ok := c.project.Secrets[source]
	switch {
	case key == "" || source == "":
		e.fail("a secret of a volume needs both key and secret")
	case !ok:
		e.at("secret").fail("secret %s is not declared in the Compose files", source)
	case declared.Driver != "":
		e.at("secret").fail("secret %s has a driver, so a volume cannot use it", source)
	}
	return &api.VolumeSecret{Key: key, Secret: c.objectName(source, types.FileObjectConfig(declared))}
}

func accessMode(e extension) *api.VolumeAccessMode {
	e.allow("block_volume", "mount_volume", "scope", "sharing")
	mode := &api.VolumeAccessMode{
		Scope: chosen(e.at("scope"), map[string]api.VolumeAccessMode_Scope{
			"": api.VolumeAccessMode_SINGLE_NODE, "single": api.VolumeAccessMode_SINGLE_NODE, "multi": api.VolumeAccessMode_MULTI_NODE,
		}),
		Sharing: chosen(e.at("sharing"), map[string]api.VolumeAccessMode_Sharing{
			"": api.VolumeAccessMode_NONE, "none": api.VolumeAccessMode_NONE, "readonly": api.VolumeAccessMode_READ_ONLY,
			"onewriter": api.VolumeAccessMode_ONE_WRITER, "all": api.VolumeAccessMode_ALL,
		}),
	}
	_, block := e.mapping()["block_volume"]
	switch _, mount := e.mapping()["mount_volume"]; {
	case block == mount:
		e.fail("set either mount_volume or block_volume; for a file system with the driver's defaults, write mount_volume: {}")
	case block:
		e.at("block_volume").allow()
		mode.AccessType = &api.VolumeAccessMode_Block{Block: &api.VolumeAccessMode_BlockVolume{}}
	default:
		given := e.at("mount_volume").allow("fs_type", "mount_flags")
		m := &api.VolumeAccessMode_MountVolume{FsType: given.at("fs_type").text()}
		for _, flag := range given.at("mount_flags").list() {
			m.MountFlags = append(m.MountFlags, flag.text())
		}
		mode.AccessType = &api.VolumeAccessMode_Mount{Mount: m}
	}
	return mode
}

func capacityRange(e extension) *api.CapacityRange {
	e.allow("limit_bytes", "required_bytes")
	required, limit := e.at("required_bytes").bytes(), e.at("limit_bytes").bytes()
	if required == 0 && limit == 0 { // CSI does not allow an empty range
		return nil
	}
	if limit != 0 && limit < required {
		e.at("limit_bytes").fail("%d is less than required_bytes, %d", limit, required)
	}
	return &api.CapacityRange{RequiredBytes: required, LimitBytes: limit}
}

func topologies(e extension) (all []*api.Topology) {
	for _, one := range e.list() {
		given, segments := one.allow("segments").at("segments"), map[string]string{}
		if _, isList := given.value.([]any); isList {
			for _, pair := range given.list() {
				key, value, _ := strings.Cut(pair.text(), "=")
				segments[key] = value
			}
		} else {
			for _, key := range sortedKeys(given.mapping()) {
				segments[key] = given.at(key).text()
			}
		}
		if len(segments) == 0 {
			one.fail("a topology needs segments")
		}
		all = append(all, &api.Topology{Segments: segments})
	}
	return all
}
