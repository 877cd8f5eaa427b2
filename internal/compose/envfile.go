package compose

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"

	"holdfast/internal/textfile"

	"github.com/compose-spec/compose-go/v2/dotenv"
	"github.com/compose-spec/compose-go/v2/types"
)

// readEnvFiles adds the variables of env files to the environment. As in Compose, variables of
// the environment take precedence, and later files over earlier ones.
func (o Options) readEnvFiles(environment types.Mapping, dir string) error {
	found := map[string]string{}
	for _, name := range o.EnvFiles {
		text, err := textfile.Read(under(dir, name))
		if err != nil {
			return fmt.Errorf("cannot read the env file: %w", err)
		}
		err = dotenv.ParseWithFormat(strings.NewReader(text), name, found, func(key string) (string, bool) {
			value, ok := environment[key]
			if !ok {
				value, ok = found[key]
			}
			return value, ok
		}, dotenv.DotEnv)
		if err != nil {
			return fmt.Errorf("env file: %s: %s", name, envFault(errors.Unwrap(err).Error()))
		}
	}
	for key, value := range found {
		if _, ok := environment[key]; !ok {
			environment[key] = value
		}
	}
	return nil
}

var envLine = regexp.MustCompile(`^line \d+: `)

// envFault returns the error message for an env file. The message of compose-go contains the
// line, which may be a password.
func envFault(text string) string {
	line := envLine.FindString(text)
	switch text = text[len(line):]; {
	case strings.HasPrefix(text, "unexpected character"), strings.HasPrefix(text, "key cannot"):
		return line + "expected KEY=VALUE"
	case strings.HasPrefix(text, "unterminated quoted value"):
		return line + "a quote is not closed"
	}
	return line + "expected KEY=VALUE, with $ only before a variable name"
}

// readServiceFiles adds the variables of env_file and the labels of label_file to the services.
// Variables and labels of the service itself take precedence, and later files over earlier ones.
func readServiceFiles(project *types.Project) error {
	env := project.Environment.Resolve
	for _, key := range sortedKeys(project.Services) {
		s := project.Services[key]
		variables, labels := types.Mapping{}, types.Labels{}
		for i, f := range s.EnvFiles {
			at := fmt.Sprintf("services.%s.env_file[%d]", key, i)
			if f.Format != "" && f.Format != "raw" {
				return fmt.Errorf("%s.format: %q is not supported, only raw is", at, f.Format)
			}
			found, err := readLines(f.Path, env)
			if err != nil && (bool(f.Required) || !errors.Is(err, fs.ErrNotExist)) {
				return fmt.Errorf("%s: %w", at, err)
			}
			maps.Copy(variables, found)
		}
		for i, name := range s.LabelFiles {
			found, err := readLines(name, types.Mapping{}.Resolve)
			if err != nil {
				return fmt.Errorf("services.%s.label_file[%d]: %w", key, i, err)
			}
			maps.Copy(labels, found)
		}
		maps.Copy(labels, s.Labels)
		s.Environment = variables.ToMappingWithEquals().OverrideBy(s.Environment.Resolve(env))
		s.Labels, s.EnvFiles, s.LabelFiles = labels, nil, nil
		project.Services[key] = s
	}
	return nil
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
			return nil, fmt.Errorf("%s: line %d: invalid UTF-8", name, i+1)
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
