package resource

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"holdfast/cmd/ctl/internal/command"
	"holdfast/internal/host/textfile"
)

// readFile reads a text file, or standard input for "-". It also returns how messages refer to that.
func readFile(env *command.Env, file string) (name, text string, err error) {
	if file == "-" {
		text, err = textfile.ReadFrom(env.Streams.In)
		return "standard input", text, err
	}
	text, err = textfile.Read(file)
	return file, text, err
}

// expandDirectories replaces each directory with the JSON and YAML files in it. It leaves out hidden files, such as those of editors.
func expandDirectories(paths []string) (files []string, _ error) {
	isDirectory := func(path string) bool {
		info, err := os.Stat(path)
		return path != "-" && err == nil && info.IsDir() // reading the file reports the error
	}

	for _, path := range paths {
		if !isDirectory(path) {
			files = append(files, path)
			continue
		}

		entries, err := os.ReadDir(path)
		if err != nil {
			return nil, err
		}
		before := len(files)
		for _, e := range entries {
			file := filepath.Join(path, e.Name())
			isManifest := slices.Contains([]string{".json", ".yaml", ".yml"}, strings.ToLower(filepath.Ext(file)))
			if isManifest && !strings.HasPrefix(e.Name(), ".") && !isDirectory(file) {
				files = append(files, file)
			}
		}
		if len(files) == before {
			return nil, fmt.Errorf("the directory %s has no files that end in .json, .yaml or .yml", path)
		}
	}
	return files, nil
}

func warn(env *command.Env, warnings []string) {
	for _, warning := range warnings {
		env.Notef("warning: %s", warning)
	}
}
