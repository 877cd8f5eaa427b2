package manager_test

import (
	"fmt"
	"testing"

	"google.golang.org/grpc"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/testsupport/prereq"
	"holdfast/manager"
	"holdfast/manager/state/store"
)

// TestLargestTransaction finds the largest transaction that is accepted, and reads its objects from every manager.
func TestLargestTransaction(t *testing.T) {
	prereq.Long(t)
	managers := startThree(t, manager.Config{})
	objects := holdfast.NewObjectsClient(managers[1].remote(t))
	const step = 128
	for missing := 0; ; missing += step {
		request := &holdfast.TxnRequest{}
		for i := range 5 {
			spec := api.ConfigSpec{Annotations: api.Annotations{Name: fmt.Sprint("c", i)}, Data: make([]byte, store.MaxTransactionBytes/5-missing/5)}
			request.Operations = append(request.Operations, &holdfast.Operation{Op: &holdfast.Operation_Create{
				Create: &holdfast.Object{Target: &holdfast.Object_Config{Config: &api.Config{Spec: spec}}},
			}})
		}
		resp, err := objects.Txn(t.Context(), request, grpc.MaxCallRecvMsgSize(2*store.MaxTransactionBytes))
		if errkind.Is(errkind.FromStatus(err), errkind.Limit) && missing < 64*step {
			continue
		}
		if err != nil {
			t.Fatal(err)
		}
		t.Logf("accepted with %d bytes", request.Size())
		for i, m := range managers {
			id := resp.Objects[4].GetConfig().ID
			got, err := api.NewControlClient(m.control(t)).GetConfig(t.Context(), &api.GetConfigRequest{ConfigID: id})
			if err != nil || len(got.Config.Spec.Data) != len(request.Operations[4].GetCreate().GetConfig().Spec.Data) {
				t.Errorf("manager %d: %v", i+1, err)
			}
		}
		return
	}
}
