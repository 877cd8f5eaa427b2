package taskexec

import (
	"errors"
	"os"
	"strings"
	"testing"
)

// A link from an earlier copy must not redirect the next one, and devices are never replaced.
func TestLocalTarget(t *testing.T) {
	t.Chdir(t.TempDir())
	err := errors.Join(
		os.Mkdir("dir", 0o700), os.WriteFile("file", nil, 0o600),
		os.Symlink("dir", "to-dir"), os.Symlink("file", "to-file"), os.Symlink("nothing", "dangling"),
	)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		destination, name string
		isDir             bool
		want, wantErr     string
	}{
		{destination: "new", name: "n", want: "new"},
		{destination: "new/", name: "n", isDir: true, want: "new"},
		{destination: "new/.", name: "n", isDir: true, want: "new"},
		{destination: "file", name: "n", want: "file"},
		{destination: "dir", name: "n", want: "dir/n"},
		{destination: "to-dir/", name: "n", want: "dir/n"},
		{destination: "to-dir/", name: ".", isDir: true, want: "dir"},
		{destination: "to-dir/new", name: "n", want: "dir/new"},
		{destination: "to-file", name: "n", wantErr: "is a symbolic link"},
		{destination: "to-dir", name: "n", wantErr: "is a symbolic link"},
		{destination: "to-dir", name: ".", isDir: true, wantErr: "is a symbolic link"},
		{destination: "dangling", name: "n", isDir: true, wantErr: "is a symbolic link"},
		{destination: "dangling/", name: "n", isDir: true, wantErr: "is a symbolic link"},
		{destination: ".", name: "to-dir", isDir: true, wantErr: "is a symbolic link"},
		{destination: "missing/../to-dir", name: "n", isDir: true, wantErr: "does not exist"},
		{destination: "new/", name: "n", wantErr: "does not exist"},
		{destination: "new/.", name: "n", wantErr: "does not exist"},
		{destination: "file", name: "n", isDir: true, wantErr: "onto the file"},
		{destination: os.DevNull, name: "n", wantErr: "neither"},
	} {
		got, err := localTarget(c.destination, c.name, c.isDir)
		if got != c.want || err != nil && !strings.Contains(err.Error(), c.wantErr) {
			t.Errorf("%+v: got %q, %v", c, got, err)
		}
	}
}
