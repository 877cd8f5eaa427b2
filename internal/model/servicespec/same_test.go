package servicespec_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/internal/model/servicespec"
)

func TestSpellings(t *testing.T) {
	zero, minute := types.DurationProto(0), types.DurationProto(time.Minute)
	bind := func(target string, o *api.Mount_BindOptions) *api.Mount {
		return &api.Mount{Source: "/a", Target: target, BindOptions: o}
	}
	tmpfs := func(options string) []*api.Mount {
		return []*api.Mount{{Type: api.Mount_TMPFS, TmpfsOptions: &api.Mount_TmpfsOptions{SizeBytes: 1, Options: options}}}
	}
	type c = api.ContainerSpec
	for name, pair := range map[string]struct {
		a, b c
		same bool
	}{
		"the default tag":        {c{Image: "nginx"}, c{Image: "docker.io/library/nginx:latest"}, true},
		"another tag":            {c{Image: "nginx"}, c{Image: "nginx:1"}, false},
		"another registry":       {c{Image: "nginx"}, c{Image: "example.com/library/nginx"}, false},
		"a digest":               {c{Image: "nginx"}, c{Image: "nginx:latest@sha256:1"}, false},
		"times of 0":             {c{Healthcheck: &api.HealthConfig{}}, c{Healthcheck: &api.HealthConfig{StartInterval: zero}}, true},
		"another time":           {c{Healthcheck: &api.HealthConfig{}}, c{Healthcheck: &api.HealthConfig{Interval: minute}}, false},
		"no grace period":        {c{}, c{StopGracePeriod: zero}, false},
		"no init":                {c{}, c{Init: &types.BoolValue{}}, false},
		"no tmpfs options":       {c{Mounts: tmpfs("")}, c{Mounts: tmpfs("null")}, true},
		"tmpfs options":          {c{Mounts: tmpfs("")}, c{Mounts: tmpfs(`[["noexec"]]`)}, false},
		"sorted variables":       {c{Env: []string{"B=1", "A=1"}}, c{Env: []string{"A=1", "B=1"}}, true},
		"a repeated variable":    {c{Env: []string{"A=2", "A=1"}}, c{Env: []string{"A=1", "A=2"}}, false},
		"sorted hosts":           {c{Hosts: []string{"::1 b", "::2 a"}}, c{Hosts: []string{"::2 a", "::1 b"}}, true},
		"a repeated host":        {c{Hosts: []string{"::1 a", "::2 b a"}}, c{Hosts: []string{"::2 b a", "::1 a"}}, false},
		"the order of arguments": {c{Args: []string{"a", "b"}}, c{Args: []string{"b", "a"}}, false},
		"sorted mounts": {
			c{Mounts: []*api.Mount{bind("/b/", nil), bind("/a", nil)}},
			c{Mounts: []*api.Mount{bind("/a", &api.Mount_BindOptions{Createmountpoint: true}), bind("/b", &api.Mount_BindOptions{})}},
			true,
		},
	} {
		a := &api.TaskSpec{Runtime: &api.TaskSpec_Container{Container: &pair.a}}
		b := &api.TaskSpec{Runtime: &api.TaskSpec_Container{Container: &pair.b}}
		beforeA, beforeB := a.Copy(), b.Copy()
		if got := servicespec.SameWork(a, b); got != pair.same || !a.Equal(beforeA) || !b.Equal(beforeB) {
			t.Errorf("%s: got %v, and the specs are now %v and %v", name, got, a, b)
		}
	}
}

func TestSamePorts(t *testing.T) {
	ports := func(targets ...uint32) *api.EndpointSpec {
		e := &api.EndpointSpec{}
		for _, target := range targets {
			e.Ports = append(e.Ports, &api.PortConfig{TargetPort: target})
		}
		return e
	}
	for _, c := range []struct {
		a, b *api.EndpointSpec
		same bool
	}{
		{nil, ports(), true},
		{nil, ports(80), false},
		{nil, &api.EndpointSpec{Mode: api.EndpointSpec_DNSRR}, false},
		{ports(80, 443), ports(443, 80), true},
		{ports(80, 443), ports(80, 444), false},
	} {
		if got := servicespec.SamePorts(c.a, c.b); got != c.same {
			t.Errorf("%v and %v: got %v", c.a, c.b, got)
		}
	}
}

func TestSameWork(t *testing.T) {
	spec := func(c api.ContainerSpec, r *api.ResourceRequirements) *api.TaskSpec {
		return &api.TaskSpec{Runtime: &api.TaskSpec_Container{Container: &c}, Resources: r}
	}
	for other, same := range map[*api.TaskSpec]bool{
		spec(api.ContainerSpec{Privileges: &api.Privileges{}, DNSConfig: &api.ContainerSpec_DNSConfig{}}, nil): true,
		spec(api.ContainerSpec{}, &api.ResourceRequirements{Limits: &api.Resources{}}):                         true,
		spec(api.ContainerSpec{Privileges: &api.Privileges{NoNewPrivileges: true}}, nil):                       false,
		spec(api.ContainerSpec{}, &api.ResourceRequirements{Limits: &api.Resources{NanoCPUs: 1}}):              false,
	} {
		before := other.Copy()
		if got := servicespec.SameWork(spec(api.ContainerSpec{}, nil), other); got != same || !other.Equal(before) {
			t.Errorf("%v: got %v, and it is now %v", before, got, other)
		}
	}
}

func TestSameWorkWithRestartPolicies(t *testing.T) {
	const always, onFailure = api.RestartPolicy_ANY, api.RestartPolicy_ON_FAILURE
	zero, second := &types.Duration{}, &types.Duration{Seconds: 1}
	for name, c := range map[string]struct {
		a, b *api.RestartPolicy
		want bool
	}{
		"a window of 0":      {&api.RestartPolicy{Condition: onFailure}, &api.RestartPolicy{Condition: onFailure, Window: zero}, true},
		"only a window of 0": {nil, &api.RestartPolicy{Condition: always, Window: zero}, true},
		"a window":           {nil, &api.RestartPolicy{Condition: always, Window: second}, false},
		"a delay of 0":       {nil, &api.RestartPolicy{Condition: always, Delay: zero}, false},
		"no restarts":        {nil, &api.RestartPolicy{Condition: api.RestartPolicy_NONE}, false},
	} {
		if got := servicespec.SameWork(&api.TaskSpec{Restart: c.a}, &api.TaskSpec{Restart: c.b}); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestSpelledOutDefaults(t *testing.T) {
	type c = api.ContainerSpec
	of := func(c c, restart *api.RestartPolicy) *api.TaskSpec {
		return &api.TaskSpec{Runtime: &api.TaskSpec_Container{Container: &c}, Restart: restart}
	}
	volume := func(d *api.Driver) *api.TaskSpec {
		m := &api.Mount{Type: api.Mount_VOLUME, Source: "data", VolumeOptions: &api.Mount_VolumeOptions{DriverConfig: d}}
		return of(c{Mounts: []*api.Mount{m}}, nil)
	}
	secret := func(name string) *api.TaskSpec {
		return of(c{Secrets: []*api.SecretReference{{Target: &api.SecretReference_File{File: &api.FileTarget{Name: name}}}}}, nil)
	}
	config := func(name string) *api.TaskSpec {
		return of(c{Configs: []*api.ConfigReference{{Target: &api.ConfigReference_File{File: &api.FileTarget{Name: name}}}}}, nil)
	}
	seccomp := func(mode api.Privileges_SeccompOpts_SeccompMode) *api.TaskSpec {
		return of(c{Privileges: &api.Privileges{
			Seccomp: &api.Privileges_SeccompOpts{Mode: mode}, Apparmor: &api.Privileges_AppArmorOpts{},
		}}, nil)
	}
	plain, five := of(c{}, nil), &types.Duration{Seconds: 5}
	unlimited := of(c{PidsLimit: -1}, nil)
	unlimited.Resources = &api.ResourceRequirements{MemorySwappiness: &types.Int64Value{Value: -1}}
	for name, pair := range map[string]struct {
		a, b *api.TaskSpec
		same bool
	}{
		"all that inspect fills in": {plain, &servicespec.WithDefaults(&api.Service{Spec: api.ServiceSpec{Task: *plain}}).Spec.Task, true},
		"the delay after a failure": {
			of(c{}, &api.RestartPolicy{Condition: api.RestartPolicy_ON_FAILURE}),
			of(c{}, &api.RestartPolicy{Condition: api.RestartPolicy_ON_FAILURE, Delay: five}), true,
		},
		"no restarts":          {plain, of(c{}, &api.RestartPolicy{Condition: api.RestartPolicy_NONE, Delay: five}), false},
		"another grace period": {plain, of(c{StopGracePeriod: five}, nil), false},
		"the image's check":    {plain, of(c{Healthcheck: &api.HealthConfig{Interval: &types.Duration{}}}, nil), true},
		"no limits":            {plain, unlimited, true},
		"the default profiles": {plain, seccomp(api.Privileges_SeccompOpts_DEFAULT), true},
		"no profile":           {plain, seccomp(api.Privileges_SeccompOpts_UNCONFINED), false},
		"the driver local":     {volume(nil), volume(&api.Driver{Name: "local"}), true},
		"another driver":       {volume(nil), volume(&api.Driver{Name: "nfs"}), false},
		"options":              {volume(nil), volume(&api.Driver{Name: "local", Options: map[string]string{"o": "bind"}}), false},
		"the path of a secret": {secret("key"), secret("/run/secrets/key"), true},
		"a secret elsewhere":   {secret("key"), secret("/key"), false},
		"the path of a config": {config("key"), config("/key"), true},
		"the image's signal":   {plain, of(c{StopSignal: "SIGTERM"}, nil), false},
	} {
		beforeA, beforeB := pair.a.Copy(), pair.b.Copy()
		if got := servicespec.SameWork(pair.a, pair.b); got != pair.same || !pair.a.Equal(beforeA) || !pair.b.Equal(beforeB) {
			t.Errorf("%s: got %v, and the specs are now %v and %v", name, got, pair.a, pair.b)
		}
	}
}

// Digests are stored. If that of a spec changed, a rollback would repeat a job that has completed.
func TestDigestsKeepDefaults(t *testing.T) {
	spec := &api.TaskSpec{
		Runtime: &api.TaskSpec_Container{Container: &api.ContainerSpec{Image: "migrate", StopGracePeriod: &types.Duration{Seconds: 10}}},
		Restart: &api.RestartPolicy{Condition: api.RestartPolicy_ANY, Delay: &types.Duration{Seconds: 5}},
	}
	const released = "ac885bc1d77041ff7a7051ef26b71b2e"
	work, err := servicespec.WorkDigest(spec)
	if got := fmt.Sprintf("%x %x", work, servicespec.TaskDigest(spec)); got != released+" "+released || err != nil {
		t.Errorf("got %s, %v, want %s twice", got, err, released)
	}
}
