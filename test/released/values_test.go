package released

import (
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"
)

// values is a flattened JSON document. The keys are paths, such as "spec.task.container.args[0]".
type values map[string]string

func (v values) hasFieldsIn(path string) bool {
	return slices.ContainsFunc(slices.Collect(maps.Keys(v)), func(key string) bool { return strings.HasPrefix(key, path+".") })
}

// names replaces what differs between any two runs, such as IDs and times, by words that do not.
type names struct {
	pairs   []string       // each text, followed by its name
	random  *regexp.Regexp // the texts that have no name
	varying *regexp.Regexp // the paths whose values are not compared
}

func newNames() *names {
	const (
		time          = `\d{4}-\d\d-\d\dT[0-9:.]+(Z|[+-]\d\d:\d\d)`
		id            = `\b[0-9a-z]{25}\b`
		generatedName = `\bservice_[0-9a-z]{8}\b|-[0-9a-z]{12}\b` // of a service without a name, or a secret that was replaced
		keyedDigest   = `^"[0-9a-f]{12}"$`                        // of a secret's data

		revisions = `\.(index|revision|from|to|floor|versionRecords\[\d+\]\.rollbackTo)$`
		ofBackup  = `^output\.(sizeBytes|version|revisions|versions|requests)$` // the version is that of the program
		undo      = `\.undo\.changes$`                                          // it contains compressed IDs; its effects are compared
	)
	return &names{
		random:  regexp.MustCompile(strings.Join([]string{time, id, generatedName, keyedDigest}, "|")),
		varying: regexp.MustCompile(revisions + "|" + ofBackup + "|" + undo),
	}
}

func (n *names) add(text, name string) {
	if !slices.Contains(n.pairs, text) {
		n.pairs = append(n.pairs, text, name)
	}
}

func (n *names) replace(text string) string {
	for pair := range slices.Chunk(n.pairs, 2) {
		text = strings.ReplaceAll(text, pair[0], pair[1])
	}
	return n.random.ReplaceAllString(text, "<any>")
}

// flatten adds the values in a JSON document. Each list also gets an entry for its length.
func (n *names) flatten(into values, path string, document any) {
	switch document := document.(type) {
	case map[string]any:
		if len(document) == 0 {
			into[path] = "{}"
		}
		changed, _ := document["path"].(string) // in a history or a diff, it names the field that has the values old and new
		for key, value := range document {
			if (key == "old" || key == "new") && n.varying.MatchString("."+changed) {
				value = "<any>"
			}
			n.flatten(into, path+"."+n.replace(key), value)
		}
	case []any:
		into[path] = fmt.Sprintf("a list of %d", len(document))
		for i, value := range document {
			n.flatten(into, fmt.Sprintf("%s[%d]", path, i), value)
		}
	default:
		into[path] = n.replace(fmt.Sprintf("%#v", document))
		if n.varying.MatchString(path) {
			into[path] = fmt.Sprintf("any %T", document)
		}
	}
}

// output returns what a command with some arguments has printed for programs.
func (n *names) output(args, stdout string) values {
	var (
		printed        = values{}
		document       any
		asksForYAML    = regexp.MustCompile(`(-o|--output) yaml`).MatchString(args)
		isForPrograms  = regexp.MustCompile(`(^| )(-o|--output|-q|--quiet|--format|--count) `).MatchString(args + " ")
		text           = n.replace(stdout)
		printsOnlyAnID = regexp.MustCompile(`^(<ID of .*>|<any>)\n$`).MatchString(text)
	)
	if listsRevisions := strings.Contains(args, " history ") && !strings.HasPrefix(args, "stack "); listsRevisions {
		text = regexp.MustCompile(`(?m)^\d+$`).ReplaceAllString(text, "<revision>")
	}
	switch {
	case json.Unmarshal([]byte(stdout), &document) == nil, asksForYAML && yaml.Unmarshal([]byte(stdout), &document) == nil:
		n.flatten(printed, "output", document)
	case isForPrograms, printsOnlyAnID:
		printed["output"] = fmt.Sprintf("%q", text)
	}
	return printed
}

func TestOutput(t *testing.T) {
	const id = "0123456789abcdefghijklmno"
	for _, c := range []struct {
		args, stdout string
		want         values
	}{
		{"service ls", "ID NAME\n" + id + " web\n", values{}},
		{"service create nginx", id + "\n", values{"output": `"<ID of service web>\n"`}},
		{"config history one -q", "3\n6\n", values{"output": `"<revision>\n<revision>\n"`}},
		{"service ls -q", "", values{"output": `""`}},
		{"service inspect web", `{"args": ["a"], "meta": {"index": "7", "at": "2026-01-02T03:04:05.6Z"}}`, values{
			"output.args": "a list of 1", "output.args[0]": `"a"`, "output.meta.index": "any string", "output.meta.at": `"<any>"`,
		}},
		{"service diff -o json web", `{"path": "meta.index", "new": "7"}`, values{"output.path": `"meta.index"`, "output.new": `"<any>"`}},
		{"service inspect -o yaml web", "replicas: 2\nglobal: {}\n", values{"output.replicas": "2", "output.global": "{}"}},
	} {
		n := newNames()
		n.add(id, "<ID of service web>")
		if got := n.output(c.args, c.stdout); !maps.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", c.args, got, c.want)
		}
	}
}
