package usage_test

import (
	"testing"
	"time"

	"github.com/gogo/protobuf/types"
	"github.com/google/go-cmp/cmp"

	"holdfast/api"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state"
	"holdfast/manager/state/store/internal/records"
	"holdfast/manager/state/store/internal/usage"
)

// HEAD counts decoded resources, and ROOT encoded ones. Both must arrive at the same size.
func TestDecodedAndEncodedCountTheSame(t *testing.T) {
	for name, r := range map[string]*api.Resource{
		"a value":  {Kind: "Job", Annotations: api.Annotations{Name: "a"}, Payload: &types.Any{Value: []byte("value")}},
		"a lease":  {Kind: "job", TTL: types.DurationProto(time.Minute)},
		"an owner": {Kind: "job", Owner: "team/a", Finalizers: []string{"cleanup", kinds.ChildrenFinalizer}},
	} {
		data, err := r.Marshal()
		if err != nil {
			t.Fatal(err)
		}
		var decoded, encoded usage.Usage
		decoded.Follow([]state.Change{{New: r}})
		encoded.CountEncoded(records.Record{Data: data}, 1)

		quota := &api.ResourceQuota{KindBytes: map[string]uint64{"job": 1}}
		if diff := cmp.Diff(decoded.Uses(quota), encoded.Uses(quota)); diff != "" || decoded.IsEmpty() {
			t.Errorf("%s takes %d bytes: %s", name, decoded.Bytes(), diff)
		}

		encoded.Follow([]state.Change{{Old: r}})
		if !encoded.IsEmpty() {
			t.Errorf("%s leaves %d bytes after its removal", name, encoded.Bytes())
		}
	}
}
