//go:build linux

package volumetar

import (
	"bytes"
	"math"
	"os"
	"testing"

	"golang.org/x/sys/unix"
)

func TestMeasure(t *testing.T) {
	dir := tempDir(t)
	shell(t, dir, "mkdir d lost+found; head -c 1048576 /dev/urandom >d/f; ln d/f g; ln d/f h; ln -s / link", nil)
	writeSparse(t, dir+"/sparse", 1<<40, 1<<30)

	got, err := Measure(dir)
	must(t, err)
	if got.Files != 4 || got.Bytes < 1<<20 || got.Bytes > 1<<20+1<<18 || got.IsEmpty || got.FreeBytes <= 0 {
		t.Errorf("got %+v, want 4 files of about 1 MiB", got)
	}
}

func TestMeasureReportsTheRoom(t *testing.T) {
	for options, want := range map[string]Usage{
		"size=1m,nr_inodes=10": {FreeBytes: 1 << 20, FreeFiles: 9, IsEmpty: true},
		"size=0,nr_inodes=0":   {FreeBytes: math.MaxInt64, FreeFiles: -1, IsEmpty: true},
	} {
		t.Run(options, func(t *testing.T) {
			got, err := Measure(mounted(t, "tmpfs", options))
			if err != nil || got != want {
				t.Errorf("got %+v, %v, want %+v", got, err, want)
			}
		})
	}
}

func TestClearUndoesUnpack(t *testing.T) {
	withoutTimes := func(f *facts) { f.Atime, f.Mtime = "", "" }
	for _, tr := range awkwardTrees() {
		t.Run(tr.name, func(t *testing.T) {
			archive, _ := pack(t, tr.make(t))
			dir := tempDir(t)
			shell(t, dir, "mkdir lost+found; chmod 755 .", nil)
			want := blur(snapshot(t, dir), withoutTimes)

			_, err := Unpack(bytes.NewReader(archive), dir)
			must(t, err)
			must(t, os.WriteFile(dir+"/lost+found/f", nil, 0o600))
			must(t, Clear(dir))
			sameFiles(t, want, blur(snapshot(t, dir), withoutTimes))
		})
	}
}

func TestClearStopsAtAnotherFileSystem(t *testing.T) {
	dir := mounted(t, "tmpfs", "")
	must(t, os.Mkdir(dir+"/other", 0o755))
	must(t, unix.Mount("tmpfs", dir+"/other", "tmpfs", 0, ""))
	defer func() { must(t, unix.Unmount(dir+"/other", 0)) }()
	must(t, os.WriteFile(dir+"/other/f", nil, 0o600))

	wantError(t, Clear(dir), "another file system")
	_, err := os.Stat(dir + "/other/f")
	must(t, err)
}
