package changelog

import (
	"holdfast/api/holdfast"
	"holdfast/manager/state"
)

// provenance says which transaction a revision is, and which request has made it. The change log can have hundreds of thousands of
// revisions that are smaller than this, so its parts share one string.
type provenance struct {
	text   string
	ends   [parts]uint32
	origin holdfast.Origin
}

// The parts of a provenance.
const (
	partTxnID = iota
	partParent
	partRequestID
	partDigest
	partCaller
	partMessage
	parts
)

// newProvenance keeps only what is replicated of a request. Its callback would keep the whole call in memory, with the reply.
func newProvenance(txnID, parent []byte, r state.Request) provenance {
	var room [256]byte // on the stack
	p, text := provenance{origin: r.Origin}, room[:0]
	for i, part := range [parts]string{string(txnID), string(parent), r.ID, string(r.Digest), r.Caller, r.Message} {
		text = append(text, part...)
		p.ends[i] = uint32(len(text)) //nolint:gosec // a transaction has at most 4 MiB
	}
	p.text = string(text)
	return p
}

func (p *provenance) part(i int) string {
	if i == 0 {
		return p.text[:p.ends[0]]
	}
	return p.text[p.ends[i-1]:p.ends[i]]
}

// bytes returns a copy of a part, or nil if it is empty.
func (p *provenance) bytes(i int) []byte { return append([]byte(nil), p.part(i)...) }

// Request returns what is replicated of the request.
func (p *provenance) Request() state.Request {
	return state.Request{
		ID: p.part(partRequestID), Digest: p.bytes(partDigest), Caller: p.part(partCaller), Message: p.part(partMessage), Origin: p.origin,
	}
}
