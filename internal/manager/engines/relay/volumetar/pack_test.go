//go:build linux

package volumetar

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"sync"
	"testing"

	"golang.org/x/sys/unix"
)

// meddler collects an archive, and runs a function before the first write.
type meddler struct {
	bytes.Buffer
	meddle func()
}

func (m *meddler) Write(p []byte) (int, error) {
	if m.Len() == 0 {
		m.meddle()
	}
	return m.Buffer.Write(p)
}

func TestChangesWhilePacking(t *testing.T) {
	needGNUTar(t)

	// Each change happens while Pack reads d/large.
	for name, change := range map[string]string{
		"the file grows":             "echo more >>d/large",
		"the file shrinks":           ": >d/large",
		"the file is overwritten":    "echo new | dd of=d/large conv=notrunc status=none",
		"the file vanishes":          "rm d/large",
		"a later file vanishes":      "rm d/next",
		"a later file is a link":     "rm d/next; ln -s ../a d/next",
		"a later file is a FIFO":     "rm d/next; mkfifo d/next",
		"a later link is a file":     "rm d/symlink; touch d/symlink",
		"a later directory vanishes": "rm -r e",
		"the directory vanishes":     "rm -r d",
		"a file appears":             "touch d/new",
		"a linked file changes":      "chmod 600 a; echo more >>a",
	} {
		for _, live := range []bool{false, true} {
			t.Run(fmt.Sprint(name, ", live=", live), func(t *testing.T) {
				source := tempDir(t)
				shell(t, source, `mkdir d e; touch a d/next e/f; ln a z; ln -s next d/symlink; head -c 1000000 /dev/urandom >d/large
					touch -d @1 d/large d`, nil)
				archive := meddler{meddle: func() { shell(t, source, change, nil) }}
				packed, packErr := Pack(&archive, source, live)
				unpacked, err := Unpack(bytes.NewReader(archive.Bytes()), tempDir(t))

				if live {
					must(t, errors.Join(packErr, err))
					if packed != unpacked {
						t.Errorf("Pack reports %+v, and Unpack %+v", packed, unpacked)
					}
					return
				}
				wantError(t, packErr, "changed while it was read")
				wantRefusal(t, err, "truncated")
				wantIncomplete(t, archive.Bytes())
			})
		}
	}
}

func wantIncomplete(t *testing.T, archive []byte) {
	t.Helper()
	tar := exec.Command("tar", "-tf", "-")
	tar.Stdin = bytes.NewReader(archive)
	if _, err := countEntries(archive); err == nil || tar.Run() == nil {
		t.Error("another tar accepts the archive")
	}
}

func TestPackOfAMissingDirectory(t *testing.T) {
	needGNUTar(t)
	var archive bytes.Buffer
	if _, err := Pack(&archive, t.TempDir()+"/missing", true); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("got %v", err)
	}
	wantIncomplete(t, archive.Bytes())
}

func TestPackReportsAFailedWrite(t *testing.T) {
	for _, contents := range []string{"", "head -c 1000000 /dev/zero >f"} {
		source := tempDir(t)
		shell(t, source, contents, nil)
		r, w := io.Pipe()
		must(t, r.Close())
		if _, err := Pack(w, source, false); !errors.Is(err, io.ErrClosedPipe) {
			t.Errorf("after %q: got %v", contents, err)
		}
	}
}

func TestPackOfAReadOnlyMount(t *testing.T) {
	target := tempDir(t)
	source := mounted(t, "tmpfs", "")
	ordinaryTree(t, source)
	writeSparse(t, source+"/sparse", 1<<40, 1<<30)
	must(t, unix.Mount("", source, "", unix.MS_REMOUNT|unix.MS_RDONLY, ""))
	roundTrip(t, source, target)
}

func TestLivePackAndMeasureBesideAWriter(t *testing.T) {
	source := tempDir(t)
	var writer sync.WaitGroup
	defer writer.Wait()
	done := make(chan struct{})
	defer close(done)

	// Most of these steps fail, depending on what the name is at the moment.
	steps := []func(path string) error{
		os.RemoveAll,
		func(path string) error { return os.MkdirAll(path+"/d/e", 0o755) },
		func(path string) error { return os.Truncate(path, 1<<30) },
		os.RemoveAll,
		func(path string) error { return os.Symlink("nowhere/else", path) },
		func(path string) error { return os.Rename(path, source+"/0") },
		func(path string) error { return os.Link(source+"/0", path) },
		os.RemoveAll,
		func(path string) error { return os.WriteFile(path, make([]byte, 10_000), 0o644) },
	}
	writer.Go(func() {
		for i := 0; ; i++ {
			select {
			case <-done:
				return
			default:
				steps[i%len(steps)](fmt.Sprint(source, "/", i%7)) //nolint:errcheck // see above
			}
		}
	})

	for range 500 {
		var archive bytes.Buffer
		_, err := Pack(&archive, source, true)
		must(t, err)
		must(t, readAll(archive.Bytes()))
		_, err = Measure(source)
		must(t, err)
	}
}
