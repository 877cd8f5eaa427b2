// Package storedlist answers requests for all services or all tasks with the bytes that the store has. Proxies and dashboards make such
// requests all day, and decoding and encoding the objects would take most of their time.
//
// It decides nothing about what a caller sees. An object that may need a change is decoded, and passed to the functions that the
// ordinary path uses. TestStoredListsEqualDecodedOnes in package managerengine compares the two paths.
package storedlist

import (
	"context"
	"slices"
	"sync/atomic"

	"google.golang.org/protobuf/encoding/protowire"

	"holdfast/api"
	"holdfast/internal/ca"
	"holdfast/internal/manager/rules/downnodes"
	"holdfast/internal/manager/server/call"
	"holdfast/internal/manager/server/query"
	"holdfast/internal/wire/codec"
	"holdfast/manager/state/store"
)

// maxBytes leaves the largest lists to the ordinary path, which knows the limit of a reply and its error.
const maxBytes = 60 << 20

// fieldObjects is the number of the objects in both replies.
const fieldObjects = 1

// Lists is safe for concurrent use.
type Lists struct {
	Reader query.Reader
	// Root returns the state that this manager has, without waiting.
	Root func() store.ReadTx

	down               downnodes.Finder
	forEngines, forAny atomic.Pointer[shownServices]
}

// wholeList is what a request asks for.
type wholeList struct {
	table    *store.AnyTable
	runtimes []string // empty for all; engines always name some
	limit    uint32
	isEngine bool // the objects are shown as in a Docker swarm
}

func (w wholeList) selects(runtime string) bool {
	isNamed := runtime != "" && slices.Contains(w.runtimes, runtime)
	return len(w.runtimes) == 0 || isNamed
}

func (w wholeList) fitsOnePage(tx store.ReadTx) bool {
	return w.limit == 0 || w.table.Count(tx, "") <= int(w.limit)
}

// Reply returns the encoded reply to a call that has been admitted. Without a reply or an error, the ordinary path must handle the call.
func (l *Lists) Reply(ctx context.Context, request any) (codec.Raw, error) {
	w, isWhole := parse(request)
	if !isWhole {
		return nil, nil
	}

	// The replies to other roles are filtered on their way out, which needs decoded objects.
	role := call.CallerFrom(ctx).Role
	seesAll := role == call.ManagerEngine || role == call.LocalUser || role == ca.Admin
	if !seesAll || !w.fitsOnePage(l.Root()) {
		return nil, nil
	}
	w.isEngine = role == call.ManagerEngine

	tx, err := l.Reader.Read(ctx)
	if err != nil || !w.fitsOnePage(tx) {
		return nil, err
	}
	return l.encode(tx, w)
}

// parse returns false if a request has any field but the runtimes and the limit.
func parse(request any) (_ wholeList, isWhole bool) {
	switch r := request.(type) {
	case *api.ListServicesRequest:
		known := api.ListServicesRequest{Limit: r.Limit}
		if r.Filters != nil {
			known.Filters = &api.ListServicesRequest_Filters{Runtimes: r.Filters.Runtimes}
		}
		return wholeList{table: store.Services.AnyTable, runtimes: r.Filters.GetRuntimes(), limit: r.Limit}, r.Size() == known.Size()
	case *api.ListTasksRequest:
		known := api.ListTasksRequest{Limit: r.Limit}
		if r.Filters != nil {
			known.Filters = &api.ListTasksRequest_Filters{Runtimes: r.Filters.Runtimes}
		}
		return wholeList{table: store.Tasks.AnyTable, runtimes: r.Filters.GetRuntimes(), limit: r.Limit}, r.Size() == known.Size()
	}
	return wholeList{}, false
}

// shower returns an object as the caller sees it, or nil to leave it out. The result is valid until the next call.
type shower func(store.Encoded) ([]byte, error)

func (l *Lists) encode(tx store.ReadTx, w wholeList) (codec.Raw, error) {
	all, isEncoded := w.table.Encoded(tx, store.All(), "")
	if !isEncoded {
		return nil, nil
	}
	size := 0
	for e := range all {
		size += len(e.Data)
	}
	if size > maxBytes {
		return nil, nil
	}

	newShower := l.serviceShower
	if w.table == store.Tasks.AnyTable {
		newShower = l.taskShower
	}
	show, err := newShower(tx, w)
	if err != nil {
		return nil, err
	}

	reply := make([]byte, 0, size+size/8)
	for e := range all {
		data, err := show(e)
		if err != nil || len(reply) > maxBytes {
			return nil, err
		}
		if data != nil {
			reply = appendField(reply, fieldObjects, data)
		}
	}
	return reply, nil
}

func appendField(to []byte, number protowire.Number, content []byte) []byte {
	return protowire.AppendBytes(protowire.AppendTag(to, number, protowire.BytesType), content)
}
