package taskexec

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"

	"github.com/moby/moby/api/types/container"
	"github.com/spf13/cobra"

	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/cmd/ctl/internal/taskexec/archive"
	"holdfast/errkind"
	"holdfast/internal/cli"
)

type cpOptions struct {
	noun
	followLink bool

	c      *client.Client
	target target
}

func (n noun) newCp() *cobra.Command {
	o := &cpOptions{noun: n}
	cmd := &cobra.Command{
		Use:   "cp [flags] SOURCE DESTINATION",
		Short: "Copy files between a task's container and this machine",
		Long: `Copy a file or a directory between a task's container and this machine. The image needs no programs for this.

Write the path in the container as ` + n.placeholder + `:PATH. If the destination is an existing directory, the source is
copied into it. To copy only the contents of a directory, end the source with "/.". Use "-" as the local path to read or
write a tar archive.

The copies belong to root in the container, and to you on this machine. You can also copy from a task that has ended, as
long as its node keeps the container. An engine cannot copy configs, secrets, or the files in /dev, /proc, /sys and
tmpfs mounts. ctl refuses such a path. Inside a directory, it skips them when reading, and copies nothing when writing.

ctl writes nothing outside the destination. It skips devices, and removes the setuid and setgid bits. A copied symbolic
link gets the date 1991-01-01, by which later copies recognize it. They follow it only if you write a slash after its
name, and if it leads to a directory below its own.

If the local destination is your own link to a directory, a regular file is copied into that directory. For any other
source, end the destination with a slash. On Windows, links get no such date, and the slash is always needed.`,
		Example: fmt.Sprintf("  ctl %s cp %s:/etc/nginx/nginx.conf .\n  ctl %[1]s cp ./site %[2]s:/usr/share/nginx", n.name, n.example),
		Args:    usage.ExactArgs(2),
		RunE:    n.env.RunLong(o.run),
	}
	cmd.Flags().BoolVarP(&o.followLink, "follow-link", "L", false, "if the source is a symbolic link, copy its target instead")
	return cmd
}

// splitRemote splits NAME:PATH. A local path that contains a colon must be absolute or begin with a dot.
func splitRemote(arg string) (name, remote string, ok bool) {
	name, remote, ok = strings.Cut(arg, ":")
	return name, remote, ok && !filepath.IsAbs(arg) && !strings.HasPrefix(arg, ".") && !strings.Contains(name, "/")
}

func (o *cpOptions) run(ctx context.Context, c *client.Client, args []string) (err error) {
	from, source, isDownload := splitRemote(args[0])
	to, destination, isUpload := splitRemote(args[1])
	name, transfer := from, func(ctx context.Context) error { return o.download(ctx, source, args[1]) }
	if isUpload {
		name, transfer = to, func(ctx context.Context) error { return o.upload(ctx, args[0], destination) }
	}
	switch {
	case isDownload == isUpload:
		return cli.Usagef("exactly one of the two paths must be in a container, as %s:PATH", o.placeholder)
	case args[0] == "" || args[1] == "" || isDownload && source == "" || isUpload && destination == "":
		return cli.Usagef("a path is empty")
	case args[1] == "-" && cli.IsTerminal(o.env.Streams.Out):
		return cli.Usagef("a tar archive is not written to a terminal; redirect the output")
	}
	o.c, o.orEnded = c, isDownload
	if o.target, err = o.findOne(ctx, c, name); err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	if err := transfer(ctx); err != nil || args[1] == "-" {
		return err
	}
	if o.env.OnlyConfirms() { // like docker cp, this is silent in a script
		o.env.Donef("Copied %s to %s.", args[0], args[1])
	}
	return nil
}

// stat describes a path in the container. With follow, it describes the target of a link, and returns the target's path.
func (o *cpOptions) stat(ctx context.Context, at string, follow bool) (stat container.PathStat, resolved string, err error) {
	begin := &holdfast.ContainerBegin{Operation: &holdfast.ContainerBegin_Stat{Stat: &holdfast.ContainerPath{Path: at}}}
	stream, err := o.open(ctx, o.c, o.target, begin)
	if err == nil {
		_, err = stream.Wait(io.Discard, io.Discard)
	}
	if err != nil {
		return stat, at, err
	}
	if err := json.Unmarshal(stream.PathStat, &stat); err != nil {
		return stat, at, fmt.Errorf("the engine's description of %s is not valid: %w", at, err)
	}
	if follow && stat.Mode&fs.ModeSymlink != 0 { // the engine has resolved all links in LinkTarget
		return o.stat(ctx, stat.LinkTarget, false)
	}
	return stat, at, nil
}

// links returns a resolver for the paths of the container.
func (o *cpOptions) links(ctx context.Context) *linkResolver {
	return newLinkResolver(func(at string) (string, error) {
		_, resolved, err := o.stat(ctx, at, true)
		return resolved, err
	})
}

// nameInside returns the name that a source gets inside an existing directory. It is "." if only the source's contents are copied.
func nameInside(source string) string {
	if name := path.Base(source); name != "/" && name != ".." {
		return name
	}
	return "."
}

func (o *cpOptions) download(ctx context.Context, source, destination string) (err error) {
	name := nameInside(source)
	if o.followLink {
		if _, source, err = o.stat(ctx, source, true); err != nil {
			return err
		}
	}
	if nameInside(source) == "." {
		source = strings.TrimSuffix(path.Join("/", source), "/") + "/." // so that the archive has a top directory
	}
	links := o.links(ctx)
	all, err := mountsOf(o.target.spec, links)
	if err != nil {
		return err
	}
	resolved, err := links.resolveSource(source)
	if err != nil {
		return err
	}
	if err := all.checkReadable(resolved, source); err != nil {
		return err
	}
	begin := &holdfast.ContainerBegin{Operation: &holdfast.ContainerBegin_CopyFrom{CopyFrom: &holdfast.ContainerPath{Path: source}}}
	stream, err := o.open(ctx, o.c, o.target, begin)
	if err != nil {
		return err
	}
	output := stream.Output()
	defer output.Close()
	in := o.without(all, resolved, output)
	defer in.Close()
	if destination == "-" {
		_, err := io.Copy(o.env.Streams.Out, in)
		return err
	}
	var stat container.PathStat
	if err := json.Unmarshal(stream.PathStat, &stat); err != nil {
		return fmt.Errorf("the engine's description of %s is not valid: %w", source, err)
	}
	return o.save(in, destination, name, stat.Mode)
}

// save extracts the archive of a source with the given name and mode to a local destination.
func (o *cpOptions) save(in io.Reader, destination, name string, source fs.FileMode) error {
	target, err := localTarget(destination, name, source)
	if err != nil {
		return err
	}
	if err := archive.Extract(in, target, source.IsDir(), o.skipped); err != nil {
		return fmt.Errorf("could not copy to %s: %w", destination, err)
	}
	_, err = io.Copy(io.Discard, in) // the end of the stream says whether the archive is complete
	return err
}

// without removes from an archive the files that mounts cover in the container, and names those mounts to the user.
func (o *cpOptions) without(all mounts, source string, in io.Reader) io.ReadCloser {
	hidden := all.hiddenIn(source)
	if len(hidden) == 0 {
		return io.NopCloser(in)
	}
	for _, m := range hidden {
		if m.kind == hiddenDir {
			o.env.Notef("skipped the files in %s, which an engine cannot copy", m.what)
			continue
		}
		relative := strings.TrimPrefix(strings.TrimPrefix(m.path, source), "/")
		o.env.Notef("skipped %s, which is %s; an engine cannot copy configs or secrets", relative, m.what)
	}
	r, w := io.Pipe()
	go func() {
		w.CloseWithError(archive.Omit(w, in, func(name string) bool { return all.hides(path.Join(source, name)) }))
	}()
	return r
}

func (o *cpOptions) skipped(name string) {
	o.env.Notef("skipped %s, which is not a regular file, a directory or a link", name)
}

func (o *cpOptions) upload(ctx context.Context, source, destination string) (err error) {
	if source == "-" {
		return o.sendChecked(ctx, destination, ".", o.env.Streams.In, "the standard input")
	}
	name := nameInside(filepath.ToSlash(source))
	if o.followLink {
		if source, err = filepath.EvalSymlinks(source); err != nil {
			return fmt.Errorf("could not read the source: %w", err)
		}
	}
	info, err := os.Lstat(source)
	if err != nil {
		return fmt.Errorf("could not read the source: %w", err)
	}
	stat, dir, err := o.stat(ctx, destination, true)
	isNew := errkind.Is(err, errkind.NotFound)
	switch {
	case isNew && !info.IsDir() && strings.HasSuffix(destination, "/"), err != nil && !isNew:
		return err
	case !isNew && !stat.Mode.IsDir() && info.IsDir():
		return errkind.New(errkind.Invalid, "a directory cannot be copied onto the file %s", destination)
	case isNew || !stat.Mode.IsDir():
		dir, name = path.Split(path.Join("/", dir))
	}
	r, w := io.Pipe()
	defer r.Close()
	go func() { w.CloseWithError(archive.Pack(w, source, name, o.skipped)) }()
	return o.sendChecked(ctx, dir, name, r, source)
}

// sendChecked is send for an archive whose top entry has a name, or "." for any entries. It sends nothing if the destination or
// an entry is in a hidden mount.
func (o *cpOptions) sendChecked(ctx context.Context, dir, name string, in io.Reader, what string) error {
	links, destination := o.links(ctx), path.Join(dir, name)
	all, err := mountsOf(o.target.spec, links)
	if err != nil {
		return err
	}
	resolvedDir, err := links.resolve(dir)
	if err != nil {
		return err
	}
	resolved, err := links.resolve(destination)
	if err != nil {
		return err
	}
	if err := all.checkWritable(resolved, destination); err != nil {
		return err
	}
	if len(all.hiddenIn(resolved)) == 0 {
		return o.send(ctx, dir, in, what)
	}

	// The last entry may be the hidden one, and a stream can be read only once.
	kept, err := os.CreateTemp("", "ctl-cp-")
	if err != nil {
		return fmt.Errorf("could not check %s: %w", what, err)
	}
	defer os.Remove(kept.Name()) //nolint:errcheck // the copy has its own result
	defer kept.Close()
	size, err := io.Copy(kept, in)
	if err != nil {
		return fmt.Errorf("could not read %s: %w", what, err)
	}

	if err := all.checkEntries(resolvedDir, io.NewSectionReader(kept, 0, size)); err != nil {
		return err
	}
	return o.send(ctx, dir, io.NewSectionReader(kept, 0, size), what)
}

// send extracts an archive into a directory of the container.
func (o *cpOptions) send(ctx context.Context, dir string, in io.Reader, what string) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	begin := &holdfast.ContainerBegin{Operation: &holdfast.ContainerBegin_CopyTo{CopyTo: &holdfast.ContainerCopyTo{Path: dir}}}
	stream, err := o.open(ctx, o.c, o.target, begin)
	if err != nil {
		return err
	}
	go sendInput(stream.SendArchive, in, what, cancel)
	_, err = stream.Wait(io.Discard, io.Discard)
	return causeOf(ctx, err)
}
