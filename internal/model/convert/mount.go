package convert

import (
	"encoding/json"
	"os"

	"github.com/moby/moby/api/types/mount"
	"github.com/moby/moby/api/types/swarm"

	"holdfast/api"
	"holdfast/errkind"
)

func showMount(p *api.Mount) mount.Mount {
	m := orZero(p)
	out := mount.Mount{Type: word[mount.Type](m.Type), Source: m.Source, Target: m.Target, ReadOnly: m.Readonly}
	if m.Consistency != api.Mount_DEFAULT {
		out.Consistency = word[mount.Consistency](m.Consistency)
	}
	if b := m.BindOptions; b != nil {
		out.BindOptions = &mount.BindOptions{
			Propagation: word[mount.Propagation](b.Propagation), NonRecursive: b.Nonrecursive, CreateMountpoint: b.Createmountpoint,
			ReadOnlyNonRecursive: b.Readonlynonrecursive, ReadOnlyForceRecursive: b.Readonlyforcerecursive,
		}
	}
	if v := m.VolumeOptions; v != nil {
		out.VolumeOptions = &mount.VolumeOptions{
			NoCopy: v.Nocopy, Labels: v.Labels, Subpath: v.Subpath, DriverConfig: (*mount.Driver)(showDriver(v.DriverConfig)),
		}
	}
	if t := m.TmpfsOptions; t != nil {
		out.TmpfsOptions = &mount.TmpfsOptions{SizeBytes: t.SizeBytes, Mode: os.FileMode(t.Mode), Options: showTmpfsOptions(t.Options)}
	}
	return out
}

func (r *reader) mount(at string, m mount.Mount) *api.Mount {
	out := &api.Mount{
		Type: choose[api.Mount_Type](r, at+".Type", m.Type), Source: m.Source, Target: m.Target, Readonly: m.ReadOnly,
		Consistency: choose[api.Mount_Consistency](r, at+".Consistency", m.Consistency),
	}
	if b := m.BindOptions; b != nil {
		out.BindOptions = &api.Mount_BindOptions{
			Propagation:  choose[api.Mount_BindOptions_Propagation](r, at+".BindOptions.Propagation", b.Propagation),
			Nonrecursive: b.NonRecursive, Createmountpoint: b.CreateMountpoint,
			Readonlynonrecursive: b.ReadOnlyNonRecursive, Readonlyforcerecursive: b.ReadOnlyForceRecursive,
		}
	}
	if v := m.VolumeOptions; v != nil {
		out.VolumeOptions = &api.Mount_VolumeOptions{
			Nocopy: v.NoCopy, Labels: v.Labels, Subpath: v.Subpath, DriverConfig: readAnyDriver((*swarm.Driver)(v.DriverConfig)),
		}
	}
	if t := m.TmpfsOptions; t != nil {
		out.TmpfsOptions = &api.Mount_TmpfsOptions{
			SizeBytes: t.SizeBytes, Mode: uint32(t.Mode), Options: r.tmpfsOptions(at+".TmpfsOptions.Options", t.Options),
		}
	}
	return out
}

// showTmpfsOptions decodes the options, which are stored as JSON because engines read them so.
func showTmpfsOptions(text string) (options [][]string) {
	if json.Unmarshal([]byte(text), &options) != nil {
		return nil
	}
	return options
}

func (r *reader) tmpfsOptions(at string, options [][]string) string {
	if len(options) == 0 {
		return ""
	}
	text, err := json.Marshal(options)
	if err != nil {
		r.fail(errkind.Field(at, "%v", err))
	}
	return string(text)
}
