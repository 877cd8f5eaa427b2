package convert

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strings"
	"testing"

	gocmp "github.com/google/go-cmp/cmp"
	"github.com/moby/moby/api/types/container"
	"github.com/moby/moby/api/types/swarm"
	"pgregory.net/rapid"

	"holdfast/api"
)

func pick[T any](t *rapid.T, among ...T) T { return rapid.SampledFrom(among).Draw(t, "") }

// generate makes a message without regard to the rules: with unknown fields and enum values, bad addresses and huge numbers.
func generate[T any](t *rapid.T) *T {
	m := new(T)
	fill(t, reflect.ValueOf(m).Elem())
	return m
}

func fill(t *rapid.T, v reflect.Value) {
	switch v.Kind() {
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		if pick(t, true, true, true, false) {
			fill(t, v.Elem())
		}
	case reflect.Struct:
		for f, field := range v.Fields() {
			switch {
			case pick(t, false, false, true):
			case f.Name == "XXX_unrecognized":
				field.SetBytes([]byte{0xf8, 0x7f, 1})
			case field.Kind() == reflect.Interface:
				cases := v.Addr().Interface().(interface{ XXX_OneofWrappers() []any }).XXX_OneofWrappers() //nolint:errcheck // every message with a oneof has it
				field.Set(reflect.New(reflect.TypeOf(pick(t, cases...)).Elem()))
				fill(t, field.Elem().Elem().Field(0))
			case !strings.HasPrefix(f.Name, "XXX_"):
				fill(t, field)
			}
		}
	case reflect.Slice:
		for i := range pick(t, 1, 2, 3) {
			v.Set(reflect.Append(v, reflect.Zero(v.Type().Elem())))
			if pick(t, true, true, true, false) {
				fill(t, v.Index(i))
			}
		}
	case reflect.Map:
		if m, ok := v.Addr().Interface().(*map[string]string); ok {
			*m = map[string]string{pick(t, "k", "l"): pick(t, "v", "")}
		}
	case reflect.String:
		v.SetString(pick(t, "a", "b", "10.0.0.1", "10.0.0.1/24", "0:0::1", "\xff", `[ ["noexec"] ]`))
	case reflect.Bool:
		v.SetBool(true)
	case reflect.Float32:
		v.SetFloat(pick(t, 0.1, math.Inf(1)))
	default:
		v.Set(reflect.ValueOf(pick[int64](t, 1, 2, 99, -1, math.MaxInt64)).Convert(v.Type()))
	}
}

func generateSpec(t *rapid.T) *api.ServiceSpec {
	s := generate[api.ServiceSpec](t)
	s.Task.Runtime = &api.TaskSpec_Container{Container: generate[api.ContainerSpec](t)}
	return s
}

// viaJSON returns what the other side decodes.
func viaJSON[T any](t rapid.TB, value any) *T {
	t.Helper()
	text, err := json.Marshal(value)
	if err != nil {
		t.Fatal(err)
	}
	out := new(T)
	if err := json.Unmarshal(text, out); err != nil {
		t.Fatal(err)
	}
	return out
}

func inspect(t rapid.TB, s *api.ServiceSpec, v Version) *DockerServiceSpec {
	return &viaJSON[DockerService](t, Service(&api.Service{Spec: *s}, v)).Spec
}

// update is ServiceSpec for input that is valid, and checks that its arguments stay as they are.
func update(t rapid.TB, in *DockerServiceSpec, stored *api.ServiceSpec, v Version) *api.ServiceSpec {
	t.Helper()
	inBefore, storedBefore := viaJSON[any](t, in), stored.Copy()
	got, err := ServiceSpec(in, stored, v)
	if err != nil {
		t.Fatal(err)
	}
	if !stored.Equal(storedBefore) || !reflect.DeepEqual(inBefore, viaJSON[any](t, in)) {
		t.Fatal("an argument was changed")
	}
	return got
}

// toggle may add a part that means nothing, or drop it.
func toggle[T any](t *rapid.T, part **T, empty T) {
	if *part == nil || reflect.DeepEqual(**part, empty) {
		*part = pick(t, *part, nil, &empty)
	}
}

func TestScalingChangesNothingElse(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		stored, v := generateSpec(t), Version(rapid.IntRange(int(Oldest), int(Newest)).Draw(t, "version"))
		in := inspect(t, stored, v)
		if got := update(t, in, stored, v); !got.Equal(stored) {
			t.Fatalf("untouched:\n got %v\nwant %v", got, stored)
		}
		task, want := &in.TaskTemplate, stored.Copy()
		toggle(t, &in.EndpointSpec, swarm.EndpointSpec{Mode: "vip"})
		toggle(t, &task.Resources, swarm.ResourceRequirements{})
		toggle(t, &cmp.Or(task.Resources, &swarm.ResourceRequirements{}).Limits, swarm.Limit{})
		toggle(t, &cmp.Or(task.Resources, &swarm.ResourceRequirements{}).Reservations, swarm.Resources{})
		toggle(t, &task.RestartPolicy, swarm.RestartPolicy{})
		toggle(t, &task.Placement, swarm.Placement{})
		toggle(t, &task.LogDriver, swarm.Driver{})
		toggle(t, &task.ContainerSpec.DNSConfig, swarm.DNSConfig{})
		toggle(t, &task.ContainerSpec.Privileges, swarm.Privileges{})
		toggle(t, &task.ContainerSpec.Healthcheck, container.HealthConfig{})
		if r := want.GetReplicated(); r != nil {
			r.Replicas, *in.Mode.Replicated.Replicas = 7, 7
		}
		if got := update(t, in, stored, v); !got.Equal(want) {
			t.Fatalf("scaled:\n got %v\nwant %v", got, want)
		}
	})
}

// settings lists the values in decoded JSON that are no defaults.
func settings(at string, value any) (out []string) {
	switch v := value.(type) {
	case map[string]any:
		for key, part := range v {
			out = append(out, settings(at+"."+key, part)...)
		}
	case []any:
		for _, part := range v {
			out = append(out, settings(at, part)...)
		}
	default:
		defaults := []any{nil, "", 0.0, false, "default", "vip", "tcp", "ingress", "bind", "rprivate", "any", "pause", "stop-first"}
		if text := fmt.Sprint(at, "=", v); !slices.Contains(defaults, v) && !strings.HasSuffix(text, "Parallelism=1") {
			out = append(out, text)
		}
	}
	slices.Sort(out)
	return out
}

func TestEveryChangeArrives(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		stored, in := generateSpec(t), inspect(t, generateSpec(t), Newest)
		stored.Networks = nil // their removal counts as a forced update
		got := inspect(t, update(t, in, stored, Newest), Newest)
		if diff := gocmp.Diff(settings("", *viaJSON[any](t, in)), settings("", *viaJSON[any](t, got))); diff != "" {
			t.Fatal(diff)
		}
	})
}

func TestUntouchedClusterSpecStays(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		stored := generate[api.ClusterSpec](t)
		for _, body := range []string{"", "{}", "null", `{"Labels":null,"Raft":{"ElectionTick":0,"KeepOldSnapshots":null}}`} {
			if got, err := ClusterSpec([]byte(body), stored); err != nil || !got.Equal(stored) {
				t.Fatalf("%s: got %v, %v, want %v", body, got, err, stored)
			}
		}
	})
}

func TestClientsCanDecodeAnyObject(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		cluster := generate[api.Cluster](t)
		viaJSON[swarm.Service](t, ServiceWithDefaults(generate[api.Service](t), Oldest))
		viaJSON[swarm.Task](t, Task(generate[api.Task](t)))
		viaJSON[swarm.Node](t, Node(generate[api.Node](t), cluster))
		viaJSON[swarm.Swarm](t, Swarm(cluster))
		viaJSON[any](t, Network(generate[api.Network](t)))
	})
}

func FuzzSpecs(f *testing.F) {
	f.Add(`{"TaskTemplate":{"ContainerSpec":{"Mounts":[null,{"Target":"/a"}]},"Placement":{"Preferences":[null]}},"Networks":[null]}`, 24)
	f.Add(`{"Labels":{"a":"b"},"CAConfig":{"ExternalCAs":[{}]}}`, 57)
	f.Fuzz(func(t *testing.T, body string, v int) {
		if once, err := ClusterSpec([]byte(body), &api.ClusterSpec{}); err == nil {
			if twice, err := ClusterSpec([]byte(body), once); err != nil || !twice.Equal(once) {
				t.Errorf("sent again: %v, %v, want %v", twice, err, once)
			}
		}
		var in DockerServiceSpec
		if json.Unmarshal([]byte(body), &in) != nil {
			return
		}
		if once, err := ServiceSpec(&in, nil, Version(v)); err == nil {
			if twice := update(t, inspect(t, once, Version(v)), once, Version(v)); !twice.Equal(once) {
				t.Errorf("sent back: %v, want %v", twice, once)
			}
		}
	})
}
