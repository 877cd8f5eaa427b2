package taskexec

import (
	"fmt"
	"io"
	"path"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/cmd/ctl/internal/taskexec/archive"
	"holdfast/errkind"
)

// An engine copies files with only the volumes and bind mounts of a container. In place of any other mount, it reads and writes what lies
// beneath: an empty file or directory, or the files of the image.

// mountKind says what an engine's copy does with a mount.
type mountKind int

const (
	copied     mountKind = iota // a volume or a bind mount
	hiddenFile                  // a config or a secret
	hiddenDir                   // a tmpfs, or a file system of the kernel
)

// mount is a mount of a container.
type mount struct {
	kind mountKind
	what string // such as "the config site"
	path string // absolute, and without links
}

// mounts are all mounts of a container. No two have the same path.
type mounts []mount

// mountsOf returns the mounts of a container, at the paths that an engine gives them.
func mountsOf(spec *api.ContainerSpec, links *linkResolver) (mounts, error) {
	var own mounts
	for _, m := range spec.GetMounts() {
		kind := copied
		if m.Type == api.Mount_TMPFS {
			kind = hiddenDir
		}
		own = append(own, mount{kind, "the " + strings.ToLower(m.Type.String()) + " mount " + m.Target, m.Target})
	}
	addFile := func(what, defaultDir string, target *api.FileTarget) {
		switch {
		case target == nil: // a credential spec is not a file
		case path.IsAbs(target.Name):
			own = append(own, mount{hiddenFile, what, target.Name})
		default:
			own = append(own, mount{hiddenFile, what, path.Join(defaultDir, target.Name)})
		}
	}
	for _, c := range spec.GetConfigs() {
		addFile("the config "+c.ConfigName, "/", c.GetFile())
	}
	for _, s := range spec.GetSecrets() {
		addFile("the secret "+s.SecretName, "/run/secrets", s.GetFile())
	}
	all := mounts{ // every container has these
		{hiddenDir, "the tmpfs mount /dev", "/dev"},
		{hiddenDir, "the mount /proc", "/proc"},
		{hiddenDir, "the mount /sys", "/sys"},
	}
	for _, m := range own {
		var err error
		if m.path, err = links.resolve(m.path); err != nil {
			return nil, err
		}
		all = append(slices.DeleteFunc(all, func(beneath mount) bool { return beneath.path == m.path }), m)
	}
	return all, nil
}

// holding returns the innermost mount that has a path. For the container's own files, that is the zero mount, which is copied.
func (all mounts) holding(at string) (found mount) {
	for _, m := range all {
		if isWithin(at, m.path) && len(m.path) > len(found.path) {
			found = m
		}
	}
	return found
}

// leadsToCopied reports whether a volume or a bind mount is at or below a path.
func (all mounts) leadsToCopied(at string) bool {
	return slices.ContainsFunc(all, func(m mount) bool { return m.kind == copied && isWithin(m.path, at) })
}

// hides reports whether an engine's copy and the container have different files at a path. Both have the directories to mount on.
func (all mounts) hides(at string) bool {
	m := all.holding(at)
	return m.kind == hiddenFile || m.kind == hiddenDir && at != m.path && !all.leadsToCopied(at)
}

// hiddenIn returns the mounts whose files are missing in the copy of a path.
func (all mounts) hiddenIn(at string) mounts {
	around := all.holding(at)
	return slices.DeleteFunc(slices.Clone(all), func(m mount) bool { return m.kind == copied || m != around && !isWithin(m.path, at) })
}

// checkReadable fails if an engine can copy nothing of a source. given is the source as the user wrote it.
func (all mounts) checkReadable(at, given string) error {
	switch m := all.holding(at); {
	case m.kind == hiddenFile:
		return errkind.New(errkind.Refused, "%s is %s, and an engine cannot copy configs or secrets", given, m.what).
			WithHint("print the file with exec and cat instead")
	case m.kind == hiddenDir && !all.leadsToCopied(at):
		return errkind.New(errkind.Refused, "%s is in %s, which an engine cannot copy files from", given, m.what).
			WithHint("read the files with exec and cat or tar instead")
	}
	return nil
}

// checkWritable fails if a container would not see what is copied to a destination. given is the destination as the user wrote it.
func (all mounts) checkWritable(at, given string) error {
	switch m := all.holding(at); m.kind {
	case hiddenFile:
		return errkind.New(errkind.Refused, "%s is %s, which an engine cannot copy files to", given, m.what)
	case hiddenDir:
		return errkind.New(errkind.Refused, "%s is in %s, which an engine cannot copy files to", given, m.what)
	}
	return nil
}

// checkEntries fails if a container would not see all entries of an archive that is extracted into a directory.
func (all mounts) checkEntries(dir string, in io.Reader) error {
	var hidden string
	err := archive.List(in, func(entry string) {
		if at := path.Join(dir, entry); hidden == "" && all.hides(at) {
			hidden = at
		}
	})

	switch {
	case hidden != "":
		return all.checkWritable(hidden, hidden)
	case err != nil: // the engine knows more formats, such as xz
		return errkind.New(errkind.Invalid, "cannot check the archive for files that the container would not see: %v", err).
			WithHint("use a tar archive that is plain, or compressed with gzip or bzip2")
	}
	return nil
}

func isWithin(at, dir string) bool {
	return at == dir || strings.HasPrefix(at, strings.TrimSuffix(dir, "/")+"/")
}

// linkResolver resolves the symbolic links in the paths of a container. A file often has two paths, as in /run and /var/run.
type linkResolver struct {
	// follow returns the final target of a link, or the path itself if it is not a link.
	follow func(path string) (string, error)
	known  map[string]string // the results of follow
}

func newLinkResolver(follow func(path string) (string, error)) *linkResolver {
	return &linkResolver{follow: follow, known: map[string]string{}}
}

// resolve returns an absolute path without links. It asks for one element at a time, because an engine reports only a link at the end.
func (r *linkResolver) resolve(at string) (string, error) {
	resolved := "/"
	for element := range strings.FieldsFuncSeq(path.Join("/", at), func(c rune) bool { return c == '/' }) {
		next := path.Join(resolved, element)
		if r.known[next] == "" {
			target, err := r.follow(next)
			if errkind.Is(err, errkind.NotFound) { // the copy itself reports a missing source
				target = next
			} else if err != nil {
				return "", fmt.Errorf("could not check %s for mounts: %w", at, err)
			}
			r.known[next] = target
		}
		resolved = r.known[next]
	}
	return resolved, nil
}

// resolveSource is like resolve, but keeps a link at the end, which is copied as a link.
func (r *linkResolver) resolveSource(source string) (string, error) {
	dir, name := path.Split(source)
	dir, err := r.resolve(dir)
	return path.Join(dir, name), err
}
