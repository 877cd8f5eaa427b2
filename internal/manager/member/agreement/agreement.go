// Package agreement compares the state hashes that the members report. If a member's hash differs from that of a
// majority of the voters, its state is wrong because of a fault in its memory, disk or program, and it must stop.
//
//	r := agreement.NewRecord()
//	r.Note(member, agreement.Point{Revision: revision, Hash: hash}) // for each report
//	if r.Judge(self, voters, others).Minority {
//		// stop this member
//	}
//
// A Record must be used by one goroutine at a time.
package agreement

import "slices"

// maxPoints is the number of points that are kept for each member. It is large enough that two members at slightly
// different revisions have one in common.
const maxPoints = 8

// Point is the state hash at a revision.
type Point struct {
	Revision uint64
	Hash     string
}

// Record holds the last reports of all members.
type Record struct {
	points map[uint64][]Point // by raft ID, newest last
}

// NewRecord returns an empty record.
func NewRecord() *Record { return &Record{points: map[uint64][]Point{}} }

// Note adds a member's report. A report without a hash is ignored.
func (r *Record) Note(member uint64, p Point) {
	reported := r.points[member]
	if p.Hash == "" || slices.Contains(reported, p) {
		return
	}
	if len(reported) == maxPoints {
		reported = reported[1:]
	}
	r.points[member] = append(reported, p)
}

// Keep removes all members that are not in the list.
func (r *Record) Keep(members []uint64) {
	for id := range r.points {
		if !slices.Contains(members, id) {
			delete(r.points, id)
		}
	}
}

// at returns the hash that a member reported for a revision. If there are two, the later report counts.
func (r *Record) at(member, revision uint64) (hash string, ok bool) {
	for _, p := range slices.Backward(r.points[member]) {
		if p.Revision == revision {
			return p.Hash, true
		}
	}
	return "", false
}

// Finding is the result of comparing a member's state with the others.
type Finding struct {
	Revision uint64   // newest revision with a difference
	Equal    []uint64 // members with the same hash at the newest common revision
	Differ   []uint64 // members with another hash there
	// Minority is true if a majority of the voters has the same hash, and this member has another one.
	Minority bool
	// Split is true if all voters have reported a hash, and no majority has the same one.
	Split bool
}

// Judge compares the member self with the others.
func (r *Record) Judge(self uint64, voters, others []uint64) Finding {
	var f Finding
	for _, other := range others {
		revision, equal, ok := r.compare(self, other)
		switch {
		case !ok:
		case equal:
			f.Equal = append(f.Equal, other)
		default:
			f.Differ = append(f.Differ, other)
			f.Revision = max(f.Revision, revision)
		}
	}
	if f.Revision > 0 {
		f.Minority, f.Split = r.count(self, voters, f.Revision)
	}
	return f
}

// compare compares two members at the newest revision for which both have reported a hash.
func (r *Record) compare(a, b uint64) (revision uint64, equal, ok bool) {
	for _, p := range r.points[a] {
		if hash, reported := r.at(b, p.Revision); reported && p.Revision >= revision {
			revision, equal, ok = p.Revision, hash == p.Hash, true
		}
	}
	return revision, equal, ok
}

// count counts the voters' hashes at a revision.
func (r *Record) count(self uint64, voters []uint64, revision uint64) (minority, split bool) {
	own, _ := r.at(self, revision)
	counts, reported, most := map[string]int{}, 0, ""
	for _, v := range voters {
		hash, ok := r.at(v, revision)
		if !ok {
			continue
		}
		reported++
		counts[hash]++
		if counts[hash] > counts[most] {
			most = hash
		}
	}
	majority := counts[most] >= len(voters)/2+1
	return majority && most != own, !majority && reported == len(voters)
}
