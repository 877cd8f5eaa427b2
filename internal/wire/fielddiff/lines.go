package fielddiff

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/aymanbagabas/go-udiff"

	"holdfast/internal/cli/display"
)

// A reply may compare hundreds of configs, so each result is bounded.
const (
	maxLines     = 200
	maxLineBytes = 500
	maxBytes     = 16 << 10
)

// Lines returns the differences between two texts in the unified format, without the file names and the line ends. It returns nothing if
// the texts are equal, or if one of them is binary data.
func Lines(before, after []byte) []string {
	if !isText(before) || !isText(after) || bytes.Equal(before, after) {
		return nil
	}
	const headerLines = 2
	all := strings.Split(strings.TrimSuffix(udiff.Unified("before", "after", string(before), string(after)), "\n"), "\n")
	all = all[min(headerLines, len(all)):]
	size := 0
	for i, line := range all {
		if i == maxLines || size > maxBytes {
			return append(all[:i], fmt.Sprintf(`\ Only %d of %d lines are shown`, i, len(all)))
		}
		if len(line) > maxLineBytes {
			all[i] = display.CutBytes(line, maxLineBytes, "…")
		}
		size += len(all[i])
	}
	return all
}

// Digest returns the short digest by which a diff identifies the data of a config.
func Digest(data []byte) string {
	const length = 12
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:])[:length]
}

func isText(data []byte) bool { return utf8.Valid(data) && bytes.IndexByte(data, 0) < 0 }
