// Package diagnosis has what the Support service and ctl share.
package diagnosis

import (
	"log/slog"
	"regexp"
	"strings"
	"time"

	"holdfast/errkind"
)

// MaxProfile is the length of the longest CPU profile.
const MaxProfile = time.Minute

// Redact replaces the secrets that can be recognized by their form, in a log or in JSON: join tokens, unlock keys, private keys, and
// credentials in URLs. Managers log none of them, but people paste them into labels and messages.
func Redact(text []byte) []byte {
	secrets := regexp.MustCompile(`(?:SWMTKN|SWMKEY|AGE-SECRET-KEY)-[\w+/=-]+` +
		`|-----BEGIN [A-Z ]*PRIVATE KEY-----(?:[\w+/= :,-]|\\+[nr])*` +
		`|(://)[^\s/@"\\]+(@)`)
	return secrets.ReplaceAll(text, []byte("${1}REDACTED${2}"))
}

// ParseLevel returns the level with a name.
func ParseLevel(name string) (slog.Level, error) {
	for _, level := range Levels() {
		if strings.EqualFold(name, level.String()) {
			return level, nil
		}
	}
	return 0, errkind.Field("level", "%.40q is not one of debug, info, warn, error", name)
}

// Levels returns the levels of the log, the lowest first.
func Levels() []slog.Level {
	return []slog.Level{slog.LevelDebug, slog.LevelInfo, slog.LevelWarn, slog.LevelError}
}
