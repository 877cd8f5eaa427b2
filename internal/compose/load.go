// Package compose loads Compose files and converts them to a request for the Stacks service,
// like `docker stack deploy`.
//
//	result, err := compose.Load(ctx, compose.Options{Files: []string{"compose.yml"}, Env: os.Environ(), Stack: "shop"})
//	if err != nil {
//		return err
//	}
//	response, err := c.Stacks().Deploy(ctx, result.Request)
//
// compose-go parses, merges and validates the files. This package decides what they mean for a
// cluster. Keys that have no effect in a stack are removed right after merging, so they cannot
// influence the result, and each of them is reported in a warning.
//
// Load keeps no state and may be called concurrently. It reads files, and Options.Stdin if
// asked to. It does not use the environment of the process, except that compose-go expands a
// leading ~ in paths. It disables the global logger of logrus, which compose-go writes to;
// everything of interest is in Result.Warnings.
package compose

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"
	"github.com/sirupsen/logrus"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/cli/display"
	"holdfast/internal/host/textfile"
	"holdfast/internal/wire/jsonvalue"
)

// Options select what Load reads.
type Options struct {
	// Files are merged in this order by the rules of Compose, or by those of Docker where
	// Compose's give a contradiction. "-" stands for Stdin.
	Files []string
	// Stdin is read if Files contains "-".
	Stdin io.Reader
	// Dir is the folder that relative Files are in. The default is the current folder. Paths
	// inside the files are relative to the folder of the first file, or to Dir if that is Stdin.
	Dir string
	// Env is the environment, as KEY=VALUE. Later entries take precedence.
	Env []string
	// EnvFiles have more variables. Relative paths are in Dir. Env takes precedence over all
	// files, and later files over earlier ones. No other env file is read.
	EnvFiles []string
	// Profiles selects services that have profiles; "*" selects all. Services without profiles are always included.
	Profiles []string
	// Stack is the name of the stack, and the prefix of the names of all its objects.
	Stack string
}

// Result is the result of Load.
type Result struct {
	// Request has the services, networks, secrets, configs and cluster volumes, sorted by name. Its field
	// Compose is an equivalent Compose file, merged and with variables resolved.
	Request *holdfast.DeployRequest
	// Warnings are sorted, one line each: variables that are not set, keys that are ignored,
	// keys that Docker would merge differently, what JSON does
	// not allow in a .json file, and services that are skipped because of their profiles. They
	// never contain the data of a secret, or a value from Env or an env file.
	Warnings []string
	// Ignored has the paths of the keys that are ignored, with the reason if the key alone does not explain it.
	Ignored []string
	// Unset has the places where a variable that is not set has an effect.
	Unset []UnsetUse
	// Skipped has the full names of the services whose profiles are not selected.
	Skipped []string
	// ExternalVolumes has the names of the volumes that must exist already.
	ExternalVolumes []string
	// WithStackAsProject is the result with the stack's name for COMPOSE_PROJECT_NAME, whatever the environment
	// and the files say. An existing stack may have been deployed that way. It is nil if it is the same.
	WithStackAsProject *Result

	// These are for KeepEarlierValues and CheckReadings.
	rereadings []rereading
	earlier    []earlierValue
	converter  *converter
}

// Strict returns an error that lists all ignored keys, or nil if there are none.
func (r *Result) Strict() error {
	if len(r.Ignored) == 0 {
		return nil
	}
	return errkind.New(errkind.Invalid, "the Compose files have %s that would be ignored: %s",
		display.Count(len(r.Ignored), "key"), strings.Join(r.Ignored, ", ")).WithHint("remove these keys, or omit --strict")
}

// Load reads the files and converts them. Errors name the file and the line or key at fault, fit on
// one line, and contain no secrets.
func Load(ctx context.Context, o Options) (*Result, error) {
	if err := checkStackName(o.Stack); err != nil {
		return nil, err
	}
	logrus.SetOutput(io.Discard) // compose-go always uses this logger
	rep := &report{}
	details, err := o.details(ctx, rep)
	if err != nil {
		return nil, err
	}
	name, earlierReport := newProjectName(o.Stack, details.Environment), rep.clone()
	result, err := o.load(ctx, details, name, rep)
	if err != nil || !name.used {
		return result, err
	}
	// Files that are invalid with that name were never deployed with it.
	earlier, err := o.load(ctx, details, &projectName{stack: o.Stack, fromStack: true}, earlierReport)
	if err == nil && earlier.Request.Compose != result.Request.Compose {
		result.WithStackAsProject = earlier
	}
	return result, nil
}

// load converts files that have been read.
func (o Options) load(ctx context.Context, details types.ConfigDetails, name *projectName, rep *report) (*Result, error) {
	written, err := readSources(details, rep)
	if err != nil {
		return nil, err
	}
	files := loadLayers(ctx, details, name, written)
	model, err := merge(ctx, details, files, name, rep)
	if err != nil {
		return nil, written.explainMerge(err)
	}
	if model["name"] == o.Stack {
		delete(model, "name")
	}
	skipped := selectProfiles(model, o.Profiles, rep)
	if err := pruneUnsupported(model, rep); err != nil {
		return nil, written.explain(err)
	}
	if err := written.checkModes(model); err != nil {
		return nil, err
	}
	restored := written.restoreValues(model, written.merged)
	if err := written.checkIncludedEnvFiles(); err != nil {
		return nil, err
	}
	pass := newPassing(details, name, written)
	project, err := decode(model, details, pass)
	if err != nil {
		return nil, written.explain(err)
	}
	files.warnOfDifferences(model, project, rep)
	warnOfWithheld(pass.earlier, rep)
	c := newConverter(o.Stack, project, model, rep)
	req, err := c.request()
	if err != nil {
		return nil, written.explain(err)
	}
	if req.Compose, err = c.effective(); err != nil {
		return nil, written.explain(err)
	}

	unset := c.unsetUses(written, rep.unsets)
	warnOfUnset(unset, rep)
	for _, use := range pass.unpassed {
		use.Service = c.scoped(use.Service, "")
		unset = append(unset, use)
	}
	for i, key := range skipped {
		skipped[i] = c.scoped(key, "")
	}
	return &Result{
		Request: req, Warnings: rep.warnings(), Ignored: rep.ignoredKeys(), Unset: unset, Skipped: skipped,
		ExternalVolumes: c.externalVolumes(), rereadings: append(restored, pass.rereadings...), earlier: pass.earlier, converter: c,
	}, nil
}

// details reads the files and the environment.
func (o Options) details(ctx context.Context, rep *report) (types.ConfigDetails, error) {
	d := types.ConfigDetails{Environment: types.Mapping{}}
	dir, err := filepath.Abs(o.Dir)
	if err != nil {
		return d, err
	}
	if len(o.Files) == 0 {
		return d, errors.New("no Compose file is given")
	}
	var stdin bool
	for _, name := range o.Files {
		if err := ctx.Err(); err != nil {
			return d, err
		}
		if name == "-" && stdin {
			return d, errors.New("-: the standard input can be read only once")
		}
		stdin = stdin || name == "-"
		content, err := o.read(name, dir, rep)
		if err != nil {
			return d, err
		}
		d.ConfigFiles = append(d.ConfigFiles, types.ConfigFile{Filename: name, Content: content})
	}
	d.WorkingDir = dir
	if first := o.Files[0]; first != "-" {
		d.WorkingDir = filepath.Dir(under(dir, first))
	}
	for _, entry := range o.Env {
		if key, value, ok := strings.Cut(entry, "="); ok && key != "" {
			d.Environment[key] = value
		}
	}
	return d, o.readEnvFiles(d.Environment, dir)
}

// read returns the content of a file or of the standard input.
func (o Options) read(name, dir string, rep *report) ([]byte, error) {
	var text string
	var err error
	switch {
	case name != "-":
		if text, err = textfile.Read(under(dir, name)); err != nil {
			err = fmt.Errorf("cannot read the Compose file: %w", err)
		}
	case o.Stdin == nil:
		err = errors.New("-: there is no standard input")
	default:
		if text, err = textfile.ReadFrom(o.Stdin); err != nil {
			err = fmt.Errorf("-: %w", err)
		}
	}
	if err == nil && text == "" {
		err = fmt.Errorf("%s: the file is empty", name)
	}
	if err != nil {
		return nil, err
	}
	text, warnings, err := jsonvalue.CleanFile(name, text)
	for _, warning := range warnings {
		rep.warn(warning)
	}
	return []byte(jsonvalue.ForYAML(text)), err
}

func under(dir, name string) string {
	if filepath.IsAbs(name) {
		return name
	}
	return filepath.Join(dir, name)
}
