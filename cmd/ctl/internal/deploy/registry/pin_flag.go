package registry

import (
	"context"
	"time"

	"github.com/distribution/reference"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/spf13/pflag"

	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/values"
	"holdfast/internal/cli"
)

// This file implements --resolve-image: it pins the images of services to digests, so that all nodes run the same image and a
// rollback brings the old image back.
//
//	var f registry.PinFlag
//	f.AddFlag(cmd.Flags())
//	…
//	if err := f.Check(env); err != nil {
//		return err
//	}
//	question, err := f.Apply(ctx, env, registry.Service{Spec: spec, Stored: &service.Spec})

// PinFlagName is the name of the flag that selects the mode.
const PinFlagName = "resolve-image"

// AskKeepBuild is the name of the question whether a service keeps its digest when its registry cannot be asked.
const AskKeepBuild = "keep-build"

// variable sets the mode if no flag does.
const variable = "CTL_RESOLVE_IMAGE"

// mode says when a registry is asked.
type mode string

const (
	always  mode = "always"
	changed mode = "changed"
	never   mode = "never"
	// verbatim is --no-resolve-image. Unlike never, it does not keep a digest.
	verbatim mode = "verbatim"
)

// PinFlag is the flag --resolve-image, with the environment variable that sets its default.
type PinFlag struct {
	flags    *pflag.FlagSet
	value    string
	verbatim bool
	mode     mode // set by Check
}

// AddFlag adds --resolve-image.
func (f *PinFlag) AddFlag(fs *pflag.FlagSet) {
	f.flags = fs
	fs.StringVar(&f.value, PinFlagName, string(always),
		"`WHEN` to pin images to the digests in their registries; overrides $"+variable+": always|changed|never")
}

// AddServiceFlags adds --resolve-image, and the flag --no-resolve-image of "docker service".
func (f *PinFlag) AddServiceFlags(fs *pflag.FlagSet) {
	f.AddFlag(fs)
	fs.BoolVar(&f.verbatim, "no-resolve-image", false, "use the image exactly as written: do not ask the registry, and do not keep a digest")
}

// Check determines the mode from the flags and the environment. It must be called before Requested and Apply.
func (f *PinFlag) Check(env *command.Env) error {
	source, value := "--"+PinFlagName, f.value
	if !f.flags.Changed(PinFlagName) {
		if given, _ := env.Lookup(variable); f.verbatim {
			value = string(never)
		} else if given != "" {
			source, value = "$"+variable, given
		}
	}

	choices := []string{string(always), string(changed), string(never)}
	n, err := values.ParseChoice(value, choices...)
	if err != nil {
		return cli.Usagef("%s: %v", source, err)
	}
	f.mode = mode(choices[n])

	switch {
	case f.verbatim && f.mode != never:
		return cli.Usagef("--no-resolve-image and --%s %s cannot be used together", PinFlagName, f.mode)
	case f.verbatim:
		f.mode = verbatim
	}
	return nil
}

// Requested reports whether the command line itself asks for digests.
func (f *PinFlag) Requested() bool {
	return f.flags.Changed(PinFlagName) && (f.mode == always || f.mode == changed)
}

// Apply sets the images and platforms of services. An image that cannot be resolved is used as written, with a warning, since it may exist
// only on the nodes. If its service is pinned, it keeps its digest instead, and the caller must ask the returned question.
func (f *PinFlag) Apply(ctx context.Context, env *command.Env, services ...Service) (command.Question, error) {
	failed, err := pin(f.mode, services, func(images []reference.Named) ([]Answer, error) {
		return lookUp(ctx, env, images), ctx.Err()
	})
	for _, line := range failed.warnings.lines() {
		env.Notef("warning: %s", line)
	}

	return command.Question{
		Name:   AskKeepBuild,
		Causes: failed.kept.lines(),
		Prompt: "Keep the running build?",
		WayOut: "to get the newest build, try again when the lookup works; to look up only new tags, pass --" + PinFlagName + " changed",
	}, err
}

// lookUp asks the registries of images, with the user's credentials.
func lookUp(ctx context.Context, env *command.Env, images []reference.Named) []Answer {
	config, err := Load(env.Environ, env.Lookup)
	if err != nil { // public images need no credentials
		env.Notef("warning: %v", err)
		config = &Config{}
	}

	if end, ok := ctx.Deadline(); ok { // leave time for the change itself
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Until(end)/2)
		defer cancel()
	}
	return config.Resolve(ctx, remote.DefaultTransport, images)
}
