package compose

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"strings"

	"github.com/compose-spec/compose-go/v2/interpolation"
	"github.com/compose-spec/compose-go/v2/loader"
	"github.com/compose-spec/compose-go/v2/schema"
	"github.com/compose-spec/compose-go/v2/types"
	"go.yaml.in/yaml/v4"
)

// merge loads the files into one tree: interpolated, merged, validated against the schema, in
// the long form of each key, and with absolute paths. The tree has only what is in the files,
// with one exception: a bind mount in short form has create_host_path. See prune.
func merge(ctx context.Context, d types.ConfigDetails, files layers, project *projectName, rep *report) (map[string]any, error) {
	extended := d
	var model map[string]any
	err := guard(d.ConfigFiles, func() (err error) {
		if extended.ConfigFiles, err = files.withResets(d.ConfigFiles); err == nil {
			model, err = loader.LoadModelWithContext(ctx, extended, loaderOptions(d, project, rep))
		}
		return err
	})
	files.replaceInServices(model)
	return model, err
}

// loaderOptions returns the options with which compose-go loads files.
func loaderOptions(d types.ConfigDetails, project *projectName, rep *report) func(*loader.Options) {
	return func(o *loader.Options) {
		// The converter sets names, the default network and default values. Compose has
		// other rules for these, and would add keys that are in none of the files.
		o.SkipNormalization = true
		o.SkipDefaultValues = true
		o.SetProjectName(project.normalized(), true)
		o.Interpolate = &interpolation.Options{
			Substitute:      (&substitution{report: rep, project: project}).substitute,
			LookupValue:     d.LookupEnv,
			TypeCastMapping: o.Interpolate.TypeCastMapping,
		}
	}
}

// decode converts the pruned tree to a project, and reads env_file and label_file.
func decode(model map[string]any, d types.ConfigDetails, pass *passing) (*types.Project, error) {
	project := &types.Project{WorkingDir: d.WorkingDir, Environment: pass.shell}
	err := guard(d.ConfigFiles, func() error {
		if err := splitCommands(model); err != nil {
			return err
		}
		if err := loader.Transform(model, project); err != nil {
			return err
		}
		return readServiceFiles(project, pass)
	})
	return project, err
}

// guard runs a part of compose-go and recovers from panics. compose-go panics on values of an
// unexpected type, so the cause is the file, not a bug here.
func guard(files []types.ConfigFile, run func() error) (err error) {
	defer func() {
		if r := recover(); r != nil {
			err = blame(files, r)
		}
	}()
	return tidy(run())
}

// blame returns an error that names the file and the key that made compose-go panic.
func blame(files []types.ConfigFile, panicked any) error {
	names := make([]string, len(files))
	for i, f := range files {
		names[i] = f.Filename
		var raw map[string]any
		if err := yaml.Unmarshal(f.Content, &raw); err != nil {
			return fmt.Errorf("%s: %w", f.Filename, tidy(err))
		}
		if err := schema.Validate(raw); err != nil {
			return fmt.Errorf("validating %s: %w", f.Filename, tidy(err))
		}
	}
	why := "a value has the wrong type or form"
	if e, ok := errors.AsType[*runtime.TypeAssertionError](asError(panicked)); ok {
		why = plainly(e.Error()) // contains types, but no values
	}
	return fmt.Errorf("%s: %s%s", strings.Join(names, ", "), notValid, why)
}

func asError(v any) error {
	err, _ := v.(error)
	return err
}
