package taskexec

import (
	"errors"
	"io/fs"
	"os"
	"strings"
	"testing"
)

// A link is followed only into a directory, and devices are never replaced.
func TestLocalTarget(t *testing.T) {
	t.Chdir(t.TempDir())
	err := errors.Join(
		os.Mkdir("dir", 0o700), os.WriteFile("file", nil, 0o600),
		os.Symlink("dir", "to-dir"), os.Symlink("file", "to-file"), os.Symlink("nothing", "dangling"), os.Symlink("loop", "loop"),
	)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		destination, name string
		mode              fs.FileMode
		want, wantErr     string
	}{
		{destination: "new", name: "n", want: "new"},
		{destination: "new/", name: "n", mode: fs.ModeDir, want: "new"},
		{destination: "new/.", name: "n", mode: fs.ModeDir, want: "new"},
		{destination: "file", name: "n", want: "file"},
		{destination: "dir", name: "n", want: "dir/n"},
		{destination: "to-dir/", name: "n", want: "dir/n"},
		{destination: "to-dir/", name: ".", mode: fs.ModeDir, want: "dir"},
		{destination: "to-dir/new", name: "n", want: "dir/new"},
		{destination: "to-file", name: "n", wantErr: "is a symbolic link"},
		{destination: "to-dir", name: "n", want: "dir/n"},
		{destination: "to-dir", name: "n", mode: fs.ModeSymlink, wantErr: "is a symbolic link"},
		{destination: "dangling", name: "n", wantErr: "is a symbolic link"},
		{destination: "loop", name: "n", wantErr: "is a symbolic link"},
		{destination: "to-dir", name: ".", mode: fs.ModeDir, wantErr: "is a symbolic link"},
		{destination: "dangling", name: "n", mode: fs.ModeDir, wantErr: "is a symbolic link"},
		{destination: "dangling/", name: "n", mode: fs.ModeDir, wantErr: "is a symbolic link"},
		{destination: ".", name: "to-dir", mode: fs.ModeDir, wantErr: "is a symbolic link"},
		{destination: "missing/../to-dir", name: "n", mode: fs.ModeDir, wantErr: "does not exist"},
		{destination: "new/", name: "n", wantErr: "does not exist"},
		{destination: "new/.", name: "n", wantErr: "does not exist"},
		{destination: "file", name: "n", mode: fs.ModeDir, wantErr: "onto the file"},
		{destination: os.DevNull, name: "n", wantErr: "neither"},
	} {
		got, err := localTarget(c.destination, c.name, c.mode)
		if got != c.want || err != nil && !strings.Contains(err.Error(), c.wantErr) {
			t.Errorf("%+v: got %q, %v", c, got, err)
		}
	}
}
