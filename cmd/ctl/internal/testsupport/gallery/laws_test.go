package gallery

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/google/go-cmp/cmp"
	"go.yaml.in/yaml/v2"
)

// checkLaws checks what must hold for each command in each form.
func checkLaws(t *testing.T, r result) {
	t.Helper()
	for _, law := range []func(result) error{obeysOutput, hasNoInternalWords, hintsParse, hasTerminalForms, fitsTerminal} {
		if err := law(r); err != nil {
			t.Errorf("ctl %s, %v: %v:\n%s", r.line, r.form, err, r.screen)
		}
	}
}

func warnsOfOutput(r result) bool { return strings.Contains(r.stderr, "-o has no effect") }

// obeysOutput: -o is obeyed, or the command says that it is not.
func obeysOutput(r result) error {
	if r.stdout == "" || warnsOfOutput(r) {
		return nil
	}

	switch r.form.output {
	case "json":
		_, err := jsonDocuments(r.stdout)
		return err
	case "yaml":
		if strings.HasPrefix(r.stdout, "{\n") || strings.HasPrefix(r.stdout, `{"`) || strings.HasPrefix(r.stdout, "[\n") {
			return errors.New("the output is JSON")
		}
		documents, err := yamlDocuments(r.stdout)
		isText := func(document any) bool { return reflect.ValueOf(document).Kind() == reflect.String }
		if slices.ContainsFunc(documents, isText) {
			return errors.New("the output is text")
		}
		return err
	case "name":
		if strings.Contains(r.stdout, " ") {
			return errors.New("the output has more than names")
		}
	case template:
		if strings.Trim(strings.ReplaceAll(r.stdout, "expanded", ""), "\n") != "" {
			return errors.New("the output is not that of the template")
		}
	}
	return nil
}

// messagesOf returns what a command has printed for people. Data and the output of containers are not messages.
func messagesOf(r result) string {
	isData := r.form.width == 0 || r.form.output == "json" || r.form.output == "yaml"
	isDocument := strings.HasSuffix(r.path, "inspect") || slices.Contains([]string{"stack config", "stack get"}, r.path)
	if isData || isDocument || strings.Contains(r.line, "-o json") {
		return r.stderr
	}
	return r.screen
}

// hasNoInternalWords: no message has an RPC's name, a Raft ID without its hostname, or a text of Go or gRPC.
func hasNoInternalWords(r result) error {
	internal := regexp.MustCompile(`holdfast\.v1\.|docker\.swarmkit|operations\[|rpc error|desc = |context (deadline|canceled)|%!|<nil>`)
	raftID := regexp.MustCompile(`\b\d{16,20}\b`)
	for line := range strings.Lines(messagesOf(r)) {
		if internal.MatchString(line) || raftID.MatchString(line) && !strings.Contains(line, "host") {
			return fmt.Errorf("%q has internal words", line)
		}
	}
	return nil
}

// hasTerminalForms: a terminal has one form for times, IDs and sizes, and no words of an engine for an exit.
func hasTerminalForms(r result) error {
	if r.form.width == 0 {
		return nil
	}

	others := `\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d|\b\d+(?:[kMG]B|[KMG]iB)\b|non-zero exit|dockerexec`
	if r.form.output == "" && !strings.Contains(r.line, "-o wide") { // -o wide and -o name are there for whole IDs
		others += `|(?:^|[ (".])[0-9a-z]{25}\b`
	}
	if found := regexp.MustCompile("(?m)" + others).FindString(messagesOf(r)); found != "" {
		return fmt.Errorf("%q is not the form for a terminal", found)
	}
	return nil
}

// fitsTerminal: no line of a table or a description is wider than the terminal. The terminal itself breaks messages, so that commands in
// them can be copied.
func fitsTerminal(r result) error {
	isLaidOut := regexp.MustCompile(`\b(ls|kinds|ps|services|history|describe|why|status|runs|stats|top|home|watch|df|prune)$`).
		MatchString(r.path)
	if r.form.width == 0 || r.form.output != "" || strings.Contains(r.line, "-o ") || !isLaidOut {
		return nil
	}

	for line := range strings.Lines((&screen{text: r.stdout}).String()) {
		if utf8.RuneCountInString(strings.TrimSuffix(line, "\n")) > r.form.width {
			return fmt.Errorf("%q is too wide", line)
		}
	}
	return nil
}

// jsonDocuments decodes JSON. Whole numbers become integers, so that the comparison with YAML notices floats.
func jsonDocuments(text string) (all []any, _ error) {
	for decoder := json.NewDecoder(strings.NewReader(text)); decoder.More(); {
		decoder.UseNumber()
		var document any
		if err := decoder.Decode(&document); err != nil {
			return nil, err
		}
		all = append(all, plain(document))
	}
	return all, nil
}

// yamlDocuments decodes YAML with another library than the one that ctl encodes it with.
func yamlDocuments(text string) (all []any, _ error) {
	for decoder := yaml.NewDecoder(strings.NewReader(text)); ; {
		var document any
		if err := decoder.Decode(&document); errors.Is(err, io.EOF) {
			return all, nil
		} else if err != nil {
			return nil, err
		}
		all = append(all, plain(document))
	}
}

// plain gives the values of both decoders the same types.
func plain(value any) any {
	switch v := value.(type) {
	case json.Number:
		if whole, err := v.Int64(); err == nil {
			return int(whole)
		}
		fraction, _ := v.Float64()
		return fraction
	case []any:
		for i := range v {
			v[i] = plain(v[i])
		}
	case map[string]any:
		for key := range v {
			v[key] = plain(v[key])
		}
	case map[any]any:
		object := map[string]any{}
		for key := range v {
			object[fmt.Sprint(key)] = plain(v[key])
		}
		return object
	}
	return value
}

// checkSameDocuments: YAML and JSON give the same values and types. If the cluster has not stood still, only the types are compared.
func checkSameDocuments(t *testing.T, inJSON, inYAML result, hasStoodStill bool) {
	t.Helper()
	if warnsOfOutput(inJSON) || inJSON.form.output == "" {
		return
	}

	want, _ := jsonDocuments(inJSON.stdout) // obeysOutput has reported both errors
	got, _ := yamlDocuments(inYAML.stdout)
	diff := cmp.Diff(typesOf(want), typesOf(got))
	if hasStoodStill {
		diff = cmp.Diff(want, got)
	}
	if diff != "" {
		t.Errorf("ctl %s: YAML differs from JSON:\n%s", inJSON.line, diff)
	}
}

// typesOf returns the types of the values in some documents, by their paths.
func typesOf(value any) map[string]string {
	all := map[string]string{}
	var walk func(key string, value any)
	walk = func(key string, value any) {
		switch v := value.(type) {
		case []any:
			for _, element := range v {
				walk(key, element)
			}
		case map[string]any:
			for name, member := range v {
				walk(key+"."+name, member)
			}
		default:
			all[key] = fmt.Sprintf("%T", v)
		}
	}
	walk("", value)
	return all
}

// checkSameChanges is checkSameDocuments for the commands that were run in two stories. It compares the fields that both have.
func checkSameChanges(t *testing.T, inJSON, inYAML []result) {
	fieldTypes := func(results []result, decode func(string) ([]any, error)) map[string]string {
		all := map[string]string{}
		for _, r := range slices.DeleteFunc(slices.Clone(results), warnsOfOutput) {
			documents, _ := decode(r.stdout)
			for field, kind := range typesOf(documents) {
				all[r.path+": "+field] = kind
			}
		}
		return all
	}

	compared, want := 0, fieldTypes(inJSON, jsonDocuments)
	for field, got := range fieldTypes(inYAML, yamlDocuments) {
		if want[field] == "" {
			continue
		}
		compared++
		if got != want[field] {
			t.Errorf("%s is a %s in YAML, but a %s in JSON", field, got, want[field])
		}
	}
	if compared < len(want)/2 {
		t.Errorf("only %d of %d fields of JSON are in YAML", compared, len(want))
	}
}
