package compose

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/compose-spec/compose-go/v2/types"

	"holdfast/internal/host/textfile"
)

// readServiceFiles adds the variables of env_file and the labels of label_file to the services.
// Variables and labels of the service itself take precedence, and later files over earlier ones.
func readServiceFiles(project *types.Project, pass *passing) error {
	for _, key := range sortedKeys(project.Services) {
		s := project.Services[key]
		variables, err := pass.variables(key, s.Environment, s.EnvFiles)
		if err != nil {
			return err
		}

		labels := types.Labels{}
		for i, name := range s.LabelFiles {
			found, err := readLines(name, true, types.Mapping{}.Resolve)
			if err != nil {
				return fmt.Errorf("services.%s.label_file[%d]: %w", key, i, err)
			}
			maps.Copy(labels, valuesOf(found))
		}
		maps.Copy(labels, s.Labels)

		s.Environment, s.Labels, s.EnvFiles, s.LabelFiles = variables, labels, nil, nil
		project.Services[key] = s
	}
	return nil
}

// fileValue is the value of a key in an env_file or label_file.
type fileValue struct {
	text  string
	raw   string // the rest of the key's line, which docker stack deploy takes for the value
	place string // the file and the line
}

func valuesOf(found map[string]fileValue) types.Mapping {
	values := types.Mapping{}
	for key, v := range found {
		values[key] = v.text
	}
	return values
}

// readEnvFilesOf returns the variables in the env files of a service.
func readEnvFilesOf(service string, files []types.EnvFile, env lookUp) (map[string]fileValue, error) {
	variables := map[string]fileValue{}
	for i, f := range files {
		at := fmt.Sprintf("services.%s.env_file[%d]", service, i)
		if f.Format != "" && f.Format != "raw" {
			return nil, fmt.Errorf("%s.format: %q is not supported, only raw is", at, f.Format)
		}
		found, err := readLines(f.Path, f.Format == "raw", env)
		if err != nil && (bool(f.Required) || !errors.Is(err, fs.ErrNotExist)) {
			return nil, fmt.Errorf("%s: %w", at, err)
		}
		maps.Copy(variables, found)
	}
	return variables, nil
}

// readLines reads lines of the form KEY=VALUE. A value loses its enclosing quotes and a trailing comment, unless isRaw is set. A $ is
// always part of the value. A KEY without a value gets the value from the environment, or is left out.
//
// Errors do not show the line, which may be a password.
func readLines(name string, isRaw bool, env lookUp) (map[string]fileValue, error) {
	text, err := textfile.Read(name)
	if err != nil {
		return nil, err
	}
	lines := strings.Split(text, "\n")
	if i := slices.IndexFunc(lines, func(line string) bool { return !utf8.ValidString(line) }); i >= 0 {
		return nil, fmt.Errorf("%s: line %d: invalid UTF-8; save the file as UTF-8", name, i+1)
	}

	found := map[string]fileValue{}
	for i := 0; i < len(lines); i++ {
		line := strings.TrimLeftFunc(lines[i], unicode.IsSpace)
		if line == "" || line[0] == '#' {
			continue
		}
		place := fmt.Sprintf("%s: line %d", name, i+1)
		key, raw, hasEquals := strings.Cut(line, "=")
		if key == "" || strings.ContainsAny(key, " \t") {
			return nil, fmt.Errorf("%s: expected KEY=VALUE, but the key is empty or contains whitespace", place)
		}

		value := raw
		switch {
		case raw == "":
			var isInherited bool
			value, isInherited = env(key)
			if !isInherited && !hasEquals {
				continue
			}
			raw = value
		case !isRaw:
			var isClosed bool
			value, isClosed = unquoted(raw, lines[i+1:])
			if !isClosed {
				return nil, fmt.Errorf("%s: a quote is not closed; if it is part of the value, give the env_file format: raw", place)
			}
			i += strings.Count(value, "\n")
		}
		found[key] = fileValue{text: value, raw: raw, place: place}
	}
	return found, nil
}

// unquoted returns a value without its enclosing quotes and its trailing comment. A quoted value may continue in the following lines.
func unquoted(raw string, following []string) (value string, isClosed bool) {
	start := strings.TrimLeft(raw, " \t")
	if !strings.HasPrefix(start, `"`) && !strings.HasPrefix(start, "'") {
		return withoutComment(raw), true
	}

	quote := start[:1]
	var text strings.Builder
	for i := 0; i <= len(following); i++ {
		line := start[1:]
		if i > 0 {
			line = following[i-1]
		}

		inside, rest, isFound := cutAtQuote(line, quote[0])
		text.WriteString(inside)
		switch {
		case !isFound:
			text.WriteByte('\n')
		case strings.TrimSpace(withoutComment(rest)) == "":
			return text.String(), true
		default: // On the first line, the quotes enclose only a part, as in "-Da" -Db. On a later one, this quote opens another value.
			return withoutComment(raw), i == 0
		}
	}
	return "", false
}

// cutAtQuote cuts a line at its first quote that is not escaped, and removes the backslashes of those that are. Other backslashes stay,
// and so does one before a quote that ends the line, as in "C:\data\".
func cutAtQuote(line string, quote byte) (inside, rest string, isFound bool) {
	var text strings.Builder
	for i := 0; i < len(line); i++ {
		isEscape := quote == '"' && strings.HasPrefix(line[i:], `\"`) && strings.TrimSpace(line[i+2:]) != ""
		switch {
		case isEscape:
			i++
		case line[i] == quote:
			return text.String(), line[i+1:], true
		}
		text.WriteByte(line[i])
	}
	return text.String(), "", false
}

// withoutComment cuts a text at a # that follows white space.
func withoutComment(text string) string {
	for i := 1; i < len(text); i++ {
		if text[i] == '#' && (text[i-1] == ' ' || text[i-1] == '\t') {
			return strings.TrimRight(text[:i], " \t")
		}
	}
	return text
}
