package complete

import (
	"os"
	"strings"

	"github.com/spf13/cobra"
)

// copyPath completes an argument of cp. One of its two paths is local, and the other one is in a container, as in web:/etc/hosts.
func (r request) copyPath(before []string) ([]string, cobra.ShellCompDirective) {
	isSource := len(before) == 0
	mustBeLocal := !isSource && isInContainer(before[0])
	switch {
	case isInContainer(r.typed):
		return nil, cobra.ShellCompDirectiveNoFileComp
	case mustBeLocal || strings.Contains(r.typed, "/") || r.cmd.Parent().Name() != "service":
		return nil, cobra.ShellCompDirectiveDefault
	}

	words := r.names("service")
	if strings.LastIndex(r.typed, ".") > 0 {
		words = append(words, r.slots()...)
	}
	services, directive := r.offer(withSuffix(words, ":"))
	switch {
	case !isSource:
		return services, directive
	case len(services) == 0:
		return nil, cobra.ShellCompDirectiveDefault
	}

	// A shell offers files only if it gets no words, so they must be among the words.
	return r.offer(append(services, localFiles()...))
}

func isInContainer(path string) bool {
	name, _, hasColon := strings.Cut(path, ":")
	return hasColon && !strings.HasPrefix(name, ".") && !strings.Contains(name, "/")
}

// localFiles returns the names in the current directory. Those of directories end with a slash.
func localFiles() (names []string) {
	entries, _ := os.ReadDir(".") // without them, the services are still offered
	for _, entry := range entries {
		name := entry.Name()
		if entry.IsDir() {
			name += "/"
		}
		names = append(names, name)
	}
	return names
}
