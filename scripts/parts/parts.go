package main

import "slices"

// part is a benchmark in the package of a directory.
type part struct {
	dir, benchmark string
	rows           []row
}

// row is one value that a sub-benchmark reports.
type row struct{ name, unit, what string }

// Units of go test and of the benchmarks.
const (
	perCall  = "ns/op"
	allPages = "ms/100k"
	aMillion = "ms/1M"
	growth   = "growth"
)

func parts() []part {
	return []part{
		{"manager/state/store", "Restored", []row{
			{"heap", "heap-B/object", "memory per service with its indexes, among 100,000 services, after a restart"},
		}},
		{"manager/state/store", "Large", []row{
			{"memory", "heap-B/object", "memory per service with its indexes, among 100,000 services that were created one by one"},
		}},
		{"manager/state/store", "HistoryMemory", []row{
			{"10000_objects,_3_changes_each", "history-B/revision", "memory per revision in the history, in addition to the objects"},
			{"10000_objects,_3_changes_each", "requests-B/revision", "memory per entry in the table of request IDs"},
		}},
		{"internal/manager/handlers/objectapi", "Past", []row{
			{"list_10000_SORT_ID_now", perCall, "listing 10,000 objects by ID, which sends them as they are stored"},
			{"list_10000_SORT_NAME_now", perCall, "listing 10,000 objects by name, which decodes each object"},
			{"list_10000_SORT_ID_10000_back", perCall, "listing 10,000 objects at a past revision"},
		}},
		{"internal/manager/handlers/objectapi", "Paging", []row{
			{"/SORT_ID", allPages, "reading all pages of 100,000 resources"},
			{"/SORT_ID", growth, "reading all pages of 100,000 resources, compared with 10,000"},
			{".kind=widget/SORT_ID", allPages, "reading all pages of 100,000 resources, selected by `.kind`"},
			{"tier=front/SORT_ID", allPages, "reading all pages of 100,000 resources, selected by a label"},
			{".kind=widget/SORT_NAME", allPages, "reading all pages of 100,000 resources of one kind, sorted by name"},
			{".kind=widget/SORT_NAME", growth, "reading all pages of 100,000 resources of one kind, sorted by name, compared with 10,000"},
			{".kind=rare/SORT_ID", allPages, "listing 10 resources of one kind among 100,000 others"},
		}},
		{"internal/manager/handlers/objectapi", "Growth", slices.Concat(
			inLargeKinds("two_pages", "listing the first 2,000 items, with a write between the pages"),
			inLargeKinds("last", "listing the last 10 items"),
			inLargeKinds("unequal", "listing the first 10 items with `!=`"),
			inLargeKinds("label", "listing the only 10 items with a label"),
			inLargeKinds("count", "counting those 10 items"),
			inLargeKinds("watch", "finding those 10 items at the start of a watch"),
		)},
		{"internal/manager/handlers/objectapi", "History", []row{
			{"one_version", perCall, "reading the history of an object by ID, among 102,000 revisions"},
			{"one_version_by_name", perCall, "reading the history of an object by name, which searches these revisions"},
			{"1000_versions,_fields", perCall, "reading 1,000 versions of an object with their changed fields"},
			{"diff_of_100000_changes", perCall, "reading one page of 10,000 changes from a diff of 100,000 changes"},
		}},
		{"internal/manager/handlers/watchapi", "Idle", []row{
			{"streams=1000/watchers=1000", "B/watcher", "memory of a stream with one watcher, including gRPC and the client"},
			{"streams=10/watchers=10000", "B/watcher", "memory per watcher, with 1,000 watchers on one stream"},
		}},
		{"internal/manager/handlers/watchapi", "Commit", []row{
			{"by-node/1000-streams", perCall, "time from a write to its event, without Raft, when 1,000 streams each watch another node"},
			{"all/1000-streams", perCall, "time from a write to its event, without Raft, when all 1,000 streams receive the event"},
		}},
		{"internal/manager/handlers/stackapi", "Releases", []row{
			{"deploy-changed", perCall, "a deployment that changes one of five objects, in a store with 2,000 releases, without Raft"},
		}},
		{"internal/manager/handlers/stackapi", "WriteLock", []row{
			{"deploy", perCall, "a deployment of 2 MB"},
			{"deploy", "locked-ms/op", "the time for which a deployment of 2 MB holds the write lock"},
		}},
		{"manager/state/raft/storage", "Append", []row{
			{"disk/1x200", perCall, "writing one entry of 200 B, with one fsync"},
			{"disk/64x16384", perCall, "writing 64 entries of 16 KiB, with one fsync"},
			{"encode/64x16384", perCall, "only encoding and encrypting 64 entries of 16 KiB"},
		}},
	}
}

// inLargeKinds returns the rows for a sub-benchmark of Growth.
func inLargeKinds(name, what string) []row {
	return []row{{name, allPages, what + ", in a kind with 100,000"}, {name, aMillion, "the same, in a kind with 1,000,000"}}
}
