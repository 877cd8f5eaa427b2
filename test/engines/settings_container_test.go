package engines

import (
	"cmp"
	"fmt"
	"os"
	"strconv"
	"strings"
	"syscall"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
)

func containerSettings() []settingGroup {
	return []settingGroup{
		{name: "process", rows: append(append(processRows(), limitRows()...), dataRows()...)},
		{name: "privileges", rows: privilegeRows()},
		one("isolation", setting{
			fields: "task.container.isolation", unseen: "it needs Windows, and on Linux the tasks fail",
			set: func(x *trial) {
				x.c.Isolation = pick(x, api.ContainerSpec_ISOLATION_PROCESS, api.ContainerSpec_ISOLATION_HYPERV)
			},
			check: func(x *trial) { x.fails(pick(x, "isolation 'process'", "isolation 'hyperv'")) },
		}),
		one("credential-file", setting{
			fields: "task.container.privileges.credential_spec: file registry", unseen: "it needs Windows, and on Linux the tasks fail",
			set: func(x *trial) {
				x.c.Privileges = &api.Privileges{CredentialSpec: pick(x,
					&api.Privileges_CredentialSpec{Source: &api.Privileges_CredentialSpec_File{File: "one"}},
					&api.Privileges_CredentialSpec{Source: &api.Privileges_CredentialSpec_Registry{Registry: "two"}})}
			},
			check: func(x *trial) { x.fails(pick(x, "credentialspec=file://one", "credentialspec=registry://two")) },
		}),
		one("credential-config", setting{
			fields: "task.container: privileges.credential_spec.config configs.runtime", unseen: "it needs Windows, and on Linux the tasks fail",
			set: func(x *trial) {
				id, name := x.newData("config")
				target, source := &api.ConfigReference_Runtime{Runtime: &api.RuntimeTarget{}}, &api.Privileges_CredentialSpec_Config{Config: id}
				x.c.Configs = []*api.ConfigReference{{ConfigID: id, ConfigName: name, Target: target}}
				x.c.Privileges = &api.Privileges{CredentialSpec: &api.Privileges_CredentialSpec{Source: source}}
			},
			check: func(x *trial) { x.fails("credentialspec=config://" + x.c.Configs[0].ConfigID) },
		}),
	}
}

// word is the usual value of a round.
func (x *trial) word() string { return pick(x, "one", "two") }

func processRows() []setting {
	return []setting{{
		fields: "task.container.image",
		set:    func(x *trial) { x.c.Image = pick(x, "app:1", "app:2") },
		check:  each(func(x *trial, b *box) { x.want("the image's file", b.file("/seed/which"), pick(x, "", "seed")) }),
	}, {
		fields: "task.container: command args",
		set:    func(x *trial) { x.c.Command, x.c.Args = []string{"/app", x.word()}, []string{x.word()} },
		check:  each(func(x *trial, b *box) { x.want("command", b.proc("cmdline"), "/app "+x.word()+" "+x.word()) }),
	}, {
		fields: "task.container: env hostname dir labels",
		set: func(x *trial) {
			x.c.Env, x.c.Hostname, x.c.Dir = []string{"WORD=" + x.word()}, x.word(), "/"+x.word()
			x.c.Labels = map[string]string{"word": x.word()}
		},
		check: each(func(x *trial, b *box) {
			x.has(b.proc("environ"), "WORD="+x.word())
			x.want("hostname", x.run("nsenter", "--uts="+b.path("ns/uts"), "uname", "-n"), x.word())
			x.want("directory", b.link("cwd"), x.c.Dir)
			x.want("label", b.Config.Labels["word"], x.word())
		}),
	}, {
		fields: "task.container: user groups",
		set:    func(x *trial) { x.c.User, x.c.Groups = pick(x, "1001", "1002"), []string{pick(x, "2001", "2002")} },
		check:  each(func(x *trial, b *box) { x.has(b.status("Uid"), x.c.User); x.has(b.status("Groups"), x.c.Groups[0]) }),
	}, {
		fields: "task.container: tty read_only",
		set:    func(x *trial) { x.c.Tty, x.c.ReadOnly = !x.changed, !x.changed },
		check: each(func(x *trial, b *box) {
			x.want("terminal", strings.HasPrefix(b.link("fd/1"), "/dev/pts/"), x.c.Tty)
			x.want("read-only", b.isReadOnly("/"), x.c.ReadOnly)
		}),
	}, {
		fields: "task.container: hosts dns_config.nameservers dns_config.search dns_config.options",
		set: func(x *trial) {
			x.c.Hosts = []string{"127.0.0.5 " + x.word()}
			x.c.DNSConfig = &api.ContainerSpec_DNSConfig{
				Nameservers: []string{pick(x, "127.0.0.2", "127.0.0.3")}, Search: []string{x.word()}, Options: []string{pick(x, "ndots:2", "ndots:3")},
			}
		},
		check: each(func(x *trial, b *box) {
			x.has(b.file("/etc/hosts"), x.c.Hosts[0])
			x.has(b.file("/etc/resolv.conf"), "nameserver "+x.c.DNSConfig.Nameservers[0])
			x.has(b.file("/etc/resolv.conf"), "search "+x.word())
			x.has(b.file("/etc/resolv.conf"), "options "+x.c.DNSConfig.Options[0])
		}),
	}, {
		fields: "task.log_driver: name options",
		set: func(x *trial) {
			x.spec.Task.LogDriver = pick(x, &api.Driver{Name: "local", Options: map[string]string{"max-size": "1m"}},
				&api.Driver{Name: "json-file", Options: map[string]string{"tag": "two"}})
		},
		check: each(func(x *trial, b *box) {
			x.want("driver", b.HostConfig.LogConfig.Type, x.spec.Task.LogDriver.Name)
			x.want("options", b.HostConfig.LogConfig.Config, x.spec.Task.LogDriver.Options)
			x.eventually(func() { x.has(x.docker(b.engine, "logs", "--details", b.ID), pick(x, "one one", "tag=two")) })
		}),
	}}
}

func limitRows() []setting {
	return []setting{{
		fields: "task.resources.limits: nano_cpus memory_bytes; task.container.pidsLimit",
		set: func(x *trial) {
			limits := &api.Resources{NanoCPUs: pick[int64](x, 5e8, 7e8), MemoryBytes: pick[int64](x, 64<<20, 96<<20)}
			x.spec.Task.Resources, x.c.PidsLimit = &api.ResourceRequirements{Limits: limits}, pick[int64](x, 100, 200)
		},
		check: each(func(x *trial, b *box) {
			x.want("CPU quota", b.cgroup("cpu/cpu.cfs_quota_us", "cpu.max"), pick(x, 50000, 70000))
			x.want("memory", b.cgroup("memory/memory.limit_in_bytes", "memory.max"), x.spec.Task.Resources.Limits.MemoryBytes)
			x.want("processes", b.cgroup("pids/pids.max", "pids.max"), x.c.PidsLimit)
		}),
	}, {
		fields: "task.container.ulimits: name soft hard",
		set: func(x *trial) {
			x.c.Ulimits = []*api.ContainerSpec_Ulimit{pick(x,
				&api.ContainerSpec_Ulimit{Name: "locks", Soft: 10, Hard: 20}, &api.ContainerSpec_Ulimit{Name: "msgqueue", Soft: 30, Hard: 40})}
		},
		check: each(func(x *trial, b *box) {
			x.has(b.proc("limits"), pick(x, "Max file locks 10 20", "Max msgqueue size 30 40"))
		}),
	}, {
		fields: "task.container.sysctls",
		set:    func(x *trial) { x.c.Sysctls = map[string]string{"net.core.somaxconn": pick(x, "101", "102")} },
		check: each(func(x *trial, b *box) {
			x.want("value", b.inNetwork("cat", "/proc/sys/net/core/somaxconn"), pick(x, 101, 102))
		}),
	}, {
		fields: "task.container.oom_score_adj", since: 27,
		set:   func(x *trial) { x.c.OomScoreAdj = pick[int64](x, 600, 700) },
		check: each(func(x *trial, b *box) { x.want("score", b.proc("oom_score_adj"), x.c.OomScoreAdj) }),
	}}
}

// newData creates a secret or config that holds the word of the round.
func (x *trial) newData(kind string) (id, name string) {
	name = x.name + "-" + x.word()
	return x.ctl(kind, "create", "-q", name, writeWhich(x.t, x.dir+"/"+x.word())+"/which"), name
}

func dataRows() []setting {
	target := func(x *trial, prefix string) *api.FileTarget {
		return &api.FileTarget{Name: prefix + x.word(), UID: pick(x, "11", "12"), GID: pick(x, "21", "22"), Mode: pick[uint32](x, 0o400, 0o440)}
	}
	hasFile := func(prefix string) func(*trial) {
		return each(func(x *trial, b *box) {
			x.want("content", b.file(prefix+x.word()), x.word())
			info, err := os.Stat(b.path("root" + prefix + x.word()))
			x.must(err)
			owner := info.Sys().(*syscall.Stat_t)
			x.want("owner and mode", fmt.Sprintf("%d:%d %o", owner.Uid, owner.Gid, info.Mode()), pick(x, "11:21 400", "12:22 440"))
		})
	}
	return []setting{{
		fields: "task.container.secrets: secret_id secret_name file.name file.uid file.gid file.mode",
		set: func(x *trial) {
			id, name := x.newData("secret")
			x.c.Secrets = []*api.SecretReference{{SecretID: id, SecretName: name, Target: &api.SecretReference_File{File: target(x, "")}}}
		},
		check: hasFile("/run/secrets/"),
	}, {
		fields: "task.container.configs: config_id config_name file.name file.uid file.gid file.mode",
		set: func(x *trial) {
			id, name := x.newData("config")
			x.c.Configs = []*api.ConfigReference{{ConfigID: id, ConfigName: name, Target: &api.ConfigReference_File{File: target(x, "/conf/")}}}
		},
		check: hasFile("/conf/"),
	}}
}

func privilegeRows() []setting {
	const noListening = `{"defaultAction": "SCMP_ACT_ALLOW", "syscalls": [{"names": ["listen"], "action": "SCMP_ACT_ERRNO"}]}`
	const chown, kill, netAdmin, sysTime = 0, 5, 12, 25 // the numbers of capabilities
	options := func(b *box) string { return strings.Join(b.HostConfig.SecurityOpt, " ") }
	return []setting{{
		fields: "task.container: init open_stdin",
		set:    func(x *trial) { x.c.Init, x.c.OpenStdin = &types.BoolValue{Value: !x.changed}, x.changed },
		check: each(func(x *trial, b *box) {
			x.want("init", strings.Contains(b.proc("cmdline"), "docker-init"), x.c.Init.Value)
			x.want("input", b.link("fd/0") != "/dev/null", x.c.OpenStdin)
		}),
	}, {
		fields: "task.container: capability_add capability_drop",
		set: func(x *trial) {
			x.c.CapabilityAdd, x.c.CapabilityDrop = []string{pick(x, "CAP_NET_ADMIN", "CAP_SYS_TIME")}, []string{pick(x, "CAP_CHOWN", "CAP_KILL")}
		},
		check: each(func(x *trial, b *box) {
			bits, err := strconv.ParseUint(b.status("CapEff"), 16, 64)
			x.must(err)
			x.want("capabilities", bits&(1<<chown|1<<kill|1<<netAdmin|1<<sysTime), pick(x, 1<<netAdmin|1<<kill, 1<<sysTime|1<<chown))
		}),
	}, {
		fields: "task.container.privileges.no_new_privileges", needs: 25,
		set:   func(x *trial) { x.c.Privileges = &api.Privileges{NoNewPrivileges: x.changed} },
		check: each(func(x *trial, b *box) { x.want("flag", b.status("NoNewPrivs"), pick(x, 0, 1)) }),
	}, {
		fields: "task.container.privileges.seccomp: mode profile", needs: 25,
		set: func(x *trial) {
			x.c.Privileges.Seccomp = pick(x, &api.Privileges_SeccompOpts{Mode: api.Privileges_SeccompOpts_UNCONFINED},
				&api.Privileges_SeccompOpts{Mode: api.Privileges_SeccompOpts_CUSTOM, Profile: []byte(noListening)})
		},
		check: each(func(x *trial, b *box) {
			x.want("mode", b.status("Seccomp"), pick(x, 0, 2))
			second, _ := b.engine.shell("docker exec --user 0 " + b.ID + " /app serve 2>&1; true") // the port is in use otherwise
			x.has(second, pick(x, "address already in use", "operation not permitted"))
		}),
	}, {
		fields: "task.container.privileges.apparmor.mode", needs: 25, unseen: "it needs a kernel with AppArmor; the engine gets the option",
		set: func(x *trial) {
			x.c.Privileges.Apparmor = &api.Privileges_AppArmorOpts{Mode: pick(x, api.Privileges_AppArmorOpts_DISABLED, 0)}
		},
		check: each(func(x *trial, b *box) {
			x.want("option", strings.Contains(options(b), "apparmor=unconfined"), !x.changed)
		}),
	}, {
		fields: "task.container.privileges.selinux_context: disable user role type level",
		unseen: "it needs a kernel with an SELinux policy; the engine gets the options",
		set: func(x *trial) {
			x.c.Privileges = cmp.Or(x.c.Privileges, &api.Privileges{})
			x.c.Privileges.SelinuxContext = pick(x,
				&api.Privileges_SELinuxContext{Disable: true}, &api.Privileges_SELinuxContext{User: "u", Role: "r", Type: "t", Level: "s0"})
		},
		check: each(func(x *trial, b *box) {
			x.has(options(b), pick(x, "label=disable", "label=user:u label=role:r label=level:s0 label=type:t"))
		}),
	}}
}
