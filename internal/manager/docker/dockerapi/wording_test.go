package dockerapi_test

import (
	"testing"

	"holdfast/manager"
)

// Docker's words are derived from the texts of the rules, so this test provokes the errors that other projects' tests look for.
func TestErrorsHaveSwarmsWords(t *testing.T) {
	f := start(t, manager.Config{})
	const ports = `"EndpointSpec":{"Ports":[{"TargetPort":80,"PublishedPort":8080}]}`
	f.want("POST /secrets/create", `{"Name":"key","Data":"YQ=="}`, 201)
	f.want("POST /networks/create", `{"Name":"back","Driver":"overlay"}`, 201)
	f.want("POST /services/create", service("web", "app:1", ports, `"Networks":[{"Target":"back"}]`), 201)
	for _, c := range []struct {
		request, body string
		status        int
		words         string
	}{
		{"POST /secrets/create", `{"Name":"key","Data":"YQ=="}`, 409, "secret key already exists"},
		{"POST /secrets/create", `{} more`, 400, "unexpected content after JSON"},
		{f.update("/secrets/key"), `{"Name":"key","Data":"Yg=="}`, 400, "only updates to Labels are allowed"},
		{f.update("/secrets/key"), `{"Name":"other"}`, 400, "only updates to Labels are allowed"},
		{f.update("/swarm"), `{"CAConfig":{"NodeCertExpiry":1}}`, 400, "minimum certificate expiry time is: 1h0m0s"},
		{"POST /services/create", service("web", "app:1"), 409, "service web already exists"},
		{"POST /services/create", service("other", "app:1", ports), 400, "port '8080' is already in use by service 'web'"},
		{"POST /networks/create", `{"Name":"x","Driver":"overlay","Ingress":true}`, 409, "is already present"},
		{"POST /networks/create", `{"Name":"x","Driver":"overlay","EnableIPv4":false}`, 400, "IPv4 cannot be disabled in a Swarm scoped network"},
		{"DELETE /networks/back", "", 400, "network back is in use by service web"},
		{"DELETE /networks/ingress", "", 400, "ingress network cannot be removed because service web depends on it"},
	} {
		f.want(c.request, c.body, c.status, c.words)
	}
	f.want("DELETE /services/web", "", 200)
	f.want("DELETE /networks/ingress", "", 204)
	f.want("POST /services/create", service("web", "app:1", ports), 400, "no ingress network is present")
}

func TestZeroValuesAreReadBack(t *testing.T) {
	f := start(t, manager.Config{})
	const zeros = `{"Name":"web","TaskTemplate":{"RestartPolicy":{"Delay":0,"Window":0},"LogDriver":{},
		"ContainerSpec":{"Image":"app:1","Mounts":[{"Type":"volume","Target":"/a","VolumeOptions":{"DriverConfig":{}}}]}}}`
	f.want("POST /services/create", zeros, 201)
	f.want("GET /services/web", "", 200, `"Delay":0`, `"Window":0`, `"LogDriver":{}`, `"DriverConfig":{}`)

	f.want("POST /services/create", service("plain", "app:1"), 201)
	f.want("GET /services/plain", "", 200, `!"Window"`)
	f.want(f.update("/services/plain"), `{"TaskTemplate":{"RestartPolicy":{"Window":0},"ContainerSpec":{"Image":"app:1"}}}`, 200)
	f.want("GET /services/plain", "", 200, `"Window":0`)
}
