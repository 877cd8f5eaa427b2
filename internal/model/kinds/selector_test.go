package kinds_test

import (
	"testing"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/model/kinds"
)

// A selector that spells a name as the object does must find it. Otherwise, its negation would select the object for a deletion.
func TestSelectorsIgnoreTheCaseOfNames(t *testing.T) {
	resource := &api.Resource{Kind: "Database", Annotations: api.Annotations{Name: "Shop"}, Owner: "Team/Acme"}
	service := &api.Service{Spec: api.ServiceSpec{DependsOn: []*api.Dependency{{Service: "Cache"}}}}

	for _, c := range []struct {
		kind         *kinds.Kind
		object       kinds.Object
		field, value string
	}{
		{kinds.Resource(), resource, ".name", "Shop"},
		{kinds.Resource(), resource, ".kind", "Database"},
		{kinds.Resource(), resource, ".owner", "Team/Acme"},
		{kinds.Service(), service, ".depends-on", "Cache"},
	} {
		for text, want := range map[string]bool{
			c.field + "=" + c.value: true, c.field + " in (" + c.value + ")": true,
			c.field + "!=" + c.value: false, c.field + " notin (" + c.value + ")": false,
		} {
			s, err := c.kind.ParseSelector(text)
			if err != nil || c.kind.Matches(s, c.object) != want {
				t.Errorf("%s: want the match %v, and no error; the error is %v", text, want, err)
			}
		}
	}
}

func TestDeletingIsOnlyTrue(t *testing.T) {
	for text, isValid := range map[string]bool{
		".deleting": true, ".deleting=true": true, ".deleting!=true": true,
		".deleting=false": false, ".deleting!=false": false, ".deleting in (true,yes)": false,
	} {
		if _, err := kinds.Resource().ParseSelector(text); errkind.Is(err, errkind.Invalid) == isValid {
			t.Errorf("%s gives the error %v", text, err)
		}
	}
}
