package taskexec

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/errkind"
)

// mountedFile is a config or a secret in a container. An engine copies files without these mounts, so it sends what lies beneath one: an
// empty file, or the file of the image.
type mountedFile struct {
	what string // such as "the config site"
	path string
}

// mountedFiles returns the configs and secrets of a container, at the paths that an engine gives them.
func mountedFiles(spec *api.ContainerSpec) (all []mountedFile) {
	add := func(what, defaultDir string, target *api.FileTarget) {
		switch {
		case target == nil: // a credential spec is not a file
		case path.IsAbs(target.Name):
			all = append(all, mountedFile{what, target.Name})
		default:
			all = append(all, mountedFile{what, path.Join(defaultDir, target.Name)})
		}
	}
	for _, c := range spec.GetConfigs() {
		add("the config "+c.ConfigName, "/", c.GetFile())
	}
	for _, s := range spec.GetSecrets() {
		add("the secret "+s.SecretName, "/run/secrets", s.GetFile())
	}
	return all
}

// mountedBelow returns the files that are inside a source, with paths that are relative to it. It fails if the source is one of the files.
func mountedBelow(files []mountedFile, source string, links *linkResolver) (below []mountedFile, _ error) {
	if len(files) == 0 {
		return nil, nil
	}
	dir, name := path.Split(source) // a link at the end of the source is copied as a link
	dir, err := links.resolve(dir)
	if err != nil {
		return nil, err
	}
	resolved := path.Join(dir, name)
	for _, f := range files {
		at, err := links.resolve(f.path)
		if err != nil {
			return nil, err
		}
		if at == resolved {
			return nil, errkind.New(errkind.Refused, "%s is %s, and an engine cannot copy configs or secrets", source, f.what).
				WithHint("print the file with exec and cat instead")
		}
		relative, isInside := strings.CutPrefix(at, strings.TrimSuffix(resolved, "/")+"/")
		if isInside {
			below = append(below, mountedFile{f.what, relative})
		}
	}
	return below, nil
}

// checkWritable fails if a container would not see what is copied to a path. An engine writes beneath configs, secrets and tmpfs mounts.
func checkWritable(spec *api.ContainerSpec, destination string, links *linkResolver) error {
	const sharedMemory = "/dev/shm"
	covers := mountedFiles(spec)
	for _, m := range spec.GetMounts() {
		if m.Type == api.Mount_TMPFS {
			covers = append(covers, mountedFile{"in the tmpfs mount " + m.Target, m.Target})
		}
	}
	if isWithin(path.Join("/", destination), sharedMemory) { // other destinations need no lookup for it
		covers = append(covers, mountedFile{"in the tmpfs mount " + sharedMemory, sharedMemory})
	}
	for _, cover := range covers {
		at, err := links.resolve(cover.path)
		if err != nil {
			return err
		}
		resolved, err := links.resolve(destination)
		if err != nil {
			return err
		}
		if isWithin(resolved, at) && !isInOtherMount(spec, resolved, at) {
			return errkind.New(errkind.Refused, "%s is %s, which an engine cannot copy files to", destination, cover.what)
		}
	}
	return nil
}

// isInOtherMount reports whether a path is in a volume or a bind mount that is mounted at or below a directory.
func isInOtherMount(spec *api.ContainerSpec, at, dir string) bool {
	return slices.ContainsFunc(spec.GetMounts(), func(m *api.Mount) bool {
		target := path.Clean(m.Target)
		return m.Type != api.Mount_TMPFS && isWithin(target, dir) && isWithin(at, target)
	})
}

func isWithin(at, dir string) bool { return at == dir || strings.HasPrefix(at, dir+"/") }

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
				return "", fmt.Errorf("could not check %s for configs and secrets: %w", at, err)
			}
			r.known[next] = target
		}
		resolved = r.known[next]
	}
	return resolved, nil
}
