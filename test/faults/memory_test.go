package faults

import (
	"bytes"
	"context"
	"sync"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/encoding/protowire"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/wire/codec"
	"holdfast/test/testcluster"
)

// maxPeak limits the peak memory of a manager with an empty store. The requests of one peer may take 16 MiB
// encoded and 64 MiB decoded, and several times as much may wait for the garbage collector.
const maxPeak = 512 << 20

// TestMemory sends many large requests at once and checks the manager's peak memory.
func TestMemory(t *testing.T) {
	// An empty element of Txn's operations takes two bytes encoded, but a whole struct in memory.
	empty := func(n int) codec.Raw { return bytes.Repeat([]byte{2<<3 | byte(protowire.BytesType), 0}, n/2) }
	secret := &api.CreateSecretRequest{Spec: &api.SecretSpec{Data: make([]byte, 4<<20-100)}}
	long, err := secret.Marshal()
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		name    string
		method  string
		request codec.Raw
		calls   int
		want    errkind.Kind
	}{
		{"too long", holdfast.Objects_Txn_FullMethodName, empty(15 << 20), 6, errkind.Limit},
		{"full of empty elements", holdfast.Objects_Txn_FullMethodName, empty(4 << 20), 6, errkind.Limit},
		{"as long as allowed", api.Control_CreateSecret_FullMethodName, long, 200, errkind.Invalid},
	} {
		t.Run(c.name, func(t *testing.T) {
			m := testcluster.NewNetwork(t, 1).Members[0]
			before := memory(t, m, "VmHWM:")
			conn, err := grpc.NewClient("unix://"+m.Socket, grpc.WithTransportCredentials(insecure.NewCredentials()),
				grpc.WithDefaultCallOptions(grpc.ForceCodecV2(codec.New()), grpc.MaxCallSendMsgSize(len(c.request))))
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			ctx, cancel := context.WithTimeout(t.Context(), testcluster.Timeout)
			defer cancel()
			var calls sync.WaitGroup
			for range c.calls {
				calls.Go(func() {
					err := errkind.FromStatus(conn.Invoke(ctx, c.method, c.request, new(codec.Raw)))
					if !errkind.Is(err, c.want) {
						t.Errorf("error is %v, want one of kind %v", err, c.want)
					}
				})
			}
			calls.Wait()
			after := memory(t, m, "VmHWM:")
			t.Logf("peak memory: %d MiB before, %d MiB after", before>>20, after>>20)
			if after > maxPeak {
				t.Errorf("peak memory is %d MiB", after>>20)
			}
		})
	}
}
