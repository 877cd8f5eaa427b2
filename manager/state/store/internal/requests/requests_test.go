package requests

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"holdfast/api/holdfast"
)

// A table has exactly its newest records, and a copy of it does not change when the table does.
func TestRequestTable(t *testing.T) {
	for _, c := range []struct{ bound, pushed, idBytes int }{
		{1, 5, 1}, {10, 2 * chunkRequests, 1}, {chunkRequests, 3*chunkRequests + 1, 1}, {700, 2000, 1}, {5, 20, chunkBytes / 2},
	} {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			record := func(n int) *holdfast.RequestRecord {
				return &holdfast.RequestRecord{
					ID: fmt.Sprintf("%d.0123456789abcdef", n/3), Digest: []byte{byte(n)}, Revision: uint64(2 * n),
					IDs: []string{strings.Repeat("x", c.idBytes)},
				}
			}
			var table Table
			copies := map[int]Table{}
			for n := 1; n <= c.pushed; n++ {
				table.Remember(record(3*n), c.bound)
				if n%97 == 1 || n == c.pushed {
					copies[n] = table
				}
			}
			for newest, table := range copies {
				var want, got []*holdfast.RequestRecord
				for n := 1; n <= c.pushed; n++ {
					r := record(3 * n)
					if n > newest-c.bound && n <= newest {
						want = append(want, r)
					}
					found, kept := table.Find(r.ID, r.Revision-1), len(want) > 0 && want[len(want)-1] == r
					if kept != (found != nil) || kept && found.Revision != r.Revision || (table.Find(r.ID, 0) != nil) != kept {
						t.Fatalf("after %d records, number %d is %v", newest, n, found)
					}
				}
				for r := range table.All() {
					got = append(got, r.record())
				}
				if diff := cmp.Diff(want, got); diff != "" || table.count != len(want) || table.floor != want[0].Revision-6 {
					t.Fatalf("after %d records: count %d, floor %d: %s", newest, table.count, table.floor, diff)
				}
			}
		})
	}
}

func TestRequestsWithTheSameHashAreApart(t *testing.T) {
	const one, other = "plumless", "buckeroo"
	if hashOfRequest(one) != hashOfRequest(other) {
		t.Fatal("the IDs do not collide")
	}
	var table Table
	table.Remember(&holdfast.RequestRecord{ID: one, Revision: 1}, 10)
	if r := table.Find(other, 0); r != nil {
		t.Errorf("found %v", r)
	}
	table.Remember(&holdfast.RequestRecord{ID: other, Revision: 2}, 10)
	if r := table.Find(one, 0); r.GetRevision() != 1 {
		t.Errorf("found %v", r)
	}
}
