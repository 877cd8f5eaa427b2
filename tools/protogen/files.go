package main

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// find returns the files in a folder and below that end in suffix, sorted. Names are relative
// to root and use slashes.
func find(root, folder, suffix string) ([]string, error) {
	var out []string
	err := fs.WalkDir(os.DirFS(root), folder, func(name string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() && strings.HasSuffix(name, suffix) {
			out = append(out, name)
		}
		return err
	})
	return out, err
}

// findProtos returns the import names of the .proto files, grouped by folder.
func findProtos(root string) (map[string][]string, error) {
	names, err := find(root, "api", ".proto")
	if err != nil {
		return nil, err
	}
	folders := map[string][]string{}
	for _, name := range names {
		folders[path.Dir(name)] = append(folders[path.Dir(name)], module+"/"+name)
	}
	if len(folders) == 0 {
		return nil, errors.New("no .proto files under api")
	}
	return folders, nil
}

// findGenerated returns the names of the existing generated files.
func findGenerated(root string) ([]string, error) {
	var out []string
	for _, folder := range []string{"api", "internal/model/kinds"} {
		names, err := find(root, folder, ".pb.go")
		if err != nil {
			return nil, err
		}
		out = append(out, names...)
	}
	return out, nil
}

// compare returns an error if the existing files differ from the generated ones.
func compare(root string, files map[string]string, present []string) error {
	var wrong []string
	for _, name := range slices.Sorted(maps.Keys(files)) {
		got, err := os.ReadFile(filepath.Join(root, filepath.FromSlash(name)))
		switch {
		case errors.Is(err, fs.ErrNotExist):
			wrong = append(wrong, name+" is missing")
		case err != nil:
			return err
		case string(got) != files[name]:
			wrong = append(wrong, name+" is out of date")
		}
	}
	for _, name := range present {
		if _, ok := files[name]; !ok {
			wrong = append(wrong, name+" has no source")
		}
	}
	if len(wrong) > 0 {
		return fmt.Errorf("generated code is not current; run make generate\n\t%s", strings.Join(wrong, "\n\t"))
	}
	return nil
}

// write writes the generated files, and removes existing ones that are no longer generated.
func write(root string, files map[string]string, present []string) error {
	for name, content := range files {
		file := filepath.Join(root, filepath.FromSlash(name))
		if got, err := os.ReadFile(file); err == nil && string(got) == content {
			continue // keep the time of an unchanged file
		}
		if err := os.WriteFile(file, []byte(content), 0o644); err != nil {
			return err
		}
	}
	for _, name := range present {
		if _, ok := files[name]; ok {
			continue
		}
		if err := os.Remove(filepath.Join(root, filepath.FromSlash(name))); err != nil {
			return err
		}
	}
	return nil
}
