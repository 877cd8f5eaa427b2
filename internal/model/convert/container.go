package convert

import (
	"math"
	"net/netip"
	"os"

	"github.com/gogo/protobuf/types"
	"github.com/moby/moby/api/types/container"
	"github.com/moby/moby/api/types/swarm"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/model/errcode"
)

func showContainer(c *api.ContainerSpec) *swarm.ContainerSpec {
	out := &swarm.ContainerSpec{
		Image: c.Image, Labels: c.Labels, Command: c.Command, Args: c.Args, Hostname: c.Hostname, Env: c.Env, Dir: c.Dir,
		User: c.User, Groups: c.Groups, StopSignal: c.StopSignal, TTY: c.Tty, OpenStdin: c.OpenStdin, ReadOnly: c.ReadOnly, Hosts: c.Hosts,
		Sysctls: c.Sysctls, CapabilityAdd: c.CapabilityAdd, CapabilityDrop: c.CapabilityDrop, OomScoreAdj: c.OomScoreAdj,

		Privileges:      showPrivileges(c.Privileges),
		Mounts:          each(c.Mounts, showMount),
		StopGracePeriod: showDuration(c.StopGracePeriod),
		Healthcheck:     showHealth(c.Healthcheck),
		Secrets:         each(c.Secrets, showSecretReference),
		Configs:         each(c.Configs, showConfigReference),
		Isolation:       word[container.Isolation](c.Isolation),
	}
	if c.Init != nil {
		out.Init = new(c.Init.Value)
	}
	if d := c.DNSConfig; d != nil {
		out.DNSConfig = &swarm.DNSConfig{Nameservers: showAddresses(d.Nameservers, showAddr), Search: d.Search, Options: d.Options}
	}
	for _, u := range c.Ulimits {
		out.Ulimits = append(out.Ulimits, &container.Ulimit{Name: u.GetName(), Soft: u.GetSoft(), Hard: u.GetHard()})
	}
	return out
}

func (r *reader) container(at string, c *swarm.ContainerSpec) *api.ContainerSpec {
	out := &api.ContainerSpec{
		Image: c.Image, Labels: c.Labels, Command: c.Command, Args: c.Args, Hostname: c.Hostname, Env: c.Env, Dir: c.Dir,
		User: c.User, Groups: c.Groups, StopSignal: c.StopSignal, Tty: c.TTY, OpenStdin: c.OpenStdin, ReadOnly: c.ReadOnly, Hosts: c.Hosts,
		Sysctls: c.Sysctls, CapabilityAdd: c.CapabilityAdd, CapabilityDrop: c.CapabilityDrop, OomScoreAdj: c.OomScoreAdj,

		Privileges:      r.privileges(at+".Privileges", c.Privileges),
		Mounts:          eachAt(at+".Mounts", c.Mounts, r.mount),
		StopGracePeriod: readDuration(c.StopGracePeriod),
		Healthcheck:     r.health(at+".Healthcheck", c.Healthcheck),
		Secrets:         eachAt(at+".Secrets", c.Secrets, r.secretReference),
		Configs:         eachAt(at+".Configs", c.Configs, r.configReference),
		Isolation:       choose[api.ContainerSpec_Isolation](r, at+".Isolation", c.Isolation),
		Ulimits:         eachAt(at+".Ulimits", c.Ulimits, r.ulimit),
	}
	if c.Init != nil {
		out.Init = &types.BoolValue{Value: *c.Init}
	}
	if d := c.DNSConfig; d != nil {
		out.DNSConfig = &api.ContainerSpec_DNSConfig{
			Nameservers: eachAt(at+".DNSConfig.Nameservers", d.Nameservers, r.nameserver), Search: d.Search, Options: d.Options,
		}
	}
	return out
}

func (r *reader) nameserver(at string, a netip.Addr) string {
	if !a.IsValid() {
		r.fail(errcode.Empty.At(at).WithHint("use an IP address"))
	}
	return readAddress(a)
}

func (r *reader) ulimit(at string, p *container.Ulimit) *api.ContainerSpec_Ulimit {
	u := required(r, at, p)
	return &api.ContainerSpec_Ulimit{Name: u.Name, Soft: u.Soft, Hard: u.Hard}
}

func showHealth(h *api.HealthConfig) *container.HealthConfig {
	if h == nil {
		return nil
	}
	return &container.HealthConfig{
		Test: h.Test, Interval: showPeriod(h.Interval), Timeout: showPeriod(h.Timeout), Retries: int(h.Retries),
		StartPeriod: showPeriod(h.StartPeriod), StartInterval: showPeriod(h.StartInterval),
	}
}

func (r *reader) health(at string, h *container.HealthConfig) *api.HealthConfig {
	if h == nil {
		return nil
	}
	return &api.HealthConfig{
		Test: h.Test, Interval: readPeriod(h.Interval), Timeout: readPeriod(h.Timeout), Retries: narrow[int32](r, at+".Retries", h.Retries),
		StartPeriod: readPeriod(h.StartPeriod), StartInterval: readPeriod(h.StartInterval),
	}
}

// narrow notes a fault if a number does not fit its field.
func narrow[N int32 | uint32](r *reader, at string, n int) N {
	if int64(N(n)) != int64(n) {
		r.fail(errkind.Field(at, "is %d, must be from 0 to %d", n, math.MaxInt32))
	}
	return N(n)
}

func showPrivileges(p *api.Privileges) *swarm.Privileges {
	if p == nil {
		return nil
	}
	out := &swarm.Privileges{NoNewPrivileges: p.NoNewPrivileges}
	if c := p.CredentialSpec; c != nil {
		out.CredentialSpec = &swarm.CredentialSpec{Config: c.GetConfig(), File: c.GetFile(), Registry: c.GetRegistry()}
	}
	if s := p.SelinuxContext; s != nil {
		out.SELinuxContext = &swarm.SELinuxContext{Disable: s.Disable, User: s.User, Role: s.Role, Type: s.Type, Level: s.Level}
	}
	if s := p.Seccomp; s != nil {
		out.Seccomp = &swarm.SeccompOpts{Mode: word[swarm.SeccompMode](s.Mode), Profile: s.Profile}
	}
	if a := p.Apparmor; a != nil {
		out.AppArmor = &swarm.AppArmorOpts{Mode: word[swarm.AppArmorMode](a.Mode)}
	}
	return out
}

func (r *reader) privileges(at string, p *swarm.Privileges) *api.Privileges {
	if p == nil {
		return nil
	}
	out := &api.Privileges{NoNewPrivileges: p.NoNewPrivileges, CredentialSpec: r.credentialSpec(at+".CredentialSpec", orZero(p.CredentialSpec))}
	if s := p.SELinuxContext; s != nil {
		out.SelinuxContext = &api.Privileges_SELinuxContext{Disable: s.Disable, User: s.User, Role: s.Role, Type: s.Type, Level: s.Level}
	}
	if s := p.Seccomp; s != nil {
		out.Seccomp = &api.Privileges_SeccompOpts{Mode: choose[api.Privileges_SeccompOpts_SeccompMode](r, at+".Seccomp.Mode", s.Mode), Profile: s.Profile}
	}
	if a := p.AppArmor; a != nil {
		out.Apparmor = &api.Privileges_AppArmorOpts{Mode: choose[api.Privileges_AppArmorOpts_AppArmorMode](r, at+".AppArmor.Mode", a.Mode)}
	}
	return out
}

func (r *reader) credentialSpec(at string, c swarm.CredentialSpec) *api.Privileges_CredentialSpec {
	r.atMostOne(at, "of Config, File and Registry", c.Config != "", c.File != "", c.Registry != "")
	switch {
	case c.Config != "":
		return &api.Privileges_CredentialSpec{Source: &api.Privileges_CredentialSpec_Config{Config: c.Config}}
	case c.File != "":
		return &api.Privileges_CredentialSpec{Source: &api.Privileges_CredentialSpec_File{File: c.File}}
	case c.Registry != "":
		return &api.Privileges_CredentialSpec{Source: &api.Privileges_CredentialSpec_Registry{Registry: c.Registry}}
	}
	return nil
}

func showFile(f *api.FileTarget) *swarm.SecretReferenceFileTarget {
	if f == nil {
		return nil
	}
	return &swarm.SecretReferenceFileTarget{Name: f.Name, UID: f.UID, GID: f.GID, Mode: os.FileMode(f.Mode)}
}

func readFile(f swarm.SecretReferenceFileTarget) *api.FileTarget {
	return &api.FileTarget{Name: f.Name, UID: f.UID, GID: f.GID, Mode: uint32(f.Mode)}
}

func showSecretReference(s *api.SecretReference) *swarm.SecretReference {
	return &swarm.SecretReference{SecretID: s.GetSecretID(), SecretName: s.GetSecretName(), File: showFile(s.GetFile())}
}

func (r *reader) secretReference(at string, p *swarm.SecretReference) *api.SecretReference {
	s := required(r, at, p)
	out := &api.SecretReference{SecretID: s.SecretID, SecretName: s.SecretName}
	if s.File != nil {
		out.Target = &api.SecretReference_File{File: readFile(*s.File)}
	}
	return out
}

func showConfigReference(c *api.ConfigReference) *swarm.ConfigReference {
	out := &swarm.ConfigReference{
		ConfigID: c.GetConfigID(), ConfigName: c.GetConfigName(), File: (*swarm.ConfigReferenceFileTarget)(showFile(c.GetFile())),
	}
	if c.GetRuntime() != nil {
		out.Runtime = &swarm.ConfigReferenceRuntimeTarget{}
	}
	return out
}

func (r *reader) configReference(at string, p *swarm.ConfigReference) *api.ConfigReference {
	c := required(r, at, p)
	r.atMostOne(at, "of File and Runtime", c.File != nil, c.Runtime != nil)
	out := &api.ConfigReference{ConfigID: c.ConfigID, ConfigName: c.ConfigName}
	switch {
	case c.File != nil:
		out.Target = &api.ConfigReference_File{File: readFile(swarm.SecretReferenceFileTarget(*c.File))}
	case c.Runtime != nil:
		out.Target = &api.ConfigReference_Runtime{Runtime: &api.RuntimeTarget{}}
	}
	return out
}
