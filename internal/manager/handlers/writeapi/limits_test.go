package writeapi_test

import (
	"fmt"
	"testing"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/errkind"
	"holdfast/internal/testsupport/inprocess"
	"holdfast/internal/testsupport/prereq"
	"holdfast/manager"
	"holdfast/manager/state/store"
)

// TestLargestTransaction finds the largest transaction that is accepted, and reads its objects from every manager.
func TestLargestTransaction(t *testing.T) {
	prereq.Long(t)
	managers := inprocess.StartThree(t, manager.Config{})

	// With the race detector on a busy machine, such a write can outlast the election timeout. The Go client retries it, and the reads.
	follower := managers[1]
	c := newClient(t, client.Options{
		Endpoints: []string{follower.Ready.Remote}, Certificate: follower.Certificate(t), RetryFor: time.Minute,
	})
	defer c.Close()

	const step = 128
	for missing := 0; ; missing += step {
		request := &holdfast.TxnRequest{}
		for i := range 5 {
			spec := api.ConfigSpec{Annotations: api.Annotations{Name: fmt.Sprint("c", i)}, Data: make([]byte, store.MaxTransactionBytes/5-missing/5)}
			request.Operations = append(request.Operations, &holdfast.Operation{Op: &holdfast.Operation_Create{
				Create: &holdfast.Object{Target: &holdfast.Object_Config{Config: &api.Config{Spec: spec}}},
			}})
		}
		resp, err := c.Objects().Txn(t.Context(), request)
		if errkind.Is(err, errkind.Limit) && missing < 64*step {
			continue
		}
		if err != nil {
			t.Fatal(err)
		}
		t.Logf("accepted with %d bytes", request.Size())
		for i, m := range managers {
			id := resp.Objects[4].GetConfig().ID
			reader := newClient(t, client.Options{Endpoints: []string{"unix://" + m.Ready.Control}, RetryFor: time.Minute})
			defer reader.Close()
			got, err := api.NewControlClient(reader.Conn()).GetConfig(t.Context(), &api.GetConfigRequest{ConfigID: id})
			if err != nil || len(got.Config.Spec.Data) != len(request.Operations[4].GetCreate().GetConfig().Spec.Data) {
				t.Errorf("manager %d: %v", i+1, err)
			}
		}
		return
	}
}

func newClient(t *testing.T, o client.Options) *client.Client {
	t.Helper()
	c, err := client.New(o)
	if err != nil {
		t.Fatal(err)
	}
	return c
}
