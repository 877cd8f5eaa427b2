package objectapi

import (
	"encoding/binary"
	"hash/crc32"
	"strings"

	"holdfast/api/holdfast"
	"holdfast/internal/manager/server/query"
)

// Forms of tokens. Form 1 is the token of a list, in package query.
const (
	tokenHistory  = 2
	tokenDiff     = 3
	tokenTimeline = 4
)

// maxTokenBytes is the maximum size of a token's content: up to five numbers, and an ID.
const maxTokenBytes = 5*binary.MaxVarintLen64 + 128

// historyToken is the position after a page of a History.
type historyToken struct {
	revision uint64 // the newest revision, which is the same for all pages
	floor    uint64 // the floor when the page was made
	objects  uint64 // checksum of the IDs of the objects that the history covers
	last     uint64 // revision of the last version in the page
	id       string // ID of that version's object
}

// diffToken is the position after a page of a Diff.
type diffToken struct {
	from, to uint64 // the compared revisions, which are the same for all pages
	kind     holdfast.Kind
	id       string
}

func (t historyToken) encode() string {
	return encodeToken(tokenHistory, t.id, t.revision, t.floor, t.objects, t.last)
}

func (t diffToken) encode() string {
	return encodeToken(tokenDiff, t.id, t.from, t.to, uint64(t.kind)) //nolint:gosec // kinds are small
}

func decodeHistoryToken(s string) (t historyToken, err error) {
	t.id, err = decodeToken(tokenHistory, s, &t.revision, &t.floor, &t.objects, &t.last)
	return t, err
}

func decodeDiffToken(s string) (t diffToken, err error) {
	var kind uint64
	t.id, err = decodeToken(tokenDiff, s, &t.from, &t.to, &kind)
	t.kind = holdfast.Kind(kind)
	if err == nil && uint64(t.kind) != kind { //nolint:gosec // that is what is tested
		return diffToken{}, query.ErrToken()
	}
	return t, err
}

func encodeToken(form byte, id string, numbers ...uint64) string {
	var b []byte
	for _, n := range numbers {
		b = binary.AppendUvarint(b, n)
	}
	return query.SealToken(form, append(b, id...))
}

// decodeToken decodes the result of encodeToken. It fails with errkind.Invalid on the field continue.
func decodeToken(form byte, s string, numbers ...*uint64) (id string, err error) {
	b, err := query.OpenToken(form, s, maxTokenBytes)
	if err != nil {
		return "", err
	}
	values := make([]uint64, len(numbers))
	for i, n := range numbers {
		size := 0
		*n, size = binary.Uvarint(b)
		if size <= 0 {
			return "", query.ErrToken()
		}
		values[i], b = *n, b[size:]
	}
	id = string(b)
	if id == "" || encodeToken(form, id, values...) != s { // not the canonical encoding
		return "", query.ErrToken()
	}
	return id, nil
}

// checksum returns the checksum of a list of IDs.
func checksum(ids []string) uint64 {
	return uint64(crc32.Checksum([]byte(strings.Join(ids, "\x00")), crc32.MakeTable(crc32.Castagnoli)))
}
