package peers

import "slices"

// maxPoints is the number of points that are kept for each member. It is large enough that two members at slightly
// different revisions have one in common.
const maxPoints = 8

// hashPoint is the state hash at a revision.
type hashPoint struct {
	Revision uint64
	Hash     string
}

// hashRecord holds the last reports of all members. A member whose hash differs from that of a majority of the voters has a wrong state,
// because of a fault in its memory, disk or program, and must stop. A record is used by one goroutine at a time.
type hashRecord struct {
	points map[uint64][]hashPoint // by raft ID, newest last
}

// newHashRecord returns an empty record.
func newHashRecord() *hashRecord { return &hashRecord{points: map[uint64][]hashPoint{}} }

// Note adds a member's report. A report without a hash is ignored.
func (r *hashRecord) Note(member uint64, p hashPoint) {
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
func (r *hashRecord) Keep(members []uint64) {
	for id := range r.points {
		if !slices.Contains(members, id) {
			delete(r.points, id)
		}
	}
}

// at returns the hash that a member reported for a revision. If there are two, the later report counts.
func (r *hashRecord) at(member, revision uint64) (hash string, ok bool) {
	for _, p := range slices.Backward(r.points[member]) {
		if p.Revision == revision {
			return p.Hash, true
		}
	}
	return "", false
}

// hashFinding is the result of comparing a member's state with the others.
type hashFinding struct {
	Revision uint64   // newest revision with a difference
	Equal    []uint64 // members with the same hash at the newest common revision
	Differ   []uint64 // members with another hash there
	// Minority is true if a majority of the voters has the same hash, and this member has another one.
	Minority bool
	// Split is true if all voters have reported a hash, and no majority has the same one.
	Split bool
}

// Judge compares the member self with the others.
func (r *hashRecord) Judge(self uint64, voters, others []uint64) hashFinding {
	var f hashFinding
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
func (r *hashRecord) compare(a, b uint64) (revision uint64, equal, ok bool) {
	for _, p := range r.points[a] {
		if hash, reported := r.at(b, p.Revision); reported && p.Revision >= revision {
			revision, equal, ok = p.Revision, hash == p.Hash, true
		}
	}
	return revision, equal, ok
}

// count counts the voters' hashes at a revision.
func (r *hashRecord) count(self uint64, voters []uint64, revision uint64) (minority, split bool) {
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
