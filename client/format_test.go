package client_test

import (
	"strings"
	"testing"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/errkind"
)

// oldLeader returns a manager that accepts every write, as one of an earlier release does with fields that it does not know. It has the
// service "stored", with a label that it has never read.
func oldLeader(t *testing.T, format *uint32) (*fake, *client.Client) {
	f := newFake(t, []string{"a"}, func(_ *manager, c received) (any, error) {
		list, isList := c.request.(*holdfast.ListRequest)
		if !isList {
			return &api.UpdateServiceResponse{}, nil
		}
		o := &holdfast.Object{}
		switch {
		case list.Kind == holdfast.Kind_KIND_CLUSTER:
			o.SetValue(&api.Cluster{Format: *format})
		case list.Selector.Names[0] == "stored":
			o.SetValue(&api.Service{Spec: *labelled("stored", "holdfast.canary", "1")})
		default:
			return &holdfast.ListResponse{}, nil
		}
		return &holdfast.ListResponse{Objects: []*holdfast.Object{o}}, nil
	})
	return f, f.client(t, client.Options{Endpoints: []string{"unix:///a"}})
}

func labelled(name, label, value string) *api.ServiceSpec {
	return &api.ServiceSpec{Annotations: api.Annotations{Name: name, Labels: map[string]string{label: value}}}
}

func TestSettingsNeedTheirFormat(t *testing.T) {
	canary := api.ServiceSpec{Annotations: api.Annotations{Name: "web"}, Update: &api.UpdateConfig{Canary: 1}}
	update := func(spec *api.ServiceSpec) *api.UpdateServiceRequest { return &api.UpdateServiceRequest{Spec: spec} }
	resource := &holdfast.Object{}
	resource.SetValue(&api.Resource{TTL: &types.Duration{Seconds: 1}})
	for name, c := range map[string]struct {
		request any
		needs   uint32
	}{
		"no setting":           {update(&api.ServiceSpec{Update: &api.UpdateConfig{Parallelism: 1}}), 1},
		"a field":              {update(&canary), 3},
		"a value of zero":      {update(&api.ServiceSpec{RestartMaxDelay: &types.Duration{}}), 3},
		"two formats":          {update(&api.ServiceSpec{Sticky: true, Update: canary.Update}), 3},
		"a label":              {update(labelled("web", "holdfast.sticky", "true")), 2},
		"a label that is off":  {update(labelled("web", "holdfast.canary", "0")), 1},
		"a stored label":       {update(labelled("stored", "holdfast.canary", "1")), 1},
		"a changed label":      {update(labelled("stored", "holdfast.canary", "2")), 3},
		"a request's field":    {&api.UpdateServiceRequest{ClearLegacyDefaults: true}, 4},
		"a service of a stack": {&holdfast.DeployRequest{Services: []api.ServiceSpec{{}, canary}}, 3},
		"a stack's volume":     {&holdfast.DeployRequest{Volumes: []api.VolumeSpec{{}}}, 3},
		"a drain":              {&api.UpdateNodeRequest{Spec: &api.NodeSpec{Drain: &api.Drain{Evict: true}}}, 2},
		"a cluster's setting":  {&api.UpdateClusterRequest{Spec: &api.ClusterSpec{DisableExec: true}}, 3},
		"a new secret":         {&api.CreateSecretRequest{Spec: &api.SecretSpec{Driver: &api.Driver{}}}, 3},
		"a stored secret":      {&api.UpdateSecretRequest{Spec: &api.SecretSpec{Driver: &api.Driver{}}}, 1},
		"a transaction":        {&holdfast.TxnRequest{Operations: []*holdfast.Operation{{Op: &holdfast.Operation_Create{Create: resource}}}}, 3},
	} {
		t.Run(name, func(t *testing.T) {
			var format uint32
			f, cl := oldLeader(t, &format)
			for format = 1; format <= c.needs; format++ {
				// The fake does not decode the request of this method, so one method does for all.
				err := cl.Conn().Invoke(t.Context(), api.Control_RemoveTask_FullMethodName, anyRequest{c.request}, &api.RemoveTaskResponse{})
				sent := len(f.received("RemoveTask")) > 0
				if allowed := format == c.needs; sent != allowed || !allowed && !errkind.Is(err, errkind.Refused) {
					t.Errorf("in format %d, it was sent: %t; error %v", format, sent, err)
				}
			}
		})
	}
}

// anyRequest contains a request, and is sent as an empty message.
type anyRequest struct{ Request any }

func (anyRequest) Size() int { return 0 }

func (anyRequest) MarshalToSizedBuffer([]byte) (int, error) { return 0, nil }

func TestFormatIsReadOnlyWhileItIsTooLow(t *testing.T) {
	format := uint32(2)
	f, c := oldLeader(t, &format)
	ctx := client.ReadAt(t.Context(), 1)
	send := func(spec *api.ServiceSpec) error {
		_, err := c.Control().UpdateService(ctx, &api.UpdateServiceRequest{Spec: spec})
		return err
	}
	if err := send(&api.ServiceSpec{}); err != nil || len(f.received("List")) != 0 {
		t.Errorf("without a setting: %v, %d reads", err, len(f.received("List")))
	}
	canary := &api.ServiceSpec{Annotations: api.Annotations{Name: "web"}, Update: &api.UpdateConfig{Canary: 1}}
	if err := send(canary); err == nil || !strings.Contains(err.Error(), "service web: canaries") || errkind.Hint(err) == "" {
		t.Errorf("in format 2: %v", err)
	}
	format = 3
	for range 3 {
		if err := send(canary); err != nil {
			t.Errorf("in format 3: %v", err)
		}
	}
	if reads := f.received("List"); len(reads) != 2 || reads[0].freshness != "linearizable" {
		t.Errorf("the reads are %+v, want two of the present", reads)
	}
}

func TestFirstReplyHasTheFormat(t *testing.T) {
	canary := &api.UpdateServiceRequest{Spec: &api.ServiceSpec{Update: &api.UpdateConfig{Canary: 1}}}
	for announced, wantQuestions := range map[string]int{"": 1, "2": 1, "3": 0, "99": 0} {
		f, cl := oldLeader(t, new(uint32(3)))
		f.managers["a"].format = announced
		for _, request := range []*api.UpdateServiceRequest{{}, canary} {
			if _, err := cl.Control().UpdateService(t.Context(), request); err != nil {
				t.Fatal(err)
			}
		}
		if got := len(f.received("List")); got != wantQuestions {
			t.Errorf("after a reply with the format %q, the client has asked %d times, want %d", announced, got, wantQuestions)
		}
	}
}
