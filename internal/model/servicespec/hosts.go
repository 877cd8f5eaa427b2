package servicespec

import (
	"regexp"
	"slices"

	"holdfast/api"
)

// MentionsHost reports whether the variables or the command of a container use a host name: in a URL, before a port, or as the whole value
// of a variable that is named like an address.
func MentionsHost(c *api.ContainerSpec, host string) bool {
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
	return slices.ContainsFunc(slices.Concat(c.GetEnv(), c.GetCommand(), c.GetArgs()), inText) || slices.ContainsFunc(c.GetEnv(), isValue)
}
