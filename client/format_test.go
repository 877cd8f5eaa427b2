package client_test

import (
	"strings"
	"testing"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/errkind"
	"holdfast/internal/wire/clusterformat"
)

// oldLeader returns a manager that accepts every write, as one that is not upgraded yet does with fields that it does not know.
func oldLeader(t *testing.T, format *uint32) (*fake, *client.Client) {
	f := newFake(t, []string{"a"}, func(_ *manager, c received) (any, error) {
		if _, isList := c.request.(*holdfast.ListRequest); !isList {
			return &api.UpdateServiceResponse{}, nil
		}
		o := &holdfast.Object{}
		o.SetValue(&api.Cluster{Format: *format})
		return &holdfast.ListResponse{Objects: []*holdfast.Object{o}}, nil
	})
	return f, f.client(t, client.Options{Endpoints: []string{"unix:///a"}})
}

func TestSettingsNeedTheirFormat(t *testing.T) {
	canary := api.ServiceSpec{Annotations: api.Annotations{Name: "web"}, Update: &api.UpdateConfig{Canary: 1}}
	update := func(spec *api.ServiceSpec) *api.UpdateServiceRequest { return &api.UpdateServiceRequest{Spec: spec} }
	create := func(r *api.Resource) *holdfast.TxnRequest {
		o := &holdfast.Object{}
		o.SetValue(r)
		return &holdfast.TxnRequest{Operations: []*holdfast.Operation{{Op: &holdfast.Operation_Create{Create: o}}}}
	}
	for name, c := range map[string]struct {
		request any
		needs   uint32
	}{
		"no setting":           {update(&api.ServiceSpec{Update: &api.UpdateConfig{Parallelism: 1}}), 1},
		"a field":              {update(&canary), clusterformat.Oldest},
		"a value of zero":      {update(&api.ServiceSpec{RestartMaxDelay: &types.Duration{}}), clusterformat.Oldest},
		"a service of a stack": {&holdfast.DeployRequest{Services: []api.ServiceSpec{{}, canary}}, clusterformat.Oldest},
		"a drain":              {&api.UpdateNodeRequest{Spec: &api.NodeSpec{Drain: &api.Drain{Evict: true}}}, clusterformat.Oldest},
		"a transaction":        {create(&api.Resource{Finalizers: []string{"cloud"}}), clusterformat.Oldest},
		"what was read":        {create(&api.Resource{Meta: api.Meta{Generation: 1}}), 1},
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

// The hold can be set and released in every format.
func TestHoldNeedsNoFormat(t *testing.T) {
	if err := clusterformat.CheckRequest(1, &api.UpdateClusterRequest{Spec: &api.ClusterSpec{HoldFormat: true}}); err != nil {
		t.Error(err)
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
	if err := send(canary); err == nil || !strings.Contains(err.Error(), "the field canary") || errkind.Hint(err) == "" {
		t.Errorf("in format 2: %v", err)
	}
	format = clusterformat.Oldest
	for range 3 {
		if err := send(canary); err != nil {
			t.Errorf("after the upgrade: %v", err)
		}
	}
	if reads := f.received("List"); len(reads) != 2 || reads[0].freshness != "linearizable" {
		t.Errorf("the reads are %+v, want two of the present", reads)
	}
}

func TestFirstReplyHasTheFormat(t *testing.T) {
	canary := &api.UpdateServiceRequest{Spec: &api.ServiceSpec{Update: &api.UpdateConfig{Canary: 1}}}
	for announced, wantQuestions := range map[string]int{"": 1, "2": 1, "7": 0, "99": 0} {
		f, cl := oldLeader(t, new(uint32(clusterformat.Oldest)))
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
