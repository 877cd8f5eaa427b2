package compose

import (
	"fmt"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"holdfast/api"
)

func mountTypes() map[string]api.Mount_Type {
	return map[string]api.Mount_Type{
		"":        api.Mount_VOLUME,
		"volume":  api.Mount_VOLUME,
		"bind":    api.Mount_BIND,
		"tmpfs":   api.Mount_TMPFS,
		"npipe":   api.Mount_NPIPE,
		"cluster": api.Mount_CLUSTER,
	}
}

func consistencies() map[string]api.Mount_Consistency {
	return map[string]api.Mount_Consistency{
		"":           api.Mount_DEFAULT,
		"default":    api.Mount_DEFAULT,
		"consistent": api.Mount_CONSISTENT,
		"cached":     api.Mount_CACHED,
		"delegated":  api.Mount_DELEGATED,
	}
}

func propagations() map[string]api.Mount_BindOptions_Propagation {
	return map[string]api.Mount_BindOptions_Propagation{
		"":         api.Mount_BindOptions_RPRIVATE,
		"rprivate": api.Mount_BindOptions_RPRIVATE,
		"private":  api.Mount_BindOptions_PRIVATE,
		"rshared":  api.Mount_BindOptions_RSHARED,
		"shared":   api.Mount_BindOptions_SHARED,
		"rslave":   api.Mount_BindOptions_RSLAVE,
		"slave":    api.Mount_BindOptions_SLAVE,
	}
}

// mounts converts volumes, in the order of the files.
func (c *converter) mounts(f *firstError, path string, volumes []types.ServiceVolumeConfig) []*api.Mount {
	var list []*api.Mount
	for i, v := range volumes {
		list = append(list, c.mount(f, fmt.Sprintf("%s.volumes[%d]", path, i), v))
	}
	return list
}

func (c *converter) mount(f *firstError, path string, v types.ServiceVolumeConfig) *api.Mount {
	m := &api.Mount{
		Type:        choose(f, path+".type", v.Type, mountTypes()),
		Source:      v.Source,
		Target:      v.Target,
		Readonly:    v.ReadOnly,
		Consistency: choose(f, path+".consistency", v.Consistency, consistencies()),
	}
	if v.Target == "" {
		f.fail("%s.target: a mount needs a target", path)
	}
	checkMount(f, path, m.Type, v)
	switch m.Type {
	case api.Mount_BIND, api.Mount_NPIPE:
		m.BindOptions = bindOptions(f, path+".bind", v.Bind)
	case api.Mount_TMPFS:
		if t := v.Tmpfs; t != nil {
			m.TmpfsOptions = &api.Mount_TmpfsOptions{
				SizeBytes: f.bytes(path+".tmpfs.size", t.Size), Mode: t.Mode,
			}
		}
	case api.Mount_VOLUME:
		c.volume(f, path, v, m)
	case api.Mount_CLUSTER:
		if !strings.HasPrefix(v.Source, "group:") { // groups do not belong to the stack
			m.Source = c.volumeName(f, path, v.Source)
		}
	}
	return m
}

// checkMount rejects options of other mount types, and a source that is missing or not allowed.
func checkMount(f *firstError, path string, t api.Mount_Type, v types.ServiceVolumeConfig) {
	bind, volume := t == api.Mount_BIND || t == api.Mount_NPIPE, t == api.Mount_VOLUME
	switch {
	case t == api.Mount_TMPFS && v.Source != "":
		f.fail("%s.source: a mount of type tmpfs has no source", path)
	case v.Source == "" && t != api.Mount_TMPFS && !volume:
		f.fail("%s.source: a mount of type %s needs a source", path, v.Type)
	// The short form may create empty options.
	case !bind && v.Bind != nil && (v.Bind.Propagation != "" || v.Bind.Recursive != "" || bool(v.Bind.CreateHostPath)):
		f.fail("%s.bind: a mount of type %s does not support these options", path, v.Type)
	case !volume && v.Volume != nil && (v.Volume.NoCopy || v.Volume.Subpath != ""):
		f.fail("%s.volume: a mount of type %s does not support these options", path, v.Type)
	case t != api.Mount_TMPFS && v.Tmpfs != nil:
		f.fail("%s.tmpfs: a mount of type %s does not support these options", path, v.Type)
	}
}

func bindOptions(f *firstError, path string, b *types.ServiceVolumeBind) *api.Mount_BindOptions {
	if b == nil || b.Propagation == "" && b.Recursive == "" && !bool(b.CreateHostPath) {
		return nil
	}
	options := &api.Mount_BindOptions{
		Propagation:      choose(f, path+".propagation", b.Propagation, propagations()),
		Createmountpoint: bool(b.CreateHostPath),
	}
	switch b.Recursive {
	case "", "enabled":
	case "disabled":
		options.Nonrecursive = true
	case "writable":
		options.Readonlynonrecursive = true
	case "readonly":
		options.Readonlyforcerecursive = true
	default:
		f.fail("%s.recursive: %q is not one of disabled, enabled, readonly, writable", path, b.Recursive)
	}
	return options
}

// volume sets the fields of a mount of type volume. A named volume is created by the first task
// that needs it, so the mount includes its complete definition. External volumes exist already.
func (c *converter) volume(f *firstError, path string, v types.ServiceVolumeConfig, m *api.Mount) {
	options := &api.Mount_VolumeOptions{}
	if v.Volume != nil {
		options.Nocopy, options.Subpath = v.Volume.NoCopy, v.Volume.Subpath
	}
	if v.Source == "" {
		if options.Nocopy || options.Subpath != "" {
			m.VolumeOptions = options
		}
		return
	}
	if c.isClusterVolume(v.Source) {
		f.fail("%s: volume %s has an %s, so the mount needs the long syntax with type: cluster", path, v.Source, clusterSpec)
	}
	m.VolumeOptions = options
	m.Source = c.volumeName(f, path, v.Source)
	declared := c.project.Volumes[v.Source]
	if declared.External {
		return
	}
	options.Labels = c.labels(declared.Labels)
	if declared.Driver != "" || declared.DriverOpts != nil {
		options.DriverConfig = &api.Driver{Name: declared.Driver, Options: declared.DriverOpts}
	}
}

// externalVolumes returns the names of the external volumes that services use, in the order of their keys.
func (c *converter) externalVolumes() (names []string) {
	for _, key := range sortedKeys(c.project.Volumes) {
		if bool(c.project.Volumes[key].External) && c.usedVolumes[key] {
			names = append(names, c.volumeName(&firstError{}, "", key))
		}
	}
	return names
}

func (c *converter) volumeName(f *firstError, path, key string) string {
	declared, ok := c.project.Volumes[key]
	if !ok {
		f.fail("%s.source: volume %s is not declared in the Compose files", path, key)
	}
	c.usedVolumes[key] = true
	if declared.External && declared.Name == "" {
		return key
	}
	return c.scoped(key, declared.Name)
}
