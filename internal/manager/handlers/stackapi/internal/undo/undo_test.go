package undo

import (
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
)

// spec makes a service from words such as "image=app:1 env=A=1 mount=data:/data".
func spec(text string) *api.ServiceSpec {
	c := &api.ContainerSpec{}
	s := &api.ServiceSpec{
		Task: api.TaskSpec{Runtime: &api.TaskSpec_Container{Container: c}},
		Mode: &api.ServiceSpec_Replicated{Replicated: &api.ReplicatedService{Replicas: 1}},
	}
	for word := range strings.FieldsSeq(text) {
		key, value, _ := strings.Cut(word, "=")
		first, second, _ := strings.Cut(value, ":")
		n, _ := strconv.ParseUint(first, 10, 16)
		m, _ := strconv.ParseUint(second, 10, 16)
		restart := func() *api.RestartPolicy {
			if s.Task.Restart == nil {
				s.Task.Restart = &api.RestartPolicy{Condition: api.RestartPolicy_ANY}
			}
			return s.Task.Restart
		}
		map[string]func(){
			"image":    func() { c.Image = value },
			"arg":      func() { c.Args = append(c.Args, value) },
			"env":      func() { c.Env = append(c.Env, value) },
			"replicas": func() { s.GetReplicated().Replicas = n },
			"delay":    func() { restart().Delay = &types.Duration{Seconds: int64(n), Nanos: int32(m)} },
			"attempts": func() { restart().MaxAttempts = n },
			"log":      func() { s.Task.LogDriver = &api.Driver{Name: first, Options: map[string]string{second: "1"}} },
			"mount":    func() { c.Mounts = append(c.Mounts, &api.Mount{Type: api.Mount_VOLUME, Source: first, Target: second}) },
			"label": func() {
				s.Annotations.Labels = cloneMap(s.Annotations.Labels)
				s.Annotations.Labels[first] = second
			},
			"on": func() {
				s.Task.Placement = &api.Placement{Constraints: append(s.Task.Placement.GetConstraints(), value)}
			},
			"port": func() {
				port := &api.PortConfig{PublishedPort: uint32(n), TargetPort: uint32(m)}
				s.Endpoint = &api.EndpointSpec{Ports: append(s.Endpoint.GetPorts(), port)}
			},
			"secret": func() { c.Secrets = append(c.Secrets, &api.SecretReference{SecretName: first, SecretID: second}) },
		}[key]()
	}
	return s
}

// stack makes a state from services and names of secrets, such as "db: mount=data:/data; web: image=a; key=1".
func stack(text string) *api.StackState {
	s := clone(nil)
	for part := range strings.SplitSeq(text, ";") {
		if name, words, isService := strings.Cut(strings.TrimSpace(part)+" ", ": "); isService {
			s.Services[name] = spec(words)
		} else if name, id, isName := strings.Cut(strings.TrimSpace(part), "="); isName {
			s.Secrets[name] = id
		}
	}
	return s
}

func wantState(t *testing.T, got *api.StackState, want string) {
	t.Helper()
	if c := Between(got, stack(want)); len(c.Before.Services)+len(c.After.Services) > 0 || !maps.Equal(c.Before.Secrets, c.After.Secrets) {
		t.Errorf("got  %v\nwant %v", c.Before, c.After)
	}
}

func TestFields(t *testing.T) {
	for name, c := range map[string][4]string{ // before, after, now, and what is wanted
		"an unchanged field stays":   {"image=a", "image=b", "image=b replicas=3", "image=a replicas=3"},
		"a later value goes back":    {"image=a", "image=b", "image=c", "image=a"},
		"another spelling":           {"image=a env=A=1", "image=a:latest env=A=2", "image=c env=A=2", "image=c env=A=1"},
		"variables":                  {"env=A=1 env=B=1", "env=A=2 env=C=1", "env=A=3 env=C=1 env=D=1", "env=A=1 env=B=1 env=D=1"},
		"labels":                     {"label=a:1 label=b:1", "label=a:2 label=c:1", "label=c:1 label=d:1", "label=a:1 label=b:1 label=d:1"},
		"ports":                      {"port=80:80", "port=80:81 port=90:90", "port=80:82 port=90:90 port=70:70", "port=80:80 port=70:70"},
		"constraints":                {"on=id==1", "on=id==2", "on=id==3 on=a!=b", "on=id==1 on=a!=b"},
		"arguments are one field":    {"arg=a", "arg=b", "arg=b arg=c", "arg=a"},
		"a duration is one field":    {"delay=1", "delay=2", "delay=2:5", "delay=1"},
		"a driver and its options":   {"log=a:x", "log=b:x", "log=b:y", "log=a:x"},
		"a missing section":          {"", "delay=9", "delay=9 attempts=3", "attempts=3"},
		"a mount":                    {"mount=a:/a", "mount=b:/a", "mount=b:/a/ mount=c:/c", "mount=a:/a mount=c:/c"},
		"a later mount stays":        {"mount=a:/a", "mount=b:/a", "mount=c:/a", "mount=c:/a"},
		"a mount that was added":     {"", "mount=b:/a", "mount=b:/a mount=c:/c", "mount=c:/c"},
		"a mount that was removed":   {"mount=a:/a", "", "mount=c:/a", "mount=c:/a"},
		"a later secret stays":       {"image=a secret=key:1", "image=b secret=key:2", "image=b secret=key:3", "image=a secret=key:3"},
		"it is back at that already": {"image=a mount=a:/a", "image=b mount=b:/a", "image=a mount=a:/a", "image=a mount=a:/a"},
	} {
		t.Run(name, func(t *testing.T) {
			wantState(t, TakeBack(Between(stack("s: "+c[0]), stack("s: "+c[1])), stack("s: "+c[2])), "s: "+c[3])
		})
	}
}

func TestObjects(t *testing.T) {
	for name, c := range map[string][4]string{
		"created and removed":    {"a: image=a", "b: image=b", "b: image=c; c: image=c", "a: image=a; c: image=c"},
		"removed by hand":        {"a: image=a; b:", "a: image=b; b:", "", "a: image=a"},
		"restored by hand":       {"a: image=a", "", "a: image=b", "a: image=b"},
		"a rename":               {"a: image=a mount=v:/v", "b: image=b mount=v:/v", "b: image=b mount=w:/v", "a: image=a mount=w:/v"},
		"no rename":              {"a: mount=v:/v", "b: mount=u:/v", "b: mount=w:/v", "a: mount=v:/v"},
		"a name":                 {"a: secret=key:1; key=1", "a: secret=key:2; key=2", "a: secret=key:2; key=2", "a: secret=key:1; key=1"},
		"a name that is rotated": {"a: secret=key:1; key=1", "key=2", "key=3", "a: secret=key:3; key=3"},
	} {
		t.Run(name, func(t *testing.T) {
			changes, now := Between(stack(c[0]), stack(c[1])), stack(c[2])
			stored := changes.Copy()
			back := TakeBack(changes, now)
			wantState(t, back, c[3])
			wantState(t, TakeBack(changes, back), c[3]) // an automatic rollback may do a part first, and then all
			if !changes.Equal(stored) || !now.Equal(stack(c[2])) {
				t.Error("an argument was changed")
			}
		})
	}
}

func TestKeepUsedMounts(t *testing.T) {
	before, later := stack("s: mount=a:/a mount=b:/b"), stack("s: mount=used:/a mount=other:/b mount=used:/c; new: mount=used:/a")
	kept := KeepUsedMounts(before, later.Services, func(_ string, m *api.Mount) bool { return m.Source == "used" })
	wantState(t, kept, "s: mount=used:/a mount=b:/b mount=used:/c")
	wantState(t, before, "s: mount=a:/a mount=b:/b")
}

func TestKeepRunning(t *testing.T) {
	c := Between(stack("file: replicas=0; hand: replicas=0; removed: replicas=0"), stack("file: replicas=2; hand: replicas=2"))
	inFile := map[string]uint64{"hand": 1, "removed": 3}
	wantState(t, KeepRunning(c, func(name string) uint64 { return inFile[name] }), "file: replicas=0; hand: replicas=2; removed: replicas=3")
}

// mergeMap knows only maps of texts.
func TestMapsOfSpecsHaveTexts(t *testing.T) {
	oneofs := []any{api.ContainerSpec{}, api.GenericRuntimeSpec{}, api.ReplicatedJob{}}
	open := []reflect.Type{reflect.TypeFor[api.ServiceSpec](), reflect.TypeFor[api.NetworkSpec]()}
	for _, m := range oneofs {
		open = append(open, reflect.TypeOf(m))
	}
	for i := 0; i < len(open); i++ {
		switch typ := open[i]; typ.Kind() {
		case reflect.Map:
			if typ != reflect.TypeFor[map[string]string]() {
				t.Errorf("a spec has a %v", typ)
			}
		case reflect.Pointer:
			open = append(open, typ.Elem())
		case reflect.Struct:
			for field := range typ.Fields() {
				if !slices.Contains(open, field.Type) {
					open = append(open, field.Type)
				}
			}
		default:
		}
	}
}
