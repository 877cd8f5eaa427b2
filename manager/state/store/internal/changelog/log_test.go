package changelog_test

import (
	"fmt"
	"strings"
	"testing"

	"holdfast/api/holdfast"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state/store/internal/changelog"
	"holdfast/manager/state/store/internal/records"
)

func describe(e *changelog.Entry) string {
	c := e.Changes[0]
	return fmt.Sprint(e.Revision, e.Request(), c.Key(), c.Old, c.New)
}

// Packing has no effect on any result, and a copy of a log keeps its revisions when the log is trimmed.
func TestPackedLogReadsTheSame(t *testing.T) {
	const revisions, floor = 500, 123
	tables := []*records.Table{
		records.NewTable("configs", &kinds.Kind{Number: holdfast.Kind_KIND_CONFIG}, nil, 0),
		records.NewTable("secrets", &kinds.Kind{Number: holdfast.Kind_KIND_SECRET}, nil, 1),
	}
	var log changelog.Log
	var packer changelog.Packer
	var want []string
	newest := map[string]records.Record{}

	for revision := uint64(1); revision <= revisions; revision++ {
		id := fmt.Sprint(revision % 10)
		now := records.Record{ID: id, Data: []byte(strings.Repeat(id, int(revision))), Version: revision}
		e := changelog.EntryOf(&holdfast.Transaction{Revision: revision, Caller: "jane", Message: id}, len(now.Data))
		e.Changes = []changelog.Change{{Table: tables[revision%2], Old: newest[id], New: now}}
		newest[id], want = now, append(want, describe(e))

		log.Push(e)
		log.Pack(16<<10, &packer)
	}
	whole := log
	log.Trim(floor, revisions, 1<<30)

	for after, l := range map[int]changelog.Log{0: whole, floor: log} {
		var got []string
		for e := range l.Forward(0, revisions, changelog.Any) {
			got = append(got, describe(e))
		}
		if l.Packed() == 0 || strings.Join(got, "\n") != strings.Join(want[after:], "\n") {
			t.Errorf("the log after revision %d has %d packed entries, and differs: it has %d entries", after, l.Packed(), len(got))
		}
	}
}
