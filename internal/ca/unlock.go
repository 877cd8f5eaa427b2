package ca

import (
	"encoding/base64"
	"strings"

	"holdfast/errkind"
)

// unlockPrefix begins SwarmKit's unlock keys.
const unlockPrefix = "SWMKEY-1-"

// UnlockKeySize is the length of an unlock key in bytes.
const UnlockKeySize = 32

// FormatUnlockKey returns an unlock key as people write it.
func FormatUnlockKey(key []byte) string {
	return unlockPrefix + base64.RawStdEncoding.EncodeToString(key)
}

// ParseUnlockKey is the inverse of FormatUnlockKey.
func ParseUnlockKey(text string) ([]byte, error) {
	encoded, ok := strings.CutPrefix(strings.TrimSpace(text), unlockPrefix)
	key, err := base64.RawStdEncoding.DecodeString(encoded)
	if !ok || err != nil || len(key) != UnlockKeySize {
		return nil, errkind.Field("key", "is not an unlock key: expected the form %s…", unlockPrefix).
			WithHint("print the key on a running manager: ctl cluster unlock-key")
	}
	return key, nil
}
