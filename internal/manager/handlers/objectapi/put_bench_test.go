package objectapi_test

import (
	"fmt"
	"strings"
	"testing"

	"holdfast/api/holdfast"
)

// BenchmarkWrites measures what the leader does for puts to 2,000 items, and for transactions that create 100, without Raft and gRPC.
func BenchmarkWrites(b *testing.B) {
	const items = 2000
	f, written := withKinds(b, "account"), 0
	value := func() string {
		written++
		return fmt.Sprintf(`{"Balance":%d,"Notes":"%s"}`, written, strings.Repeat("x", 380))
	}
	put := func() { f.txn(putOf(resource("account", fmt.Sprint("account-", written*7919%items), value()))) }
	for range 2 * items {
		put()
	}

	b.Run("put", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			put()
		}
	})
	b.Run("100 creates", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			r := &holdfast.TxnRequest{KeysOnly: true}
			for range 100 {
				r.Operations = append(r.Operations, create(resource("account", fmt.Sprintf("new-%09d", written), value())))
			}
			if _, err := f.Txn(b.Context(), r); err != nil {
				b.Fatal(err)
			}
		}
	})
}
