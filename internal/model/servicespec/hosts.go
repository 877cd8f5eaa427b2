package servicespec

import (
	"regexp"
	"slices"
	"strings"

	"holdfast/api"
)

// MentionsHost reports whether the variables or the command of a container use a host name: in a URL, before a port, or as the whole value
// of a variable that is named like an address.
func MentionsHost(c *api.ContainerSpec, host string) bool {
	// Most containers lack the name, and compiling the patterns takes much longer than finding that out.
	texts := slices.Concat(c.GetEnv(), c.GetCommand(), c.GetArgs())
	if !slices.ContainsFunc(texts, func(text string) bool { return strings.Contains(strings.ToLower(text), strings.ToLower(host)) }) {
		return false
	}

	const (
		before = `(^|[^\w./-])`
		after  = `($|[^\w.@-])`
	)
	name := regexp.QuoteMeta(host)
	inURL := `://([^\s/]*@)?` + name + `($|[^\w.@:-])`
	withPort := `(` + before + `|//)` + name + `:\d+` + after
	asValue := `^[^=]*(HOST|ADDR|SERVER|ENDPOINT)[^=]*=` + name + `$`

	inText := regexp.MustCompile(`(?i)` + inURL + `|` + withPort).MatchString
	isValue := regexp.MustCompile(`(?i)` + asValue).MatchString
	return slices.ContainsFunc(texts, inText) || slices.ContainsFunc(c.GetEnv(), isValue)
}
