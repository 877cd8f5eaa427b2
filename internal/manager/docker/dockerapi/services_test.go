package dockerapi_test

import (
	"testing"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/manager"
)

func TestOwnFieldsOfServices(t *testing.T) {
	f := start(t, manager.Config{})
	stored := func() *api.Service {
		return must(f.client.Resolve(t.Context(), holdfast.Kind_KIND_SERVICE, "db")).GetService()
	}
	db := func(labels string) string { return service("db", "postgres", `"Labels":{`+labels+`}`) }
	f.want("POST /services/create", db(`"holdfast.sticky":"yes"`), 400, "neither true nor false")
	f.want("POST /services/create", db(`"holdfast.sticky":"true"`), 201, "!ignored")
	if !stored().Spec.Sticky {
		t.Error("the label has no effect")
	}
	f.want(f.update("/services/db"), db(`"holdfast.stiky":"true"`), 200, `"Warnings":["label holdfast.stiky is ignored`)
	s := stored()
	if s.Spec.Sticky {
		t.Error("the effect has outlasted the label")
	}

	s.Spec.Sticky = true // as by ctl's flag
	must(f.client.Control().UpdateService(t.Context(), &api.UpdateServiceRequest{
		ServiceID: s.ID, ServiceVersion: &s.Meta.Version, Spec: &s.Spec,
	}))
	f.want(f.update("/services/db"), db(""), 200, "!ignored")
	if !stored().Spec.Sticky {
		t.Error("an update through docker has lost the field")
	}
	f.want("GET /services/db", "", 200, "!Sticky", "!sticky")

	f.want("POST /services/create", service("web", "nginx", `"Labels":{"holdfast.schedule":"@daily"}`), 201, "only jobs have a schedule")
}

func TestWarningsAboutNetworks(t *testing.T) {
	f := start(t, manager.Config{})
	f.want("POST /networks/create", `{"Name":"four","Driver":"overlay"}`, 201, `"Warning":""`)
	f.want("POST /networks/create", `{"Name":"six","Driver":"overlay","EnableIPv6":true}`, 201, `"Warning":"IPv6 does not work`)
}
