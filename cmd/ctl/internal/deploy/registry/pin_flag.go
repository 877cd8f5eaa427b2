package registry

import (
	"context"
	"strings"
	"time"

	"github.com/distribution/reference"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/spf13/pflag"

	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/values"
	"holdfast/errkind"
	"holdfast/internal/terminal/cli"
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
//	err := f.Apply(ctx, env, registry.Service{Spec: spec, Stored: &service.Spec})

// PinFlagName is the name of the flag that selects the mode.
const PinFlagName = "resolve-image"

// variable sets the mode if no flag does.
const variable = "CTL_RESOLVE_IMAGE"

// mode says when a registry is asked.
type mode string

const (
	always  mode = "always"
	changed mode = "changed"
	never   mode = "never"
	// implicit is never when the user has not chosen it, and may be surprised that a digest stays.
	implicit mode = "implicit"
	// verbatim is --no-resolve-image. Unlike never, it does not keep a digest.
	verbatim mode = "verbatim"
)

// PinFlag is the flag --resolve-image, with the environment variable that sets its default.
type PinFlag struct {
	// Strict makes Apply fail if a tag cannot be resolved.
	Strict bool

	flags    *pflag.FlagSet
	value    string
	verbatim bool
	mode     mode // set by Check
}

// AddFlag adds --resolve-image.
func (f *PinFlag) AddFlag(fs *pflag.FlagSet) {
	f.flags = fs
	fs.StringVar(&f.value, PinFlagName, string(never),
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
		source = "$" + variable
		value, _ = env.Lookup(variable)
		if value == "" || f.verbatim {
			source, value = "", string(never)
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
	case source == "":
		f.mode = implicit
	}
	return nil
}

// Requested reports whether the command line itself asks for digests.
func (f *PinFlag) Requested() bool {
	return f.flags.Changed(PinFlagName) && (f.mode == always || f.mode == changed)
}

// Apply sets the images and platforms of services. An image that cannot be resolved causes a warning, and with
// Strict also an error.
func (f *PinFlag) Apply(ctx context.Context, env *command.Env, services ...Service) error {
	var unresolved []string
	notes, err := pin(f.mode, services, func(images []reference.Named) ([]Answer, error) {
		config, err := Load(env.Environ, env.Lookup)
		if err != nil {
			return nil, err
		}
		limited := ctx
		if end, ok := ctx.Deadline(); ok { // leave time for the change itself
			var cancel context.CancelFunc
			limited, cancel = context.WithTimeout(ctx, time.Until(end)/2)
			defer cancel()
		}
		answers := config.Resolve(limited, remote.DefaultTransport, images)
		for i, answer := range answers {
			if answer.Err != nil && !hasDigest(images[i]) { // otherwise only the platforms are missing
				unresolved = append(unresolved, reference.FamiliarString(images[i]))
			}
		}
		return answers, ctx.Err()
	})
	for _, note := range notes {
		env.Notef("%s", note)
	}
	if err == nil && f.Strict && len(unresolved) > 0 {
		return errkind.New(errkind.Invalid, "cannot resolve the digests of %s; nothing was changed", strings.Join(unresolved, ", ")).
			WithHint("try again when the registry answers, or omit --strict")
	}
	return err
}

// NoteSkipped names the unchanged tags that Apply has not looked up, where the user probably expects a newly pushed image, as with docker.
// These are all tags if a deployment has changed nothing, and otherwise "latest". A user who has chosen a mode needs no note.
func (f *PinFlag) NoteSkipped(env *command.Env, services []Service, hasChanges bool) {
	if f.mode != implicit || env.Quiet() {
		return
	}

	var r report
	for _, s := range services {
		// Apply has reported a digest that it has kept, and the engines pull a new tag anyway.
		image, isTagged := parse(imageOf(s.Spec)).(reference.NamedTagged)
		if !isTagged || hasDigest(image) || !s.unchanged(image, parse(imageOf(s.Stored))) {
			continue
		}
		if !hasChanges || image.Tag() == "latest" {
			r.skipped(image)
		}
	}

	for _, note := range r.lines() {
		env.Notef("%s", note)
	}
}
