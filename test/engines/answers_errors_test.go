package engines

import (
	"context"
	"encoding/base64"
	"fmt"
	"net/http"
	"regexp"
	"strings"

	"holdfast/test/testcluster"
)

// grpcPrefix is what an engine puts before the errors of its manager.
var grpcPrefix = regexp.MustCompile(`^rpc error: code = \w+ desc = `)

// refused sends a request that must fail, and records the error.
func (s *askedSite) refused(name, line, body string) {
	s.t.Helper()
	status, answer := s.send(line, body)
	if status < http.StatusBadRequest {
		s.t.Errorf("%s: %s: the status is %d, want an error", s.kind, name, status)
	}
	message := text(answer, "message")
	prefix := grpcPrefix.FindString(message)
	s.record("error "+name, status, map[string]any{"prefix": prefix, "message": strings.TrimPrefix(message, prefix)})
}

func provokeErrors(s *askedSite) {
	for _, kind := range []string{"service", "task", "node", "network", "secret", "config"} {
		s.refused("unknown "+kind, "GET /"+kind+"s/missing", "")
		s.refused(kind+" filter", "GET /"+kind+"s?"+filter("odd", "x"), "")
		if kind != "task" {
			s.refused("removal of an unknown "+kind, "DELETE /"+kind+"s/missing", "")
		}
	}
	provokeDataErrors(s, "secret", "key")
	provokeDataErrors(s, "config", "conf")
	for _, r := range append(otherFaults(), networkFaults()...) {
		s.refused(r[0], r[1], r[2])
	}
	if s.isCurrent() {
		s.refused("no IPv4", "POST /networks/create", `{"Name":"x","Driver":"overlay","EnableIPv4":false}`)
		for name, pool := range map[string]string{
			"no subnet":               `"Gateway":"10.8.0.1"`,
			"address range elsewhere": `"Subnet":"10.8.0.0/24","IPRange":"10.7.0.0/25"`,
			"gateway elsewhere":       `"Subnet":"10.8.0.0/24","Gateway":"10.7.0.1"`,
		} {
			s.refused(name, "POST /networks/create", `{"Name":"x","Driver":"overlay","IPAM":{"Config":[{`+pool+`}]}}`)
		}
		provokeVolumeErrors(s)
	}
	if s.kind != atManagerd {
		s.refused("last manager", "POST /nodes/<worker1>/update?version=", `{"Role":"worker","Availability":"active"}`)
	}
	for _, r := range serviceFaults() {
		s.refused(r[0], "POST /services/create", serviceJSON("x", r[1], r[2], r[3]))
	}
}

func provokeVolumeErrors(s *askedSite) {
	volume := func(name, spec string) string {
		return `{"Name":"` + name + `","Driver":"csi","ClusterVolumeSpec":{` + spec + `}}`
	}
	const create, mounted = "POST /volumes/create", `"AccessMode":{"MountVolume":{}}`
	if status, answer := s.send(create, volume("shared", mounted)); status != http.StatusCreated {
		s.t.Fatalf("%s: %s: %d %v", s.kind, create, status, answer)
	}
	for _, r := range [][3]string{
		{"exists", create, volume("shared", mounted)},
		{"without a name", create, volume("", mounted)},
		{"without an access mode", create, volume("x", "")},
		{"without an access type", create, volume("x", `"AccessMode":{}`)},
		{"with an unknown secret", create, volume("x", mounted+`,"Secrets":[{"Key":"a","Secret":"missing"}]`)},
		{"unknown", "PUT /volumes/missing?version=1", `{"Spec":{"Availability":"drain"}}`},
	} {
		s.refused("volume "+r[0], r[1], r[2])
	}
}

// provokeWorkerErrors records the refusals that an engine gets while it joins, and as a worker. It joins at the site's address, so a
// manager engine forwards its calls. It must be gone before there are tasks, whose statuses would count its node.
func provokeWorkerErrors(s *askedSite) {
	const join = "POST /swarm/join"
	w, token := s.at(s.outsider), s.docker("swarm join-token -q worker")
	joinWith := func(token string) string {
		return fmt.Sprintf(`{"ListenAddr":"0.0.0.0:2377","RemoteAddrs":[%q],"JoinToken":%q,"Availability":"drain"}`, s.addr, token)
	}
	s.change("closed", "POST /networks/create", `{"Name":"closed","Driver":"overlay"}`)
	w.change("worker", join, joinWith(token))
	id := s.outsider.node()
	s.ids["<worker2>"] = id
	testcluster.Wait(s.t, "the worker", func(context.Context) error {
		if _, n := s.send("GET /nodes/"+id, ""); text(n, "Status", "State") != "ready" {
			return fmt.Errorf("the node is %v", n)
		}
		return nil
	})
	s.refused("removal of a ready worker", "DELETE /nodes/<worker2>", "")
	for _, network := range []string{"closed", "missing"} {
		w.change("on "+network, "POST /containers/create", `{"Image":"app:1","HostConfig":{"NetworkMode":"`+network+`"}}`)
		w.refused("container on the network "+network, "POST /containers/<on "+network+">/start", "")
	}
	w.change("worker", "POST /swarm/leave", "")
	s.change("worker", "DELETE /nodes/<worker2>?force=1", "")

	withoutSecret := token[:strings.LastIndex(token, "-")+1]
	w.refused("join with a wrong secret", join, joinWith(withoutSecret+strings.Repeat("0", len(token)-len(withoutSecret))))
	w.refused("join with a malformed token", join, joinWith("odd"))
	w.refused("join without a token", join, joinWith(""))
}

func provokeDataErrors(s *askedSite, kind, name string) {
	create, object := "POST /"+kind+"s/create", "/"+kind+"s/"+name
	for _, r := range [][3]string{
		{"exists", create, `{"Name":"` + name + `","Data":"YQ=="}`},
		{"without a name", create, `{"Data":"YQ=="}`},
		{"name", create, `{"Name":"a b","Data":"YQ=="}`},
		{"long name", create, `{"Name":"` + strings.Repeat("a", 65) + `","Data":"YQ=="}`},
		{"without data", create, `{"Name":"x"}`},
		{"too large", create, `{"Name":"x","Data":"` + base64.StdEncoding.EncodeToString(make([]byte, 1100<<10)) + `"}`},
		{"new data", "POST " + object + "/update?version=", `{"Name":"` + name + `","Data":"Yg=="}`},
		{"new name", "POST " + object + "/update?version=", `{"Name":"x"}`},
		{"stale", "POST " + object + "/update?version=1", `{"Name":"` + name + `"}`},
		{"without a version", "POST " + object + "/update", `{"Name":"` + name + `"}`},
		{"in use", "DELETE " + object, ""},
	} {
		s.refused(kind+" "+r[0], r[1], r[2])
	}
}

// otherFaults returns a name, a request and a body for each error.
func otherFaults() [][3]string {
	const create, update, manager = "POST /services/create", "POST /services/least/update?version=", `"Role":"manager","Availability":`
	return [][3]string{
		{"invalid JSON", create, `{invalid`},
		{"text after JSON", create, `{} more`},
		{"service exists", create, serviceJSON("least", "", "", "")},
		{"service name", create, serviceJSON("a b", "", "", "")},
		{"long service name", create, serviceJSON(strings.Repeat("a", 64), "", "", "")},
		{"no image", create, `{"Name":"x","TaskTemplate":{"ContainerSpec":{}}}`},
		{"image", create, `{"Name":"x","TaskTemplate":{"ContainerSpec":{"Image":"UPPER"}}}`},
		{"renamed service", update, serviceJSON("x", noReplicas, "", "")},
		{"other mode", update, serviceJSON("least", `"Mode":{"Global":{}}`, "", "")},
		{"stale service", update + "1", serviceJSON("least", "", "", "")},
		{"service without a version", "POST /services/least/update", serviceJSON("least", "", "", "")},
		{"no previous spec", "POST /services/zeros/update?rollback=previous&version=", serviceJSON("zeros", noReplicas, "", "")},
		{"tasks of an unknown service", "GET /tasks?" + filter("service", "missing"), ""},
		{"availability", "POST /nodes/<worker1>/update?version=", `{` + manager + `"odd"}`},
		{"role", "POST /nodes/<worker1>/update?version=", `{"Role":"odd","Availability":"active"}`},
		{"stale node", "POST /nodes/<worker1>/update?version=1", `{` + manager + `"pause"}`},
		{"removal of a manager", "DELETE /nodes/<worker1>?force=1", ""},
		{"certificate expiry", "POST /swarm/update?version=", `{"CAConfig":{"NodeCertExpiry":1000000000}}`},
		{"heartbeat", "POST /swarm/update?version=", `{"Dispatcher":{"HeartbeatPeriod":-1}}`},
		{"renamed swarm", "POST /swarm/update?version=", `{"Name":"x"}`},
		{"not locked", "POST /swarm/unlock", `{"UnlockKey":"SWMKEY-1-x"}`},
		{"swarm without a version", "POST /swarm/update", `{}`},
		{"CA protocol", "POST /swarm/update?version=", `{"CAConfig":{"ExternalCAs":[{"Protocol":"odd","URL":"https://ca"}]}}`},
		{"token rotation", "POST /swarm/update?rotateWorkerToken=odd&version=", `{}`},
		{"node without a role", "POST /nodes/<worker1>/update?version=", `{"Availability":"active"}`},
		{"node without an availability", "POST /nodes/<worker1>/update?version=", `{"Role":"manager"}`},
		{"update of an unknown node", "POST /nodes/missing/update?version=1", `{` + manager + `"active"}`},
		{"update of an unknown service", "POST /services/missing/update?version=1", serviceJSON("missing", "", "", "")},
		{"logs of an unknown service", "GET /services/missing/logs?stdout=1", ""},
		{"logs of an unknown task", "GET /tasks/missing/logs?stdout=1", ""},
		{"logs without a stream", "GET /services/least/logs", ""},
		{"no container", create, `{"Name":"x","TaskTemplate":{}}`},
		{"secret driver without a name", "POST /secrets/create", `{"Name":"x","Driver":{"Options":{"a":"b"}}}`},
		{"second join", "POST /swarm/join", `{"ListenAddr":"0.0.0.0:2399","RemoteAddrs":["127.0.0.1:1"]}`},
		{"second init", "POST /swarm/init", `{"ListenAddr":"0.0.0.0:2399"}`},
	}
}

func networkFaults() [][3]string {
	network := func(name, fields string) [3]string {
		return [3]string{name, "POST /networks/create", `{"Driver":"overlay",` + fields + `}`}
	}
	return [][3]string{
		network("network exists", `"Name":"back"`),
		network("network name", `"Name":"a b"`),
		network("predefined network", `"Name":"host"`),
		network("second ingress network", `"Name":"x","Ingress":true`),
		network("attachable ingress network", `"Name":"x","Ingress":true,"Attachable":true`),
		network("reserved label", `"Name":"x","Labels":{"com.docker.swarm.predefined":"true"}`),
		{"ingress driver", "POST /networks/create", `{"Name":"x","Driver":"macvlan","Scope":"swarm","Ingress":true}`},
		{"removal of a predefined network", "DELETE /networks/host", ""},
		{"network in use", "DELETE /networks/back", ""},
		{"ingress network in use", "DELETE /networks/<ingress>", ""},
	}
}

// serviceFaults returns a name, and fields for the service, its task and its container, for each spec that is refused.
func serviceFaults() [][4]string {
	const port, file = `{"TargetPort":80,"PublishedPort":9000}`, `"File":{"Name":"a","UID":"0","GID":"0"}`
	const secret, mount = `{"SecretID":"<key>","SecretName":"key",` + file + `}`, `{"Type":"volume","Target":"/a"}`
	const minusOne = "18446744073709551615" // as an unsigned number
	return [][4]string{
		{"ingress port in use", publishes(8000, "ingress")},
		{"host port in use", publishes(8001, "ingress")},
		{"port twice", `"EndpointSpec":{"Ports":[` + port + "," + port + `]}`},
		{"ingress port with dnsrr", `"EndpointSpec":{"Mode":"dnsrr","Ports":[` + port + `]}`},
		{"endpoint mode", `"EndpointSpec":{"Mode":"odd"}`},
		{"two modes", `"Mode":{"Global":{},"Replicated":{}}`},
		{"job with an update config", `"Mode":{"GlobalJob":{}},"UpdateConfig":{}`},
		{"update delay", `"UpdateConfig":{"Delay":-1}`},
		{"update monitor", `"UpdateConfig":{"Monitor":-1}`},
		{"failure ratio", `"UpdateConfig":{"MaxFailureRatio":2}`},
		{"failure action", `"UpdateConfig":{"FailureAction":"odd"}`},
		{"update order", `"UpdateConfig":{"Order":"odd"}`},
		{"restart condition", "", `"RestartPolicy":{"Condition":"odd"}`},
		{"restart delay", "", `"RestartPolicy":{"Delay":-1}`},
		{"restart window", "", `"RestartPolicy":{"Window":-1}`},
		{"memory", "", `"Resources":{"Limits":{"MemoryBytes":1}}`},
		{"CPUs", "", `"Resources":{"Limits":{"NanoCPUs":1}}`},
		{"constraint", "", `"Placement":{"Constraints":["odd"]}`},
		{"unknown network of a service", "", `"Networks":[{"Target":"missing"}]`},
		{"service in the ingress network", "", `"Networks":[{"Target":"ingress"}]`},
		{"mount twice", "", "", `"Mounts":[` + mount + "," + mount + `]`},
		{"health interval", "", "", `"Healthcheck":{"Interval":1}`},
		{"health timeout", "", "", `"Healthcheck":{"Timeout":1}`},
		{"health start period", "", "", `"Healthcheck":{"StartPeriod":1}`},
		{"health retries", "", "", `"Healthcheck":{"Retries":-1}`},
		{"unknown secret of a service", "", "", `"Secrets":[{"SecretID":"x","SecretName":"missing",` + file + `}]`},
		{"unknown config of a service", "", "", `"Configs":[{"ConfigID":"x","ConfigName":"missing",` + file + `}]`},
		{"secret twice", "", "", `"Secrets":[` + secret + "," + secret + `]`},
		{"secret under another name", "", "", `"Secrets":[{"SecretID":"<key>","SecretName":"other",` + file + `}]`},
		{"config under another name", "", "", `"Configs":[{"ConfigID":"<conf>","ConfigName":"other",` + file + `}]`},
		{"secret without a file", "", "", `"Secrets":[{"SecretID":"<key>","SecretName":"key"}]`},
		{"config without a file", "", "", `"Configs":[{"ConfigID":"<conf>","ConfigName":"conf"}]`},
		{"secret without a file name", "", "", `"Secrets":[{"SecretID":"<key>","SecretName":"key","File":{}}]`},
		{"config without a file name", "", "", `"Configs":[{"ConfigID":"<conf>","ConfigName":"conf","File":{}}]`},
		{"template in a variable", "", "", `"Env":["A={{.Odd}}"]`},
		{"template in the hostname", "", "", `"Hostname":"{{.Odd}}"`},
		{"template in a mount", "", "", `"Mounts":[{"Type":"volume","Source":"{{.Odd}}","Target":"/a"}]`},
		{"mount type", "", "", `"Mounts":[{"Type":"odd","Target":"/a"}]`},
		{"mount propagation", "", "", `"Mounts":[{"Type":"bind","Source":"/a","Target":"/a","BindOptions":{"Propagation":"odd"}}]`},
		{"constraint key", "", `"Placement":{"Constraints":["1==a"]}`},
		{"constraint value", "", `"Placement":{"Constraints":["ab==%"]}`},
		{"runtime", "", `"Runtime":"odd"`},
		{"negative replicas", `"Mode":{"Replicated":{"Replicas":` + minusOne + `}}`},
		{"negative concurrency", `"Mode":{"ReplicatedJob":{"MaxConcurrent":` + minusOne + `}}`},
		{"negative completions", `"Mode":{"ReplicatedJob":{"TotalCompletions":` + minusOne + `}}`},
		{"secret without an ID", "", "", `"Secrets":[{"SecretName":"key",` + file + `}]`},
	}
}
