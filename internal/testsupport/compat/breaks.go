package compat

import "strings"

// breakOf returns the break that the loss of a line of a baseline is.
func breakOf(baseline, line string) Break {
	b := Break{Text: line}
	switch baseline {
	case "ctl", "managerd":
		b.Name, b.Within = commandNames(line)
	case "ctl-output", "docker-routes":
		b.Name = line
	case "ctl-json": // cluster.snapshot: "version,omitempty" string
		owner, field, _ := strings.Cut(line, ": ")
		b.Name = owner + "." + before(strings.TrimPrefix(strings.TrimPrefix(field, "embeds "), `"`), `",`)
	case "http-routes": // GET /v1/kinds?continue
		b.Name, b.Within = line, []string{before(line, "?")}
	case "metrics": // holdfast_behind{} gauge, or GET /livez answers 200
		b.Name, _, _ = strings.Cut(before(line, "{"), " answers ")
	case "rpcs": // remote API: /holdfast.v1.Stacks/List
		_, method, _ := strings.Cut(line, ": /")
		b.Name = strings.ReplaceAll(method, "/", ".")
	case "proto":
		// Messages and enums get no name. Logs, snapshots and backups contain them, and even some requests.
		if signature, isRPC := strings.CutPrefix(line, "rpc "); isRPC {
			b.Name = before(signature, "(")
		}
	}
	return b
}

// commandNames returns the name of a line that Commands has written, and the names of what contains it.
func commandNames(line string) (name string, within []string) {
	path, detail, _ := strings.Cut(line, ": ")
	words := strings.Fields(path)
	for i := range words {
		within = append(within, strings.Join(words[:i+1], " "))
	}

	if detail == "" {
		return path, within
	}
	if alias, isAlias := strings.CutPrefix(detail, "alias "); isAlias {
		return strings.TrimSuffix(path, words[len(words)-1]) + alias, within
	}
	flag := before(detail, " ")
	return path + " " + flag, append(within, words[0]+" "+flag) // each command has a line for a global flag
}

// before returns a text up to the first of some characters.
func before(text, characters string) string {
	if i := strings.IndexAny(text, characters); i >= 0 {
		return text[:i]
	}
	return text
}
