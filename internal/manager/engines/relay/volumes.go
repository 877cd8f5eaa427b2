package relay

import (
	"context"
	"path"

	"holdfast/api"
	"holdfast/internal/manager/engines/relay/volumecall"
)

// Mount starts another relay on the node of one that is in use. It has some volumes instead of the engine's socket, speaks the protocol of
// package volumecall, and ends with ctx. The engine creates a volume that is missing.
func (p *Pool) Mount(ctx context.Context, beside *Relay, volumes []*api.Mount) (*Relay, error) {
	l := beside.launched
	l.volumes = volumes
	found, err := beside.ImageID(ctx)
	if err != nil {
		return nil, err
	}
	l.image = image{reference: found}

	r := newRelay()
	context.AfterFunc(ctx, func() { r.end(context.Cause(ctx)) })
	go func() { r.end(r.run(p.cfg.Door, p.assign, l)) }()
	select {
	case <-r.ready:
		return r, nil
	case <-r.ctx.Done():
		return nil, context.Cause(r.ctx)
	}
}

// giveVolumes changes the container of a relay, so that it can make exact copies of some volumes.
func giveVolumes(c *api.ContainerSpec, dir string, volumes []*api.Mount) {
	c.Args = append([]string{volumecall.Mode}, c.Args...)
	// Only SYS_ADMIN lets a process see the attributes of the namespace "trusted", in which overlay file systems keep their deletions.
	c.CapabilityAdd = []string{"CAP_CHOWN", "CAP_DAC_OVERRIDE", "CAP_FOWNER", "CAP_FSETID", "CAP_MKNOD", "CAP_SETFCAP", "CAP_SYS_ADMIN"}

	c.Mounts = nil
	for i, v := range volumes {
		m := &api.Mount{Type: v.Type, Source: v.Source, Target: path.Join(dir, volumecall.DirOf(i)), Readonly: v.Readonly}
		if v.Type == api.Mount_VOLUME {
			m.VolumeOptions = &api.Mount_VolumeOptions{
				Nocopy: true, Labels: v.VolumeOptions.GetLabels(), DriverConfig: v.VolumeOptions.GetDriverConfig(),
			}
		}
		c.Mounts = append(c.Mounts, m)
	}
}
