package engines

import (
	"encoding/base64"
	"net/http"
	"regexp"
	"strings"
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
	}
	if s.kind != atManagerd {
		s.refused("last manager", "POST /nodes/<worker1>/update?version=", `{"Role":"worker","Availability":"active"}`)
	}
	for _, r := range serviceFaults() {
		s.refused(r[0], "POST /services/create", serviceJSON("x", r[1], r[2], r[3]))
	}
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
		{"network in use", "DELETE /networks/back", ""},
		{"ingress network in use", "DELETE /networks/<ingress>", ""},
	}
}

// serviceFaults returns a name, and fields for the service, its task and its container, for each spec that is refused.
func serviceFaults() [][4]string {
	const port, file = `{"TargetPort":80,"PublishedPort":9000}`, `"File":{"Name":"a","UID":"0","GID":"0"}`
	const secret, mount = `{"SecretID":"<key>","SecretName":"key",` + file + `}`, `{"Type":"volume","Target":"/a"}`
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
		{"secret without an ID", "", "", `"Secrets":[{"SecretName":"key",` + file + `}]`},
	}
}
