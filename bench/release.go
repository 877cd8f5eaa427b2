package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

// released names the managers of an earlier commit.
const released = "release"

// buildRelease builds the managerd of a commit of this repository, in a folder of its own below dir. If commit is the path of a program
// instead, it returns that.
func buildRelease(ctx context.Context, commit, dir string) (string, error) {
	if filepath.IsAbs(commit) {
		return commit, nil
	}
	source, archive := filepath.Join(dir, "source"), filepath.Join(dir, "source.tar")
	if err := os.Mkdir(source, 0o700); err != nil {
		return "", err
	}
	for _, command := range [][]string{
		{"git", "-C", "..", "archive", "--output", archive, "--end-of-options", commit},
		{"tar", "-x", "-f", archive, "-C", source},
	} {
		if out, err := exec.CommandContext(ctx, command[0], command[1:]...).CombinedOutput(); err != nil {
			return "", fmt.Errorf("get the source of %s: %w\n%s", commit, err, out)
		}
	}
	return buildManagerd(ctx, source, filepath.Join(dir, "managerd-"+released))
}
