package stack

import (
	"context"

	"github.com/spf13/pflag"

	"holdfast/api/holdfast"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/internal/cli"
	"holdfast/internal/compose"
)

// files are the flags for Compose files.
type files struct {
	names    []string
	envFiles []string
	profiles []string
	strict   bool
	prune    bool
}

func (f *files) addFlags(fs *pflag.FlagSet) {
	fs.StringSliceVarP(&f.names, "compose-file", "c", nil,
		"Compose `FILE`, or - for standard input; may be repeated, and later files override earlier ones")
	fs.StringArrayVar(&f.envFiles, "env-file", nil,
		"read variables for the Compose files from `FILE`, as KEY=VALUE lines; "+
			"later files override earlier ones, and the environment overrides all")
	fs.StringArrayVar(&f.profiles, "profile", nil, "also deploy the services of the profile `NAME`; * for all profiles")
	fs.BoolVar(&f.strict, "strict", false,
		"fail instead of printing a warning if a key in the files has no effect, "+
			"if the name or the path of a volume changes, "+
			"or if a change would not take effect; later releases may refuse more")
}

// addPrune adds --prune. For a command without it, load returns a request that removes nothing.
func (f *files) addPrune(fs *pflag.FlagSet) {
	fs.BoolVar(&f.prune, "prune", true, "remove objects of the stack that are no longer in the files")
}

// load reads the files and returns the request that deploys them. It prints warnings about keys that have no effect.
func (f *files) load(ctx context.Context, env *command.Env, stack string) (*holdfast.DeployRequest, error) {
	loaded, err := f.read(ctx, env, stack)
	if err != nil {
		return nil, err
	}
	return f.accept(env, loaded)
}

func (f *files) read(ctx context.Context, env *command.Env, stack string) (*compose.Result, error) {
	if len(f.names) == 0 {
		return nil, cli.Usagef("a Compose file is required: -c FILE")
	}
	return compose.Load(ctx, compose.Options{
		Files: f.names, Stdin: env.Streams.In, Env: env.Environ, EnvFiles: f.envFiles, Profiles: f.profiles, Stack: stack,
	})
}

// accept prints the warnings about the files, and returns their request.
func (f *files) accept(env *command.Env, loaded *compose.Result) (*holdfast.DeployRequest, error) {
	for _, w := range loaded.Warnings {
		env.Notef("warning: %s", w)
	}
	if f.strict {
		if err := loaded.Strict(); err != nil {
			return nil, err
		}
	}
	loaded.Request.KeepOthers = !f.prune
	return loaded.Request, nil
}
