package compose

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"sort"
	"strings"
	"unicode/utf8"

	"holdfast/internal/host/textfile"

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
		if found, err = parseEnvFile(text, environment, found); err != nil {
			return fmt.Errorf("env file: %s: %w", name, err)
		}
		if err := checkEncoding(name, text); err != nil {
			return err
		}
	}
	for key, value := range found {
		if _, ok := environment[key]; !ok {
			environment[key] = value
		}
	}
	return nil
}

// checkEncoding refuses an env file that compose-go accepts but misreads.
func checkEncoding(name, text string) error {
	if !strings.Contains(text, "\n") && strings.Contains(strings.TrimSpace(text), "\r") {
		return fmt.Errorf("env file: %s: line 1: the lines end with CR, and are read as one line; save the file with LF", name)
	}
	for i, line := range strings.Split(text, "\n") {
		if setting, _, _ := strings.Cut(" "+line, " #"); !utf8.ValidString(setting) {
			return fmt.Errorf("env file: %s: line %d: the text is not valid UTF-8; save the file as UTF-8", name, i+1)
		}
	}
	return nil
}

// checkIncludedEnvFiles checks the env files of include, which compose-go has read without converting them.
func (s *sources) checkIncludedEnvFiles() error {
	for _, name := range s.envFiles {
		if !isRegular(name) {
			continue
		}
		raw, err := textfile.Raw(name)
		if err := cmp.Or(err, checkEncoding(name, string(raw))); err != nil {
			return err
		}
	}
	return nil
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
