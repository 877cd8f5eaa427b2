package engines

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// difference is an allowed difference from a stock swarm.
type difference struct {
	only   socketKind                    // empty for both of Holdfast's sockets
	at     *regexp.Regexp                // the paths of the fields
	allows func(stock, ours string) bool // a missing field is "", and a text has quotes
}

func (d difference) covers(kind socketKind, at, stock, ours string) bool {
	return (d.only == "" || d.only == kind) && d.at.MatchString(at) && d.allows(stock, ours)
}

// allowedDifferences lists all that may differ from a stock swarm. docs/reference/differences.md must describe each entry.
func allowedDifferences() []difference {
	return slices.Concat(errorDifferences(), objectDifferences(), []difference{
		// Holdfast does in one write what Swarm does in several.
		{"", regexp.MustCompile(`^event (network|service|node) update \S+ \[name:\w+\]$`), fewer},
	})
}

func errorDifferences() []difference {
	at := regexp.MustCompile
	return []difference{
		{"", at(`^error .*\.message$`), saysMore},
		// Swarm lists the users of an object in a random order, or names any one of them.
		{"", at(`^error (secret|config|network) in use \.message$`), sameUpTo("service")},
		{"", at(`^error .* without a version \.message$`), sameUpTo("version ''")},
		{"", at(`^error template .*\.message$`), sameUpTo("failed:")}, // the rest comes from Go's library
		{"", at(`^error volume exists (status|\.prefix)$`), values(`500|.*Unknown.*`, `409|.*AlreadyExists.*`)},
		{atManagerd, at(`^error .*\.prefix$`), values(`.*`, `""`)},
		{atManagerd, at(`^error second (init|join) \.message$`), sameUpTo("already part of a swarm.")},
		{atManagerd, at(`^error unknown network of a service status$`), values(`404|500`, `400`)},
		// A managerd keeps the errors of Engine 28, which 29 has reworded.
		{atManagerd, at(`^error logs without a stream `), values(`400|"must specify at least one.*`, `500|"Bad parameters: you must choose.*`)},
		{atManagerd, at(`^error no subnet \.message$`), sameUpTo("invalid network config:")},
		{atManagerd, at(`^error last manager `), values(`.*`, ``)}, // it is not provoked, because it would succeed
	}
}

func objectDifferences() []difference {
	at := regexp.MustCompile
	return []difference{
		// Swarm hides the default pool if the client that created the swarm has sent an empty list.
		{"", at(`\.DefaultAddrPool(\[0\])?$`), values(`<nil>|`, `"10.0.0.0/8"|`)},
		{atEngine, at(`\.RemoteManagers\[0\]\.NodeID$`), values(`"<worker1>"`, `"\*"`)},
		{"", at(`\.ManagerStatus\.Addr$`), values(`.*:2377"`, `.*:2378"`)},
		{"", at(`\.Endpoint\.Spec(\.Mode)?$`), values(`map\[\]|`, `"vip"|"dnsrr"|`)},
		{"", at(`\[(paused|reverted)\]\.UpdateStatus\.Message$`), namesFailure},
		{"", at(`\[paused\]\.Spec\.Labels(\.holdfast-update-failed)?$`), values(`map\[\]|`, `"true"|`)},
		{"", at(`\[plugin#1\]\.Status\.Err$`), saysMore},
		{atManagerd, at(`create web \.Warnings`), values(`<nil>|`, `".*"|`)},
		{"", at(`job.*\.JobIteration(\.Index)?$`), values(`map\[\]|`, `\*|`)},
		{"", at(`\[job#1\]\.Slot$`), values(``, `1`)},
		{"", at(`/job\?insertDefaults=true \.Spec\.(Update|Rollback)Config\.`), values(`.*`, ``)},
		{"", at(`\.NetworksAttachments\[\d\]\.Network\.(CreatedAt|UpdatedAt|Version)`), values(`.*`, `"(0001|1970)-.*|map\[\]|`)},
		{atManagerd, at(`^GET /networks.*\.(Labels|Containers)$`), values(`<nil>|`, `map\[\]`)},
		{atEngine, at(`^GET /networks/\w+ \.Status\.IPAM\.`), values(`\d+`, ``)},
		// An engine drops these options before its manager sees them.
		{atManagerd, at(`\.Mounts\[0\]\.(Consistency|BindOptions\.(CreateMountpoint|Propagation))$`), values(``, `.+`)},
	}
}

// values allows the values that match two regular expressions in full.
func values(stock, ours string) func(string, string) bool {
	a, b := regexp.MustCompile(`^(`+stock+`)$`), regexp.MustCompile(`^(`+ours+`)$`)
	return func(stock, ours string) bool { return a.MatchString(stock) && b.MatchString(ours) }
}

// saysMore allows a text that begins with that of a stock swarm. It may name an object where Swarm has the ID.
func saysMore(stock, ours string) bool {
	names := strings.NewReplacer("<", "", ">", "")
	return stock != "" && strings.HasPrefix(names.Replace(ours), names.Replace(strings.TrimSuffix(stock, `"`)))
}

// sameUpTo is saysMore for the part of Swarm's text that ends with some words.
func sameUpTo(words string) func(string, string) bool {
	return func(stock, ours string) bool {
		before, _, found := strings.Cut(stock, words)
		return found && saysMore(before+words, ours)
	}
}

// namesFailure allows the name and the error of a failed task, where Swarm has its ID or nothing.
func namesFailure(stock, ours string) bool {
	return saysMore(strings.Replace(stock, "task *", "task ", 1), ours) && strings.Contains(ours, ".1 on worker1: ")
}

func fewer(stock, ours string) bool {
	a, _ := strconv.Atoi(stock) // an event that was not sent counts as 0
	b, _ := strconv.Atoi(ours)
	return b < a
}
