package compose

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"regexp"
	"slices"
	"sort"
	"strings"
	"unicode"
	"unicode/utf8"

	"holdfast/internal/host/textfile"

	"github.com/compose-spec/compose-go/v2/dotenv"
	"github.com/compose-spec/compose-go/v2/types"
)

// readEnvFiles adds the variables of env files to the environment. As in Compose, variables of
// the environment take precedence, and later files over earlier ones.
func (o Options) readEnvFiles(environment types.Mapping, dir string, rep *report) error {
	found := map[string]string{}
	for _, name := range o.EnvFiles {
		text, err := textfile.Read(under(dir, name))
		if err != nil {
			return fmt.Errorf("cannot read the env file: %w", err)
		}
		if found, err = parseEnvFile(text, environment, found); err != nil {
			return fmt.Errorf("env file: %s: %w", name, err)
		}
		warnOfEncoding(name, text, rep)
	}
	for key, value := range found {
		if _, ok := environment[key]; !ok {
			environment[key] = value
		}
	}
	return nil
}

// warnOfEncoding reports the lines of an env file that compose-go accepts but misreads.
func warnOfEncoding(name, text string, rep *report) {
	if !strings.Contains(text, "\n") && strings.Contains(strings.TrimSpace(text), "\r") {
		rep.misread(name, 1, "the lines end with CR, and are read as one line; save the file with LF")
	}
	for i, line := range strings.Split(text, "\n") {
		if setting, _, _ := strings.Cut(" "+line, " #"); !utf8.ValidString(setting) {
			rep.misread(name, i+1, "the text is not valid UTF-8; save the file as UTF-8")
		}
	}
}

// warnOfIncludedEnvFiles checks the env files of include, which compose-go reads without converting them.
func (s *sources) warnOfIncludedEnvFiles(rep *report) {
	for _, name := range s.envFiles {
		if !isRegular(name) {
			continue
		}
		if raw, err := textfile.Raw(name); err == nil { // compose-go has read the file, so a failure here costs only a warning.
			warnOfEncoding(name, string(raw), rep)
		}
	}
}

// parseEnvFile returns the variables of earlier files together with those in text. Its errors name the line, but do not show it,
// because it may be a password.
func parseEnvFile(text string, environment, earlier map[string]string) (map[string]string, error) {
	parse := func(text string) (found map[string]string, fault string) {
		found = maps.Clone(earlier)
		err := dotenv.ParseWithFormat(strings.NewReader(text), "", found, func(key string) (string, bool) {
			value, ok := environment[key]
			if !ok {
				value, ok = found[key]
			}
			return value, ok
		}, dotenv.DotEnv)
		if err != nil {
			return nil, errors.Unwrap(err).Error()
		}
		return found, ""
	}
	found, fault := parse(text)
	if fault == "" {
		return found, nil
	}
	if _, value, ok := strings.Cut(fault, ": unterminated quoted value "); ok {
		// compose-go names the last line of the file, not the line that opens the quote.
		before := text[:max(0, strings.LastIndex(text+"\n", value+"\n"))]
		return nil, fmt.Errorf("line %d: a quote is not closed", 1+strings.Count(before, "\n"))
	}
	// compose-go names no line for a wrong variable, so search for the shortest part of the file that has the same fault.
	lines := strings.SplitAfter(text, "\n")
	line := 1 + sort.Search(len(lines), func(i int) bool {
		_, other := parse(strings.Join(lines[:i+1], ""))
		return other == fault
	})
	return nil, fmt.Errorf("line %d: %s", line, envFault(fault))
}

// envFault returns a message of compose-go about an env file without the content of the line.
func envFault(text string) string {
	if regexp.MustCompile(`^line \d+: (unexpected character|key cannot)`).MatchString(text) {
		return "expected KEY=VALUE"
	}
	if missing := regexp.MustCompile(`^required variable \w+ is missing a value`).FindString(text); missing != "" {
		return missing
	}
	return "expected KEY=VALUE, with $ only before a variable name"
}

// includedEnvFault returns the error for an env file of include, which compose-go has read itself and refused with a message.
func includedEnvFault(name, message string, environment map[string]string) error {
	if !isRegular(name) {
		return fmt.Errorf("env file: %s: %s", name, envFault(message))
	}
	raw, err := textfile.Raw(name)
	if err != nil {
		return fmt.Errorf("cannot read the env file: %w", err)
	}
	if slices.Contains(raw, 0) {
		return fmt.Errorf("env file: %s: line 1: the env file of an included file must be UTF-8; save the file as UTF-8", name)
	}
	if _, err := parseEnvFile(string(raw), environment, map[string]string{}); err != nil {
		return fmt.Errorf("env file: %s: %w", name, err)
	}
	return fmt.Errorf("env file: %s: %s", name, envFault(message))
}

// readServiceFiles adds the variables of env_file and the labels of label_file to the services.
// Variables and labels of the service itself take precedence, and later files over earlier ones.
func readServiceFiles(project *types.Project, pass *passing) error {
	for _, key := range sortedKeys(project.Services) {
		s := project.Services[key]
		variables, err := pass.variables(key, s.Environment, func(env lookUp) (types.Mapping, error) {
			return readEnvFilesOf(key, s.EnvFiles, env)
		})
		if err != nil {
			return err
		}
		labels := types.Labels{}
		for i, name := range s.LabelFiles {
			found, err := readLines(name, types.Mapping{}.Resolve)
			if err != nil {
				return fmt.Errorf("services.%s.label_file[%d]: %w", key, i, err)
			}
			maps.Copy(labels, found)
		}
		maps.Copy(labels, s.Labels)
		s.Environment, s.Labels, s.EnvFiles, s.LabelFiles = variables, labels, nil, nil
		project.Services[key] = s
	}
	return nil
}

// readEnvFilesOf returns the variables in the env files of a service.
func readEnvFilesOf(service string, files []types.EnvFile, env lookUp) (types.Mapping, error) {
	variables := types.Mapping{}
	for i, f := range files {
		at := fmt.Sprintf("services.%s.env_file[%d]", service, i)
		if f.Format != "" && f.Format != "raw" {
			return nil, fmt.Errorf("%s.format: %q is not supported, only raw is", at, f.Format)
		}
		found, err := readLines(f.Path, env)
		if err != nil && (bool(f.Required) || !errors.Is(err, fs.ErrNotExist)) {
			return nil, fmt.Errorf("%s: %w", at, err)
		}
		maps.Copy(variables, found)
	}
	return variables, nil
}

// readLines reads lines of the form KEY=VALUE like `docker stack deploy`: quotes, $ and # are
// part of the value. A KEY without a value gets the value from the environment, or is left out.
// Errors do not show the line, which may be a password.
func readLines(name string, env func(string) (string, bool)) (map[string]string, error) {
	text, err := textfile.Read(name)
	if err != nil {
		return nil, err
	}
	found := map[string]string{}
	for i, line := range strings.Split(text, "\n") {
		if !utf8.ValidString(line) {
			return nil, fmt.Errorf("%s: line %d: invalid UTF-8; save the file as UTF-8", name, i+1)
		}
		line = strings.TrimLeftFunc(line, unicode.IsSpace)
		if line == "" || line[0] == '#' {
			continue
		}
		key, value, given := strings.Cut(line, "=")
		if key == "" || strings.ContainsAny(key, " \t") {
			return nil, fmt.Errorf("%s: line %d: expected KEY=VALUE, but the key is empty or contains whitespace", name, i+1)
		}
		if value == "" {
			if inherited, ok := env(key); ok {
				value = inherited
			} else if !given {
				continue
			}
		}
		found[key] = value
	}
	return found, nil
}
