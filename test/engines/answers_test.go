package engines

import (
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/internal/testsupport/prereq"
)

// TestAnswersBesideStockSwarm sends the same requests to a stock swarm, to a manager engine and to the socket of a managerd. It compares
// the answers, the errors and the events field by field. Only the differences in allowedDifferences pass.
func TestAnswersBesideStockSwarm(t *testing.T) {
	prereq.Long(t)
	t.Parallel()
	ours := []*askedSite{newAskedSite(t, atEngine)}
	if ours[0].isCurrent() { // a managerd answers like a current engine, whichever engine is beside it
		ours = append(ours, newAskedSite(t, atManagerd))
	}
	var want answers
	sites, r := ours, newRecording(t, ours[0].version)
	isRecorded := r.load(&want)
	if !isRecorded {
		stock := newAskedSite(t, atStock)
		sites, want = append([]*askedSite{stock}, ours...), stock.answers
		defer r.save(want)
	}
	for _, step := range []func(*askedSite){
		provokeWorkerErrors,
		(*askedSite).watch, createObjects, changeServices, awaitServices, provokeErrors, removeObjects, (*askedSite).countEvents,
	} {
		for _, s := range sites {
			step(s)
		}
	}
	// Some fields follow a moment after the states that awaitServices looks at, such as the reason why a task is pending.
	var found []string
	for end := time.Now().Add(within / 4); ; time.Sleep(time.Second) {
		found = nil
		for _, s := range sites {
			readObjects(s)
		}
		for _, s := range ours {
			found = append(found, unexpected(want, s, isRecorded)...)
		}
		if len(found) == 0 || time.Now().After(end) {
			break
		}
	}
	if t.Logf("compared %d fields at %d sockets", len(want), len(ours)); len(found) > 0 {
		t.Errorf("%d fields differ:\n%s", len(found), strings.Join(found, "\n"))
	}
}

// ofMachine matches the fields that describe a machine or the build of its engine.
var ofMachine = regexp.MustCompile(`\.Description\.(Resources\.\w+|Platform\.Architecture|Engine\.EngineVersion)$`)

// unexpected describes the differences that are not allowed.
func unexpected(stock answers, ours *askedSite, isRecorded bool) (found []string) {
	paths := maps.Clone(stock)
	maps.Copy(paths, ours.answers)
	allowed := allowedDifferences()
	for _, at := range slices.Sorted(maps.Keys(paths)) {
		want, got := stock[at], ours.answers[at]
		if isRecorded && ofMachine.MatchString(at) && want != "" && got != "" { // it was perhaps recorded on another machine
			continue
		}
		if want != got && !slices.ContainsFunc(allowed, func(d difference) bool { return d.covers(ours.kind, at, want, got) }) {
			found = append(found, fmt.Sprintf("%s: %s is (%s), and in a stock swarm (%s)", ours.kind, at, got, want))
		}
	}
	return found
}

// serviceJSON returns the spec of a service. Each of the other arguments is empty, or further fields for that part of the spec.
func serviceJSON(name, service, task, container string) string {
	with := func(fields string) string { return strings.TrimSuffix(","+fields, ",") }
	const format = `{"Name":%q,"TaskTemplate":{"ContainerSpec":{"Image":"app:1"%s}%s}%s}`
	return fmt.Sprintf(format, name, with(container), with(task), with(service))
}

const (
	noReplicas = `"Mode":{"Replicated":{"Replicas":0}}`
	noRestart  = `"RestartPolicy":{"Condition":"none"}`
	onBack     = `"Networks":[{"Target":"back"}]`
	roundRobin = `"EndpointSpec":{"Mode":"dnsrr"}`
	usesData   = `"Secrets":[{"SecretID":"<key>","SecretName":"key","File":{"Name":"key","UID":"0","GID":"0","Mode":256}}],
		"Configs":[{"ConfigID":"<conf>","ConfigName":"conf","File":{"Name":"/conf","UID":"0","GID":"0","Mode":256}}]`
	// The long monitor period catches a failure however late it comes. The short ones let an update complete at once.
	patient = `"RollbackConfig":{"Parallelism":1,"Monitor":1000000},"UpdateConfig":{"Parallelism":1,"Monitor":600000000000,"FailureAction":`
	hasty   = `"RollbackConfig":{"Parallelism":1,"Monitor":1000000},"UpdateConfig":{"Parallelism":1,"Monitor":1000000}`
)

func publishes(port int, mode string) string {
	return fmt.Sprintf(`"EndpointSpec":{"Ports":[{"TargetPort":80,"PublishedPort":%d,"PublishMode":%q}]}`, port, mode)
}

func (s *askedSite) specFile(name string) string {
	s.t.Helper()
	spec, err := os.ReadFile("testdata/" + name)
	if err != nil {
		s.t.Fatal(err)
	}
	return strings.NewReplacer("SECRET", "<key>", `"CONFIG", "ConfigName": "key"`, `"<conf>", "ConfigName": "conf"`).Replace(string(spec))
}

func createObjects(s *askedSite) {
	s.change("back", "POST /networks/create", `{"Name":"back","Driver":"overlay","Attachable":true,"Labels":{"a":"b"}}`)
	s.change("plain", "POST /networks/create", `{"Name":"plain","Driver":"overlay"}`)
	s.change("fixed", "POST /networks/create", `{"Name":"fixed","Driver":"overlay","Internal":true,"Options":{"encrypted":""},
		"IPAM":{"Config":[{"Subnet":"10.9.0.0/24","IPRange":"10.9.0.0/25","Gateway":"10.9.0.1"}]}}`)
	s.change("key", "POST /secrets/create", `{"Name":"key","Data":"YQ=="}`)
	s.change("conf", "POST /configs/create", `{"Name":"conf","Data":"YQ=="}`)
	s.change("tsecret", "POST /secrets/create", `{"Name":"tsecret","Data":"YQ==","Labels":{"a":""},"Templating":{"Name":"golang"}}`)
	s.change("tconfig", "POST /configs/create", `{"Name":"tconfig","Data":"YQ==","Labels":{"a":""},"Templating":{"Name":"golang"}}`)
	s.change("web", "POST /services/create", s.specFile("spec.json"))
	s.change("zeros", "POST /services/create", s.specFile("zeros.json"))
	for _, o := range [][4]string{
		{"least", noReplicas},
		{
			"empties", noReplicas + `,"UpdateConfig":{},"RollbackConfig":{},"EndpointSpec":{}`,
			`"Resources":{},"RestartPolicy":{},"Placement":{},"LogDriver":{}`, `"Privileges":{},"DNSConfig":{},"Healthcheck":{}`,
		},
		{"public", noReplicas + "," + publishes(8000, "ingress"), onBack},
		{"scaled", roundRobin, onBack, usesData},
		{"global", `"Mode":{"Global":{}},` + publishes(8001, "host")},
		{"job", `"Mode":{"ReplicatedJob":{}}`, noRestart, `"Args":["true"]`},
		{"failed", "", noRestart, `"Args":["false"]`},
		{"excluded", "", `"Placement":{"Constraints":["node.hostname==nowhere"]}`},
		{"large", "", `"Resources":{"Reservations":{"NanoCPUs":4000000000000}}`},
		{"foreign", "", `"Placement":{"Platforms":[{"Architecture":"none","OS":"linux"}]}`},
		{"plugin", "", `"LogDriver":{"Name":"missing"}`},
		{"updated", hasty},
		{"undone", hasty},
		{"paused", patient + `"pause"}`, noRestart},
		{"reverted", patient + `"rollback"}`, noRestart},
	} {
		s.change(o[0], "POST /services/create", serviceJSON(o[0], o[1], o[2], o[3]))
	}
}

const replacedOnce = "1 running/running, 1 shutdown/shutdown"

func changeServices(s *askedSite) {
	update := func(name, service, task, container string) {
		s.await(name, allRun(1))
		s.change(name, "POST /services/"+name+"/update?version=", serviceJSON(name, service, task, container))
	}
	update("undone", hasty, "", `"Args":["second"]`)
	update("updated", hasty, "", `"Args":["second"]`)
	update("scaled", `"Mode":{"Replicated":{"Replicas":3}},`+roundRobin, onBack, usesData)
	update("paused", patient+`"pause"}`, noRestart, `"Command":["/missing"]`)
	update("reverted", patient+`"rollback"}`, noRestart, `"Command":["/missing"]`)
	s.await("undone", observation{2, 1, replacedOnce, "completed"})
	s.change("undone", "POST /services/undone/update?rollback=previous&version=", serviceJSON("undone", hasty, "", ""))
	s.change("window", "POST /services/least/update?version=", serviceJSON("least", noReplicas, `"RestartPolicy":{"Window":0}`, ""))
	s.change("label", "POST /secrets/key/update?version=", `{"Name":"key","Labels":{"a":"b"}}`)
	s.change("label", "POST /configs/conf/update?version=", `{"Name":"conf","Labels":{"a":"b"}}`)
	s.change("label", "POST /nodes/<worker1>/update?version=", `{"Role":"manager","Availability":"active","Labels":{"a":"b"}}`)
}

func awaitServices(s *askedSite) {
	pending := observation{tasks: "1 running/pending"}
	for name, want := range map[string]observation{
		"scaled": allRun(3), "global": allRun(1), "excluded": pending, "large": pending, "foreign": pending, "plugin": pending,
		"job":      {1, 1, "1 complete/complete", ""},
		"failed":   {1, 1, "1 shutdown/failed", ""},
		"updated":  {2, 1, replacedOnce, "completed"},
		"undone":   {3, 1, "1 running/running, 2 shutdown/shutdown", "rollback_completed"},
		"paused":   {1, 1, "1 shutdown/failed, 1 shutdown/shutdown", "paused"},
		"reverted": {2, 1, "1 running/running, 1 shutdown/failed, 1 shutdown/shutdown", "rollback_completed"},
	} {
		s.await(name, want)
	}
}

// removeObjects removes one object of each kind. Without the ingress network, it provokes one more error.
func removeObjects(s *askedSite) {
	s.read("/services/public")
	s.read("/networks?" + filter("name", "ingress"))
	for _, path := range []string{"/services/public", "/secrets/tsecret", "/configs/<tconfig>", "/networks/<ingress>"} {
		s.change("", "DELETE "+path, "")
	}
	s.refused("no ingress network", "POST /services/create", serviceJSON("x", publishes(8002, "ingress"), "", ""))
}

func readObjects(s *askedSite) {
	for _, path := range []string{
		"/info", "/swarm", "/swarm/unlockkey", "/nodes", "/nodes/<worker1>", "/services?status=true", "/services/global?insertDefaults=true",
		"/services/zeros?insertDefaults=true", "/services/job?insertDefaults=true", "/services/undone", "/tasks", "/secrets", "/secrets/key",
		"/configs", "/configs/conf", "/networks?" + filter("scope", "swarm"), "/networks/plain", "/networks/fixed",
	} {
		s.read(path)
	}
}
