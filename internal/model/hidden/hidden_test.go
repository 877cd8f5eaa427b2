package hidden

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/model/kinds"
)

const password = "hunter2"

func showsShop(stack string) bool { return stack == "shop" }

func specIn(stack string) *api.ServiceSpec {
	return &api.ServiceSpec{
		Annotations: api.Annotations{Labels: map[string]string{kinds.StackLabel: stack}},
		Task:        api.TaskSpec{Runtime: &api.TaskSpec_Container{Container: &api.ContainerSpec{Env: []string{"A=" + password}}}},
	}
}

// plant puts the password into each text below v, one at a time, and calls check with the field's name.
func plant(v reflect.Value, name string, check func(name string)) {
	defer v.SetZero()

	switch v.Kind() {
	case reflect.String:
		v.SetString("A=" + password)
		check(name)
	case reflect.Map:
		v.Set(reflect.ValueOf(map[string]string{"key": password}))
		check(name)
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		plant(v.Elem(), name, check)
	case reflect.Slice:
		if v.Type().Elem().Kind() == reflect.Uint8 {
			v.SetBytes([]byte(password))
			check(name)
			return
		}
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		plant(v.Index(0), name, check)
	case reflect.Struct:
		for f, value := range v.Fields() {
			if value.Kind() == reflect.Interface {
				plantInOneof(v, value, check)
			} else if !strings.HasPrefix(f.Name, "XXX_") {
				plant(value, v.Type().Name()+"."+f.Name, check)
			}
		}
	}
}

func plantInOneof(message, oneof reflect.Value, check func(name string)) {
	defer oneof.SetZero()

	wrappers, _ := message.Addr().Interface().(interface{ XXX_OneofWrappers() []any })
	for _, w := range wrappers.XXX_OneofWrappers() {
		if choice := reflect.New(reflect.TypeOf(w).Elem()); choice.Type().AssignableTo(oneof.Type()) {
			oneof.Set(choice)
			plant(choice.Elem(), "", check)
		}
	}
}

// Each text of a spec is either hidden and cannot be written back, or is known to be public.
func TestEachTextOfASpec(t *testing.T) {
	public := strings.Fields(`
		Annotations.Labels Annotations.Name IndexEntry.Key IndexEntry.Val ContainerSpec.Labels Mount_VolumeOptions.Labels
		ContainerSpec.Image ContainerSpec.Hostname ContainerSpec.Dir ContainerSpec.User ContainerSpec.Groups ContainerSpec.StopSignal
		ContainerSpec.Hosts ContainerSpec.Sysctls ContainerSpec.CapabilityAdd ContainerSpec.CapabilityDrop ContainerSpec_Ulimit.Name
		ContainerSpec_DNSConfig.Nameservers ContainerSpec_DNSConfig.Options ContainerSpec_DNSConfig.Search
		Privileges_CredentialSpec_Config.Config Privileges_CredentialSpec_File.File Privileges_CredentialSpec_Registry.Registry
		Privileges_SELinuxContext.Level Privileges_SELinuxContext.Role Privileges_SELinuxContext.Type Privileges_SELinuxContext.User
		Privileges_SeccompOpts.Profile Mount.Source Mount.Target Mount_VolumeOptions.Subpath Driver.Name
		ConfigReference.ConfigID ConfigReference.ConfigName SecretReference.SecretID SecretReference.SecretName
		FileTarget.GID FileTarget.Name FileTarget.UID ResourceReference.ResourceID GenericRuntimeSpec.Kind NetworkAttachmentSpec.ContainerID
		NetworkAttachmentConfig.Addresses NetworkAttachmentConfig.Aliases NetworkAttachmentConfig.DriverAttachmentOpts
		NetworkAttachmentConfig.Target PortConfig.Name Placement.Constraints Platform.Architecture Platform.Os SpreadOver.SpreadDescriptor
		DiscreteGenericResource.Kind NamedGenericResource.Kind NamedGenericResource.Value Dependency.Service Schedule.Cron Schedule.TimeZone
		VolumeSpec.Group VolumeAccessMode_MountVolume.FsType VolumeSecret.Key VolumeSecret.Secret Topology.Segments`)
	public = append(public, "ContainerSpec_PullOptions.RegistryAuth") // the kind removes it for everybody

	request := &holdfast.DeployRequest{Services: make([]api.ServiceSpec, 1), Volumes: make([]api.VolumeSpec, 1)}
	check := func(name string) {
		shown := &holdfast.DeployRequest{Services: []api.ServiceSpec{*request.Services[0].Copy()}}
		shown.Volumes = []api.VolumeSpec{*request.Volumes[0].Copy()}
		Replace(shown, "", showsShop)
		data, err := shown.Marshal()
		if err != nil {
			t.Fatal(err)
		}

		isPublic := slices.Contains(public, name)
		if isVisible := strings.Contains(string(data), password); isVisible != isPublic {
			t.Errorf("%s: visible is %v; list the field either in fieldsOf or in this test", name, isVisible)
		}
		if err := Check(shown); errkind.Is(err, errkind.Invalid) == isPublic {
			t.Errorf("%s: writing it back gives %v", name, err)
		}
		if err := Check(request); err != nil {
			t.Errorf("%s: the real value gives %v", name, err)
		}
	}
	plant(reflect.ValueOf(&request.Services[0]).Elem(), "", check)
	plant(reflect.ValueOf(&request.Volumes[0]).Elem(), "", check)
}

func TestNamesStay(t *testing.T) {
	mounts := func(option string) []*api.Mount {
		driver := &api.Driver{Options: map[string]string{"type": "cifs", "o": option}}
		return []*api.Mount{{VolumeOptions: &api.Mount_VolumeOptions{DriverConfig: driver}}}
	}
	got := &api.ContainerSpec{
		Env: []string{"A=b=c", "EMPTY=", "UNSET"}, Args: []string{"-p", password}, Labels: map[string]string{"tier": "db"},
		Healthcheck: &api.HealthConfig{Test: []string{"CMD", "ping", password}}, Mounts: mounts(password),
	}
	want := &api.ContainerSpec{
		Env: []string{"A=" + Mark, "EMPTY=" + Mark, "UNSET"}, Args: []string{Mark}, Labels: map[string]string{"tier": "db"},
		Healthcheck: &api.HealthConfig{Test: []string{"CMD", Mark}}, Mounts: mounts(Mark),
	}
	Replace(got, "", showsShop)
	if diff := cmp.Diff(want.String(), got.String()); diff != "" {
		t.Error(diff)
	}
}

func TestOwners(t *testing.T) {
	const failure = "task 1: exec: " + password
	taskIn := func(stack string) *api.Task {
		return &api.Task{Spec: specIn(stack).Task, ServiceAnnotations: specIn(stack).Annotations}
	}
	versionIn := func(stack string) *holdfast.Version {
		o := &holdfast.Object{}
		o.SetValue(&api.Service{Spec: api.ServiceSpec{Annotations: specIn(stack).Annotations}})
		return &holdfast.Version{Object: o, Outcome: &holdfast.VersionOutcome{Reason: failure}}
	}

	for name, c := range map[string]struct {
		message   interface{ String() string }
		stack     string
		isVisible bool
	}{
		"a service of the stack":     {&api.Service{Spec: *specIn("shop")}, "", true},
		"a service of another stack": {&api.Service{Spec: *specIn("bank")}, "shop", false},
		"a service without a stack":  {&api.Service{Spec: *specIn("")}, "shop", false},
		"a task of the stack":        {taskIn("shop"), "", true},
		"a task of another stack":    {taskIn("bank"), "", false},
		"an outcome in the stack":    {versionIn("shop"), "", true},
		"an outcome in another one":  {versionIn("bank"), "", false},
		"the stack's Compose file":   {&holdfast.GetReleaseResponse{Compose: password}, "shop", true},
		"another Compose file":       {&holdfast.GetReleaseResponse{Compose: password}, "bank", false},
		"the stack's failure":        {&holdfast.Stack{Name: "shop", Release: &holdfast.Release{Failure: failure}}, "", true},
		"another stack's failure":    {&holdfast.Stack{Name: "bank", Release: &holdfast.Release{Failure: failure}}, "", false},
		"the digest of a spec":       {&api.Service{FailedCanary: []byte(password)}, "", false},
		"the digest of a job's spec": {&api.JobRun{SpecDigest: []byte(password)}, "", false},
		"specs in a map":             {&api.StackState{Services: map[string]*api.ServiceSpec{"db": specIn("bank")}}, "", false},
		"the options of a network":   {&api.Network{DriverState: &api.Driver{Options: map[string]string{"a": password}}}, "", true},
		"the specs before a move into the stack": {&api.Service{
			Spec: api.ServiceSpec{Annotations: specIn("shop").Annotations}, PreviousSpec: specIn("bank"),
			RolledOut: &api.RolledOut{Task: &specIn("bank").Task},
		}, "", false},
	} {
		Replace(c.message, c.stack, showsShop)
		if got := c.message.String(); strings.Contains(got, password) != c.isVisible {
			t.Errorf("%s: got %s", name, got)
		}
	}
}

func TestErrorsOfTasks(t *testing.T) {
	const same = ""
	for text, want := range map[string]string{
		"task: non-zero exit (1)":                                    same,
		"task: non-zero exit (137): dockerexec: unhealthy container": same,
		"No such image: example/app:1":                               same,
		"invalid environment variable: =hunter2":                     "invalid environment variable: " + Mark,
		`starting container failed: exec: "db -phunter2": not found`: "starting container failed: " + Mark,
		"syslog-address should be proto://address, got hunter2":      Mark,
		`bad value "hunter2": No such image`:                         Mark,
	} {
		if want == same {
			want = text
		}
		task := &api.Task{Spec: specIn("bank").Task, Status: api.TaskStatus{State: api.TaskState_FAILED, Err: text}}
		if Replace(task, "", showsShop); task.Status.Err != want {
			t.Errorf("%q becomes %q, want %q", text, task.Status.Err, want)
		}
	}

	for name, task := range map[string]*api.Task{
		"the managers have written it": {Spec: specIn("bank").Task, Status: api.TaskStatus{State: api.TaskState_PENDING}},
		"the task has no values":       {Status: api.TaskStatus{State: api.TaskState_FAILED}},
	} {
		task.Status.Err = "it waits: for db"
		if Replace(task, "", showsShop); task.Status.Err != "it waits: for db" {
			t.Errorf("%s: got %q", name, task.Status.Err)
		}
	}
}

func TestReports(t *testing.T) {
	const harmless = "paused: task web.1 on n1: task: non-zero exit (1); see: ctl service ps"
	for text, want := range map[string]string{
		"update completed": "update completed",
		harmless:           harmless,
		"web: task: non-zero exit (1); db: exec: hunter2":  "web: task: non-zero exit (1); db: " + Mark,
		"db: exec: hun;ter2; web: task: non-zero exit (1)": "db: " + Mark,
	} {
		if got := cutReport(text); got != want {
			t.Errorf("%q becomes %q, want %q", text, got, want)
		}
	}
}
