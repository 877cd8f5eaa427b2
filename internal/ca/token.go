package ca

import (
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"math/big"
	"strings"

	"holdfast/errkind"
)

// A join token is SWMTKN-1-DIGEST-SECRET. DIGEST is the SHA-256 of the root's PEM, with which a node recognises the
// cluster before it trusts anybody. Both are numbers in base 36, padded with zeros: engines check their lengths.
const (
	tokenPrefix  = "SWMTKN-1-"
	digestLength = 50
	secretLength = 25
	secretBytes  = 16
)

// NewToken returns a new join token for the cluster with a root.
func NewToken(root []byte) string { return tokenPrefix + digest(root) + "-" + newSecret() }

// RenewToken returns a token with another secret, for the same cluster. ok is false if there is no token.
func RenewToken(token string) (renewed string, ok bool) {
	at := strings.LastIndexByte(token, '-') + 1
	return token[:at] + newSecret(), at > 0
}

func newSecret() string {
	secret := make([]byte, secretBytes)
	rand.Read(secret)
	return base36(secret, secretLength)
}

func digest(root []byte) string {
	sum := sha256.Sum256(root)
	return base36(sum[:], digestLength)
}

func base36(b []byte, length int) string {
	text := new(big.Int).SetBytes(b).Text(36)
	return strings.Repeat("0", length-len(text)) + text
}

// CheckRoot fails unless a token belongs to the cluster with a root. It checks the form of the token, too.
func CheckRoot(token string, root []byte) error {
	rest, ok := strings.CutPrefix(token, tokenPrefix)
	if !ok || len(rest) != digestLength+1+secretLength || rest[digestLength] != '-' {
		return errkind.Field("token", "is not a join token: expected the form %sDIGEST-SECRET", tokenPrefix).
			WithHint("ctl cluster token prints the tokens of a cluster")
	}
	if rest[:digestLength] != digest(root) {
		return errkind.Field("token", "is for another cluster, or has been rotated").
			WithHint("ctl cluster token prints the current tokens")
	}
	return nil
}

// SameToken compares two tokens in a time that does not depend on where they differ. An empty one equals none.
func SameToken(a, b string) bool {
	return a != "" && subtle.ConstantTimeCompare([]byte(a), []byte(b)) == 1
}
