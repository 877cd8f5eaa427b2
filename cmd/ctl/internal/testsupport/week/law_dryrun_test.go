package week

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
)

// compareWithDryRun runs a command that changes the stack, first as a dry run. It compares the plan with what happens to the specs.
func (s *story) compareWithDryRun(line, stdin string) {
	before := s.storedSpecs()
	dry := s.ctl(line+" --dry-run -o json", stdin)
	s.violate(5, "a dry run has changed the stack", strings.Join(s.changes(before, s.storedSpecs()), "\n"))
	done := s.tell(line+" -d", stdin)
	if done.code != dry.code {
		s.violate(5, "the exit codes differ", fmt.Sprintf("the dry run of ctl %s ends with %d: %s", line, dry.code, dry.output))
	}
	var said []string
	if dry.code == 0 {
		said = s.plannedChanges(dry.output)
	}
	did := s.changes(before, s.storedSpecs())
	s.exercised[5] = s.exercised[5] || len(did) > 0
	s.violate(5, "ctl "+line+" does more than its dry run says", linesOnlyIn(did, said))
	s.violate(5, "ctl "+line+" does less than its dry run says", linesOnlyIn(said, did))
}

func linesOnlyIn(these, others []string) string {
	return strings.Join(slices.DeleteFunc(slices.Clone(these), func(line string) bool { return slices.Contains(others, line) }), "\n")
}

// plannedChanges returns what the JSON of a dry run says about services, in the form of changes.
func (s *story) plannedChanges(output string) (lines []string) {
	var plan struct {
		Objects []struct {
			Kind, Name, Action string
			Fields             []struct {
				Path     string
				Old, New json.RawMessage
			}
		}
	}
	_, document, _ := strings.Cut("\n"+output, "\n{") // warnings may come before it
	if err := json.NewDecoder(strings.NewReader("{" + document)).Decode(&plan); err != nil {
		s.check(fmt.Errorf("decode the dry run %q: %w", output, err))
	}
	for _, o := range plan.Objects {
		switch {
		case o.Kind != "service":
		case o.Action != "changed":
			lines = append(lines, o.Name+" is "+o.Action)
		default:
			for _, f := range o.Fields {
				lines = s.appendChange(lines, o.Name, f.Path, f.Old, f.New)
			}
		}
	}
	return lines
}

// changes returns a line for each service that was created or removed, and for each field that has changed.
func (s *story) changes(before, after specs) (lines []string) {
	for _, name := range namesIn(before, after) {
		switch {
		case before[name] == nil:
			lines = append(lines, name+" is added")
		case after[name] == nil:
			lines = append(lines, name+" is removed")
		case s.differences(specs{name: before[name]}, specs{name: after[name]}) != "":
			for _, f := range s.changedFields(before[name], after[name]) {
				lines = s.appendChange(lines, name, f.Path, []byte(f.Old), []byte(f.New))
			}
		}
	}
	return lines
}

// appendChange describes the change of a field. A dry run shows only a digest of the content of a secret or config.
func (s *story) appendChange(lines []string, service, path string, from, to []byte) []string {
	path = strings.TrimPrefix(path, "spec.")
	if reference, isContent := contentOf(path); isContent {
		if len(from) == 0 || len(to) == 0 { // the other fields of the reference say that it comes or goes
			return lines
		}
		return append(lines, service+": "+reference+" gets another content")
	}
	compact := func(value []byte) string {
		var b bytes.Buffer
		if len(value) > 0 {
			s.check(json.Compact(&b, value))
		}
		return b.String()
	}
	return append(lines, fmt.Sprintf("%s: %s goes from %s to %s", service, path, compact(from), compact(to)))
}

// contentOf reports whether a path stands for the content of a secret or config, and returns the path of the reference.
func contentOf(path string) (reference string, isContent bool) {
	reference = find(path, `^(.*\])\.(?:data|secretId|configId)$`)
	return reference, reference != ""
}

// compareServiceRollback checks that the dry run of a service's rollback changes nothing, and names each field that the real run changes.
func (s *story) compareServiceRollback(name string) {
	before := s.storedSpecs()
	dry := s.tell("service rollback --dry-run -o json "+name, "") // the table omits some fields
	s.violate(5, "a dry run has changed the stack", strings.Join(s.changes(before, s.storedSpecs()), "\n"))

	// A dry run asks nothing, so it must warn of what the real run asks about.
	done := s.tell("service rollback -d "+name, "")
	if question := find(done.output, `this needs confirmation: (.*)`); question != "" && strings.Contains(dry.output, "warning: "+question) {
		done = s.tell("service rollback -d --yes "+name, "")
	}
	if done.code != dry.code {
		s.violate(5, "the exit codes differ", fmt.Sprintf("the dry run of the rollback of %s ends with %d: %s", name, dry.code, dry.output))
		return
	}
	for _, f := range s.changedFields(before[name], s.storedSpecs()[name]) {
		path := strings.TrimPrefix(f.Path, "spec.")
		if reference, isContent := contentOf(path); isContent {
			path = reference
		}
		if !strings.Contains(dry.output, strings.Split(path, "[")[0]) { // the key of a network may be its name or its ID
			s.violate(5, "the rollback of "+name+" does more than its dry run says", path)
		}
	}
}
