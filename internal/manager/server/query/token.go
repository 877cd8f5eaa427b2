package query

import (
	"encoding/base64"
	"encoding/binary"
	"hash/crc32"

	"holdfast/errkind"
)

// Token marks the end of a page, so that the next one can start there. Clients get it in the field continue.
type Token struct {
	Revision uint64 // the revision that all pages show
	After    string // the last ID of the page
}

const (
	tokenList = 1   // the type byte of a Token
	tokenSum  = 4   // size of the checksum at the end
	maxAfter  = 128 // maximum size of an ID
)

// Encode returns the token as an opaque string.
func (t Token) Encode() string {
	b := binary.AppendUvarint(nil, t.Revision)
	return SealToken(tokenList, append(b, t.After...))
}

// DecodeToken decodes the result of Encode. It fails with errkind.Invalid on the field continue.
func DecodeToken(s string) (Token, error) {
	body, err := OpenToken(tokenList, s, binary.MaxVarintLen64+maxAfter)
	if err != nil {
		return Token{}, err
	}
	revision, n := binary.Uvarint(body)
	if n <= 0 {
		return Token{}, ErrToken()
	}
	t := Token{Revision: revision, After: string(body[n:])}
	if t.After == "" || t.Encode() != s { // not the canonical encoding
		return Token{}, ErrToken()
	}
	return t, nil
}

// SealToken encodes a token as an opaque string with a checksum. form says what the token is for: tokenList is for
// lists, and other tokens use other numbers.
func SealToken(form byte, body []byte) string {
	b := make([]byte, 0, 1+len(body)+tokenSum)
	b = append(append(b, form), body...)
	b = binary.BigEndian.AppendUint32(b, checksum(b))
	return base64.RawURLEncoding.EncodeToString(b)
}

// OpenToken returns the body of a token, which must have the given form and at most most bytes. It fails with ErrToken.
func OpenToken(form byte, s string, most int) ([]byte, error) {
	if len(s) > base64.RawURLEncoding.EncodedLen(1+most+tokenSum) {
		return nil, ErrToken()
	}
	b, err := base64.RawURLEncoding.Strict().DecodeString(s)
	if err != nil || len(b) < 1+tokenSum || b[0] != form {
		return nil, ErrToken()
	}
	body, sum := b[:len(b)-tokenSum], b[len(b)-tokenSum:]
	if checksum(body) != binary.BigEndian.Uint32(sum) {
		return nil, ErrToken()
	}
	return body[1:], nil
}

// ErrToken returns the error for an invalid page token: errkind.Invalid on the field continue.
func ErrToken() error {
	return errkind.Field("continue", "is not a valid continue token for this cluster").
		WithHint("start the list again, without a continue token")
}

func checksum(b []byte) uint32 { return crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)) }
