package convert

import (
	"cmp"
	"encoding/json"
	"errors"
	"reflect"
	"strings"
	"testing"

	"github.com/gogo/protobuf/proto"
	"github.com/moby/moby/api/types/network"
	"github.com/moby/moby/api/types/swarm"

	"holdfast/api"
	"holdfast/errkind"
)

// parse reads a message in protobuf's text format.
func parse[T any](t *testing.T, text string) *T {
	t.Helper()
	m := new(T)
	if err := proto.UnmarshalText(text, any(m).(proto.Message)); err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return m
}

// request decodes fields over the smallest valid spec.
func request(t *testing.T, fields string) *DockerServiceSpec {
	return viaJSON[DockerServiceSpec](t, json.RawMessage(`{"TaskTemplate":{"ContainerSpec":{}},`+cmp.Or(fields, `"Name":""`)+`}`))
}

func inContainer(fields string) string { return `"TaskTemplate":{"ContainerSpec":{` + fields + `}}` }

func TestUpdate(t *testing.T) {
	const (
		plain  = `task{container{}} `
		bind   = `mounts{target:"/b" bind_options{createmountpoint:true}} `
		volume = `mounts{target:"/v" type:VOLUME volume_options{subpath:"s"}} `
		newer  = `task{container{pidsLimit:5 tty:true privileges{no_new_privileges:true}} resources{swap_bytes{}} placement{max_replicas:2}}`
	)
	c := func(fields string) string { return `task{container{` + fields + `}}` }
	for _, tc := range []struct {
		name               string
		v                  Version
		stored, sent, want string // no want: as stored
	}{
		{"own fields", 57, plain + `rebalance:true depends_on{service:"db"}`, inContainer(`"Dir":"/"`), c(`dir:"/"`) + `rebalance:true depends_on{service:"db"}`},
		{"own field in a removed part", 57, plain + `update{parallelism:3 progress_deadline{}}`, ``, plain + `update{parallelism:1 progress_deadline{}}`},
		{"all at once", 57, plain, `"UpdateConfig":{}`, plain + `update{}`},
		{"never restart", 57, plain, `"TaskTemplate":{"RestartPolicy":{"Condition":"none"}}`, `task{container{} restart{}}`},
		{"zeros that are choices", 57, plain, inContainer(`"Init":false,"StopGracePeriod":0`), c(`init{} stop_grace_period{}`)},
		{"old client keeps", 24, newer, ``, ``},
		{"new client removes", 52, newer, ``, plain},
		{"old client sends more", 24, c(`oom_score_adj:1`), inContainer(`"TTY":true,"OomScoreAdj":2`), c(`tty:true oom_score_adj:1`)},
		{"old client and a job", 40, plain + `global_job{}`, `"Mode":{}`, ``},
		{
			"old client and new cases", 39, c(`configs{config_id:"c" runtime{}} privileges{credential_spec{config:"c"}}`),
			inContainer(`"Configs":[{"ConfigID":"c"}],"Privileges":{"CredentialSpec":{}}`), ``,
		},
		{"mounts by target", 41, c(bind + volume), inContainer(`"Mounts":[{"Target":"/v","Type":"volume"}]`), c(volume)},
		{"mounts sorted", 41, c(bind + volume), inContainer(`"Mounts":[{"Target":"/v","Type":"volume"},{"Target":"/b"}]`), ``},
		{"mount of another type", 41, c(volume), inContainer(`"Mounts":[{"Target":"/v"}]`), c(`mounts{target:"/v"}`)},
		{"credentials, same image", 57, c(`pull_options{registry_auth:"x"}`), ``, ``},
		{"credentials, other image", 57, c(`pull_options{registry_auth:"x"}`), inContainer(`"Image":"i"`), c(`image:"i"`)},
		{"old networks untouched", 57, plain + `networks{target:"a"}`, `"TaskTemplate":{"Networks":[{"Target":"a"}]}`, ``},
		{"old networks changed", 43, plain + `networks{target:"a"}`, `"Networks":[{"Target":"b"}]`, `task{container{} networks{target:"b"}}`},
		{"old networks removed", 57, plain + `networks{target:"a"}`, ``, `task{container{} force_update:1}`},
		{"old networks too late", 44, plain, `"Networks":[{"Target":"b"}]`, ``},
		{
			"networks in both places", 24, `task{container{} networks{target:"a"}}`,
			`"Networks":[{"Target":"b"}],"TaskTemplate":{"Networks":[{"Target":"a"}]}`, `task{container{} networks{target:"b"}}`,
		},
	} {
		t.Run(tc.name, func(t *testing.T) {
			stored, want := parse[api.ServiceSpec](t, tc.stored), parse[api.ServiceSpec](t, cmp.Or(tc.want, tc.stored))
			if stored.Mode == nil {
				stored.Mode = &api.ServiceSpec_Replicated{Replicated: &api.ReplicatedService{Replicas: 1}}
				want.Mode = stored.Mode
			}
			if got := update(t, request(t, tc.sent), stored, tc.v); !got.Equal(want) {
				t.Errorf("\n got %v\nwant %v", got, want)
			}
		})
	}
}

func TestAdditionsExist(t *testing.T) {
	left := additions()
	var visit func(reflect.Type)
	visit = func(typ reflect.Type) {
		switch typ.Kind() {
		case reflect.Pointer, reflect.Slice:
			visit(typ.Elem())
		case reflect.Struct:
			for f := range typ.Fields() {
				delete(left, typ.Name()+"."+f.Name)
				visit(f.Type)
			}
			if m, ok := reflect.New(typ).Interface().(interface{ XXX_OneofWrappers() []any }); ok {
				for _, c := range m.XXX_OneofWrappers() {
					delete(left, reflect.TypeOf(c).Elem().Name())
					visit(reflect.TypeOf(c))
				}
			}
		}
	}
	if visit(reflect.TypeFor[api.ServiceSpec]()); len(left) > 0 {
		t.Errorf("not in a service's spec: %v", left)
	}
}

func TestRefusals(t *testing.T) {
	const c = "TaskTemplate.ContainerSpec"
	second := func(_ any, err error) error { return err }
	service := func(fields string) error { return second(ServiceSpec(request(t, fields), nil, Newest)) }
	cluster := func(body string) error { return second(ClusterSpec([]byte(body), &api.ClusterSpec{})) }
	for field, err := range map[string]error{
		"Mode":                           service(`"Mode":{"Global":{},"Replicated":{}}`),
		"EndpointSpec.Ports[1].Protocol": service(`"EndpointSpec":{"Ports":[{},{"Protocol":"x"}]}`),
		"TaskTemplate.Runtime":           service(`"TaskTemplate":{"Runtime":"plugin"}`),
		c:                                service(`"TaskTemplate":{"ContainerSpec":null}`),
		c + ".Secrets[0]":                service(inContainer(`"Secrets":[null]`)),
		c + ".Configs[0]":                service(inContainer(`"Configs":[null]`)),
		c + ".Ulimits[0]":                service(inContainer(`"Ulimits":[null]`)),
		c + ".Mounts[0].Type":            service(inContainer(`"Mounts":[{"Type":"image"}]`)),
		c + ".Healthcheck.Retries":       service(inContainer(`"Healthcheck":{"Retries":4294967297}`)),
		c + ".DNSConfig.Nameservers[0]":  service(inContainer(`"DNSConfig":{"Nameservers":[""]}`)),
		"":                               cluster(`{`),
		"Raft.ElectionTick":              cluster(`{"Raft":{"ElectionTick":-1}}`),
		"Raft.SnapshotInterval":          cluster(`{"Raft":{"SnapshotInterval":"x"}}`),
		"CAConfig.ExternalCAs[0]":        cluster(`{"CAConfig":{"ExternalCAs":[null]}}`),
		"Role":                           second(NodeSpec(&swarm.NodeSpec{}, &api.NodeSpec{})),
		"Availability":                   second(NodeSpec(&swarm.NodeSpec{Role: "worker"}, &api.NodeSpec{})),
		"ConfigOnly":                     second(NetworkSpec(&network.CreateRequest{ConfigOnly: true})),
		"EnableIPv4":                     second(NetworkSpec(&network.CreateRequest{EnableIPv4: new(false)})),
	} {
		if e, ok := errors.AsType[*errkind.Error](err); !ok || e.Kind != errkind.Invalid || e.Field != field {
			t.Errorf("%q: got %v", field, err)
		}
	}
}

func TestPartOfClusterSpec(t *testing.T) {
	const rest = `controllers:true history{revisions:5} encryption_config{auto_lock_managers:true}`
	stored := parse[api.ClusterSpec](t, `annotations{name:"n" labels{key:"a" value:"1"}} orchestration{task_history_retention_limit:5}`+rest)
	want, before := parse[api.ClusterSpec](t, `annotations{name:"n" labels{key:"b" value:"2"}}`+rest), stored.Copy()
	got, err := ClusterSpec([]byte(`{"labels":{"b":"2"},"Orchestration":{"TaskHistoryRetentionLimit":0}}`), stored)
	if err != nil || !got.Equal(want) || !stored.Equal(before) {
		t.Errorf("got %v, %v; stored %v", got, err, stored)
	}
}

func TestClusterKeepsTaskLimit(t *testing.T) {
	stored := parse[api.ClusterSpec](t, `orchestration{max_tasks:7}`)
	got, err := ClusterSpec([]byte(`{"Orchestration":{"TaskHistoryRetentionLimit":3}}`), stored)
	if err != nil || !got.Equal(parse[api.ClusterSpec](t, `orchestration{max_tasks:7 task_history_retention_limit:3}`)) {
		t.Errorf("got %v, %v", got, err)
	}
}

func TestNodeKeepsMembership(t *testing.T) {
	got, err := NodeSpec(&swarm.NodeSpec{Role: "manager", Availability: "drain"}, parse[api.NodeSpec](t, `membership:ACCEPTED`))
	if err != nil || !got.Equal(parse[api.NodeSpec](t, `membership:ACCEPTED desired_role:MANAGER availability:DRAIN`)) {
		t.Errorf("got %v, %v", got, err)
	}
}

func TestShow(t *testing.T) {
	job := parse[api.Service](t, `spec{global_job{} task{container{} networks{target:"n"}}}`)
	settled, rotating := parse[api.Cluster](t, `root_ca{ca_cert:"r"}`), parse[api.Cluster](t, `root_ca{ca_cert:"r" root_rotation{}}`)
	for want, shown := range map[string]any{
		`"VirtualIPs":[{"NetworkID":"n"}]`:             Service(job, Newest),
		`"JobStatus":{`:                                Service(job, Newest),
		`{"GlobalJob":{}},"Networks":[{"Target":"n"}]`: Service(job, Oldest),
		`10000000000,"DNSConfig":{}`:                   ServiceWithDefaults(job, Newest),
		`"Resources":{}`:                               ServiceWithDefaults(job, Newest),
		`"Placement":{}`:                               ServiceWithDefaults(job, Newest),
		`"Addresses":["10.0.0.2/24"]`:                  Task(parse[api.Task](t, `networks{addresses:"x" addresses:"10.0.0.2/24"}`)),
		`"Addr":"::1"`:                                 Node(parse[api.Node](t, `status{addr:"[::1]:2377"}`), nil),
		`"TrustRoot":"r"`:                              Node(&api.Node{}, settled),
		`"TrustRoot":"own"`:                            Node(parse[api.Node](t, `description{tls_info{trust_root:"own"}}`), settled),
		`"TLSInfo":{}`:                                 Node(&api.Node{}, rotating),
		`/8"],"SubnetSize":24,"DataPathPort":4789`:     Swarm(settled),
		`"Options":{},"Labels":{},"Containers":{}`:     Network(&api.Network{}),
		`"Spec":{"Labels":{}}`:                         Secret(parse[api.Secret](t, `spec{data:"x"}`)),
	} {
		if got := string(*viaJSON[json.RawMessage](t, shown)); !strings.Contains(got, want) {
			t.Errorf("%s is not in %s", want, got)
		}
	}
}

func TestParseVersion(t *testing.T) {
	for text, want := range map[string]string{
		"1.41": "1.41", "1.9": "old", "0.30": "old", "2.0": "new", "1.99": "new", "1": "bad", "1.-4": "bad", "1.4.1": "bad", "": "bad",
	} {
		v, ok := ParseVersion(text)
		got := v.String()
		switch {
		case !ok:
			got = "bad"
		case v < Oldest:
			got = "old"
		case v > Newest:
			got = "new"
		}
		if got != want {
			t.Errorf("%q: got %s, want %s", text, got, want)
		}
	}
}
