package compose

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/compose-spec/compose-go/v2/format"
	"github.com/compose-spec/compose-go/v2/template"
	"github.com/compose-spec/compose-go/v2/types"
	"go.yaml.in/yaml/v4"
)

// locate adds the file and the key to an error about the short form of a port or a volume, by searching for the entry that
// causes the same error. It returns other errors unchanged.
func locate(err error, files []types.ConfigFile, get template.Mapping) error {
	quiet := &substitution{report: &report{}}
	for _, file := range files {
		var raw struct {
			Services map[string]struct{ Ports, Volumes any }
		}
		if yaml.Unmarshal(file.Content, &raw) != nil {
			continue
		}
		find := func(path string, list any, parse func(string) error) error {
			entries, _ := list.([]any)
			for i, entry := range entries {
				text, substituted := quiet.substitute(fmt.Sprint(entry), get)
				if e := parse(text); substituted == nil && e != nil && tidy(e).Error() == err.Error() {
					return fmt.Errorf("validating %s: %s[%d]: %w", file.Filename, path, i, err)
				}
			}
			return nil
		}
		for _, key := range sortedKeys(raw.Services) {
			service, path := raw.Services[key], "services."+key
			if found := find(path+".ports", service.Ports, parsePort); found != nil {
				return found
			}
			if found := find(path+".volumes", service.Volumes, parseVolume); found != nil {
				return found
			}
		}
	}
	return err
}

func parsePort(text string) error {
	_, err := types.ParsePortConfig(text)
	return err
}

func parseVolume(text string) error {
	_, err := format.ParseVolume(text)
	return err
}

// decodedKey matches the key of a service in a decoding error: 'services[web].tty'.
var decodedKey = regexp.MustCompile(`'(\w+)\[([^\]]+)\]\.([^']+)'`)

// tidy reformats an error of compose-go to one line in the style of our own errors. It wraps the original error.
func tidy(err error) error {
	if err == nil {
		return nil
	}
	var parts []string
	for line := range strings.Lines(err.Error()) {
		line = strings.TrimPrefix(strings.TrimSpace(line), "* ")
		if line == "" || strings.HasPrefix(line, "decoding failed") {
			continue
		}
		if at, unknown := strings.CutSuffix(line, " false schema"); unknown {
			line = at + ": Compose has no such key"
		}
		parts = append(parts, plainly(decodedKey.ReplaceAllString(line, "$1.$2.$3:")))
	}
	return &reworded{msg: withExtendsKey(strings.ReplaceAll(strings.Join(parts, "; "), ":; ", ": ")), err: err}
}

// reworded is an error with another message.
type reworded struct {
	msg string
	err error
}

func (e *reworded) Error() string { return e.msg }
func (e *reworded) Unwrap() error { return e.err }
