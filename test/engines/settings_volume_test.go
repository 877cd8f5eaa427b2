package engines

import (
	"fmt"
	"os"
	"strings"

	"holdfast/api"
)

func (x *trial) mount(m *api.Mount) { x.c.Mounts = append(x.c.Mounts, m) }

// onDirectory returns the options of a local volume that is a directory of the host.
func onDirectory(dir string) *api.Driver {
	return &api.Driver{Name: "local", Options: map[string]string{"type": "none", "o": "bind", "device": dir}}
}

func volumeSettings() []settingGroup {
	return []settingGroup{
		{name: "mounts", rows: append(bindRows(), volumeRows()...)},
		one("volume-options", setting{
			fields: "task.container.mounts.volume_options: labels driver_config.options",
			warns:  onChange("keeps its old driver options and labels on each node that has it; give the volume a new name"),
			set: func(x *trial) {
				x.mount(&api.Mount{Type: api.Mount_VOLUME, Source: x.name, Target: "/data", VolumeOptions: &api.Mount_VolumeOptions{
					Labels: map[string]string{"word": x.word()}, DriverConfig: onDirectory(writeWhich(x.t, x.dir+"/"+x.word())),
				}})
				x.spec.Task.Placement = &api.Placement{Constraints: []string{"node.hostname==worker1"}}
			},
			check: func(x *trial) {
				uses := func(volume, word string) {
					for _, b := range x.settled() {
						x.want("storage", b.file("/data/which"), word)
					}
					x.want("label", x.docker(x.site.engines[0], "volume", "inspect", "--format", "{{.Labels.word}}", volume), word)
				}
				if uses(x.name, "one"); x.changed {
					x.update(func(s *api.ServiceSpec) { s.Task.GetContainer().Mounts[0].Source = "renamed" })
					uses("renamed", "two")
				}
			},
		}).inCI(),
		one("volume-driver", setting{
			fields: "task.container.mounts.volume_options.driver_config.name", warns: onChange("keeps its old driver on"),
			set: func(x *trial) {
				options := &api.Mount_VolumeOptions{DriverConfig: &api.Driver{Name: pick(x, "local", "other")}}
				x.mount(&api.Mount{Type: api.Mount_VOLUME, Source: x.name, Target: "/data", VolumeOptions: options})
			},
			check: runsUntilChanged("missing plugin"),
		}),
		one("host-path", setting{
			fields: "task.container.mounts.bind_options.createmountpoint", warns: always("create_host_path has no effect"),
			set: func(x *trial) {
				x.mount(&api.Mount{Source: x.dir + "/" + x.word(), Target: "/data", BindOptions: &api.Mount_BindOptions{Createmountpoint: true}})
			},
			check: func(x *trial) { x.fails(x.c.Mounts[0].Source) },
		}),
		{name: "cluster-volume", fixed: true, ownBed: newPluginBed, rows: []setting{{
			fields: "task.container.mounts: type readonly",
			set: func(x *trial) {
				x.ctl("volume", "create", "--driver", "csi:latest", "--type", "mount", "--sharing", pick(x, "all", "readonly"), x.word())
				x.mount(&api.Mount{Type: api.Mount_CLUSTER, Source: x.word(), Target: "/data", Readonly: x.changed})
			},
			check: each(func(x *trial, b *box) { x.has(strings.Split(b.mount("/data"), ",")[0], pick(x, "rw", "ro")) }),
		}}},
	}
}

// nested returns a directory that is a shared mount with another one below it, in the mount namespace of each engine.
func (x *trial) nested(name string) string {
	dir := x.dir + "/" + name
	if x.changed {
		return dir
	}
	x.must(os.Mkdir(dir, 0o755))
	for _, e := range x.site.engines {
		pid, err := os.ReadFile(e.dir + "/pid")
		x.must(err)
		const script = `mount -t tmpfs tmpfs "$0"; mount --make-shared "$0"; mkdir "$0/below"; mount -t tmpfs tmpfs "$0/below"`
		x.run("nsenter", fmt.Sprintf("--mount=/proc/%s/ns/mnt", pid), "sh", "-ec", script, dir)
	}
	return dir
}

func bindRows() []setting {
	bind := func(x *trial, name string, readOnly bool, o api.Mount_BindOptions) {
		x.mount(&api.Mount{Source: x.nested(name), Target: "/" + name, Readonly: readOnly, BindOptions: &o})
	}
	return []setting{{
		fields: "task.container.mounts: source target readonly consistency",
		unseen: "consistency only permits delays, and Linux has none; the container sees each write at once",
		set: func(x *trial) {
			x.mount(&api.Mount{
				Source: writeWhich(x.t, x.dir+"/"+x.word()), Target: "/" + x.word(), Readonly: x.changed,
				Consistency: pick(x, api.Mount_CACHED, api.Mount_CONSISTENT),
			})
		},
		check: each(func(x *trial, b *box) {
			x.must(os.WriteFile(x.dir+"/"+x.word()+"/which", []byte(b.ID), 0o644))
			x.want("content", b.file("/"+x.word()+"/which"), b.ID)
			x.want("read-only", b.isReadOnly("/"+x.word()), x.changed)
		}),
	}, {
		fields: "task.container.mounts.bind_options.propagation",
		set: func(x *trial) {
			bind(x, "spread", false, api.Mount_BindOptions{Propagation: pick(x, api.Mount_BindOptions_RSHARED, api.Mount_BindOptions_RSLAVE)})
		},
		check: each(func(x *trial, b *box) { x.has(b.mount("/spread"), pick(x, "shared:", "master:")) }),
	}, {
		fields: "task.container.mounts.bind_options.nonrecursive",
		set:    func(x *trial) { bind(x, "flat", false, api.Mount_BindOptions{Nonrecursive: x.changed}) },
		check:  each(func(x *trial, b *box) { x.want("the mount below", b.mount("/flat/below") != "", !x.changed) }),
	}, {
		fields: "task.container.mounts.bind_options: readonlynonrecursive readonlyforcerecursive", needs: 25,
		set: func(x *trial) {
			bind(x, "deep", true, api.Mount_BindOptions{Readonlynonrecursive: !x.changed, Readonlyforcerecursive: x.changed})
		},
		check: each(func(x *trial, b *box) { x.want("read-only below", b.isReadOnly("/deep/below"), x.changed) }),
	}}
}

func volumeRows() []setting {
	tmpfs := func(x *trial, target string, o api.Mount_TmpfsOptions) {
		x.mount(&api.Mount{Type: api.Mount_TMPFS, Target: target, TmpfsOptions: &o})
	}
	return []setting{{
		fields: "task.container.mounts: type volume_options.nocopy",
		set: func(x *trial) {
			x.c.Image = "app:2"
			options := &api.Mount_VolumeOptions{Nocopy: !x.changed}
			x.mount(&api.Mount{Type: api.Mount_VOLUME, Source: "seeded", Target: "/seed", VolumeOptions: options})
		},
		check: each(func(x *trial, b *box) { x.want("the image's file", b.file("/seed/which"), pick(x, "", "seed")) }),
	}, {
		fields: "task.container.mounts.volume_options.subpath", needs: 26,
		set: func(x *trial) {
			writeWhich(x.t, x.dir+"/parts/"+x.word())
			options := &api.Mount_VolumeOptions{Subpath: x.word(), DriverConfig: onDirectory(x.dir + "/parts")}
			x.mount(&api.Mount{Type: api.Mount_VOLUME, Source: "parts", Target: "/part", VolumeOptions: options})
		},
		check: each(func(x *trial, b *box) { x.want("content", b.file("/part/which"), x.word()) }),
	}, {
		fields: "task.container.mounts.tmpfs_options: size_bytes mode",
		set: func(x *trial) {
			tmpfs(x, "/small", api.Mount_TmpfsOptions{SizeBytes: pick[int64](x, 1<<20, 2<<20), Mode: pick[uint32](x, 0o700, 0o750)})
		},
		check: each(func(x *trial, b *box) {
			x.has(b.mount("/small"), pick(x, "size=1024k,mode=700", "size=2048k,mode=750"))
		}),
	}, {
		fields: "task.container.mounts.tmpfs_options.options", since: 27,
		set: func(x *trial) {
			tmpfs(x, "/programs", api.Mount_TmpfsOptions{Options: pick(x, `[["exec"]]`, `[["noexec"]]`)})
		},
		check: each(func(x *trial, b *box) { x.want("noexec", strings.Contains(b.mount("/programs"), "noexec"), x.changed) }),
	}}
}
