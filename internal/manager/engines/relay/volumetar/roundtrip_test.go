//go:build linux

package volumetar

import (
	"bytes"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"

	"golang.org/x/sys/unix"
	"pgregory.net/rapid"
)

type tree struct {
	name      string
	needsRoot bool
	build     func(t *testing.T, dir string)
}

func script(text string) func(*testing.T, string) {
	return func(t *testing.T, dir string) { shell(t, dir, text, nil) }
}

// awkwardTrees are the trees that GNU tar can restore too.
func awkwardTrees() []tree {
	return []tree{
		{"empty", false, script("")},
		{"ordinary files", false, func(t *testing.T, dir string) { ordinaryTree(t, dir) }},
		{"sizes around blocks and buffers", false, script(`for n in 1 511 512 513 4096 262143 262144 262145 9000000; do
			head -c $n /dev/urandom >$n; done`)},
		{"hard links", false, script("touch f; mkdir d; ln f d/f; ln f g; ln -s f l; ln -P l m")},
		{"times", false, script(`touch -d @-1.25 before; touch -d @-0.5 just; touch -d @0 zero; touch -d @10000000000.000000001 late
			touch -a -d @5.5 zero; ln -s zero link; touch -h -d @7.000000007 link; touch -d @3.3 .`)},
		{"odd and long names", false, func(t *testing.T, dir string) {
			for _, name := range []string{"\xff\xfe", "new\nline", " ", "a=b", "...", "ü", strings.Repeat("\x80", 255), strings.Repeat("n", 98)} {
				must(t, os.WriteFile(filepath.Join(dir, name), []byte(name), 0o644))
			}
			must(t, os.Link(filepath.Join(dir, strings.Repeat("\x80", 255)), dir+"/\xfflink"))
			must(t, os.Symlink(strings.Repeat("\xff/", 2000), dir+"/link"))
		}},
		{"sparse files", false, func(t *testing.T, dir string) {
			writeSparse(t, dir+"/only a hole", 1<<40)
			writeSparse(t, dir+"/data at both ends", 1<<40+100, 0, 1<<40)
			writeSparse(t, dir+"/"+strings.Repeat("long", 50), 1<<30, 1<<20)
			var offsets []int64
			for i := range int64(200) {
				offsets = append(offsets, i<<16)
			}
			writeSparse(t, dir+"/many holes", 1<<30, offsets...)
		}},
		{"extended attributes", false, func(t *testing.T, dir string) {
			shell(t, dir, "mkdir d; touch f", nil)
			for _, path := range []string{dir, dir + "/d", dir + "/f"} {
				for name, value := range map[string]string{"user.empty": "", "user.a=b%3D": "\x00\n\xff", "user.long": strings.Repeat("v", 2000)} {
					must(t, unix.Setxattr(path, name, []byte(value), 0))
				}
			}
		}},
		{"ACLs", false, func(t *testing.T, dir string) {
			shell(t, dir, "touch f; mkfifo p; mkdir d", nil)
			for _, path := range []string{dir, dir + "/d", dir + "/f", dir + "/p"} {
				setACL(t, path, accessACL, someACL)
			}
			setACL(t, dir+"/d", defaultACL, someACL)
		}},
		{"owners and devices", true, script(`touch f; mkdir d; ln -s f l; mknod c c 1 3; mknod b b 4095 1048575; touch d/f
			chown -h 4000000000:3000000 f l c; chown 7:8 d b .; chmod 6755 f; chmod 0 d/f d; chmod 2711 .`)},
		{"attributes of root", true, func(t *testing.T, dir string) {
			shell(t, dir, "echo program >f; chown 5:5 f; ln -s f l; mkfifo p", nil)
			must(t, unix.Setxattr(dir+"/f", "security.capability", []byte(netCapability), 0))
			for _, path := range []string{dir, dir + "/f", dir + "/l", dir + "/p"} {
				must(t, unix.Lsetxattr(path, "trusted.overlay.opaque", []byte("y"), 0))
			}
		}},
	}
}

func (tr tree) make(t *testing.T) string {
	if tr.needsRoot {
		needRoot(t)
	}
	dir := tempDir(t)
	tr.build(t, dir)
	return dir
}

func TestCopiesAreExact(t *testing.T) {
	trees := append(awkwardTrees(),
		tree{"socket", false, func(t *testing.T, dir string) {
			must(t, unix.Mknod(dir+"/socket", unix.S_IFSOCK|0o640, 0))
			must(t, os.Link(dir+"/socket", dir+"/same"))
		}},
		tree{"small hole beside a block of attributes", false, func(t *testing.T, dir string) {
			writeSparse(t, dir+"/f", 100)
			must(t, unix.Setxattr(dir+"/f", "user.long", make([]byte, 2000), 0))
		}},
		tree{"attributes of read-only files", false, func(t *testing.T, dir string) {
			shell(t, dir, "mkdir d; touch f", nil)
			for _, path := range []string{dir, dir + "/d", dir + "/f"} {
				must(t, unix.Setxattr(path, "user.a", nil, 0))
				setACL(t, path, accessACL, someACL)
				must(t, unix.Chmod(path, 0o500))
			}
		}},
		tree{"children older than a default ACL", false, func(t *testing.T, dir string) {
			shell(t, dir, "mkdir -p d/e; touch f d/f; mkfifo d/p", nil)
			setACL(t, dir, defaultACL, someACL)
			setACL(t, dir+"/d", defaultACL, someACL)
		}},
		tree{"deeper than PATH_MAX", false, func(t *testing.T, dir string) {
			root, err := os.OpenRoot(dir)
			must(t, err)
			defer root.Close()
			deep := strings.Repeat(strings.Repeat("d", 200)+"/", 50)
			must(t, root.MkdirAll(deep, 0o750))
			must(t, root.WriteFile(deep+"file", []byte("deep"), 0o644))
			must(t, root.Symlink("file", deep+"link"))
			must(t, root.Link(deep+"file", "same"))
		}},
	)
	for _, tr := range trees {
		t.Run(tr.name, func(t *testing.T) {
			archive := roundTrip(t, tr.make(t), tempDir(t))
			if len(archive) > 12<<20 {
				t.Errorf("the archive has %d bytes", len(archive))
			}
		})
	}
}

func TestTargetsRootLeavesNoTrace(t *testing.T) {
	source, target := tempDir(t), tempDir(t)
	ordinaryTree(t, source)
	setACL(t, target, defaultACL, someACL)
	setACL(t, target, accessACL, someACL)
	must(t, unix.Setxattr(target, "user.old", nil, 0))
	must(t, unix.Chmod(target, 0o2555))
	roundTrip(t, source, target)
}

func TestAccessTimeOfASymbolicLink(t *testing.T) {
	source, target := tempDir(t), tempDir(t)
	shell(t, source, "ln -s nowhere link; touch -h -a -d @7.5 link", nil)
	archive, _ := pack(t, source)
	_, err := Unpack(bytes.NewReader(archive), target)
	must(t, err)

	var stat unix.Stat_t
	must(t, unix.Lstat(target+"/link", &stat))
	if got := formatTime(stat.Atim); got != "7.500000000" {
		t.Errorf("the access time is %s", got)
	}
}

func TestSummary(t *testing.T) {
	source := tempDir(t)
	shell(t, source, "mkdir d; printf 12345 >d/f; ln d/f g", nil)
	writeSparse(t, source+"/sparse", 1<<40, 1<<30)
	archive, packed := pack(t, source)
	if packed.Files != 4 || packed.Bytes != 5+4096 {
		t.Errorf("got %+v, want 4 files and 4101 bytes", packed)
	}

	// Neither the sizes of reads nor padding matter.
	padded := io.MultiReader(bytes.NewReader(archive), bytes.NewReader(make([]byte, 777)))
	unpacked, err := Unpack(iotest.DataErrReader(iotest.OneByteReader(padded)), tempDir(t))
	if err != nil || unpacked != packed {
		t.Errorf("got %+v, %v, want %+v", unpacked, err, packed)
	}
}

// A failure prints the seed, which -rapid.seed repeats.
func TestRandomTreesAreCopiedExactly(t *testing.T) {
	source, target := tempDir(t), tempDir(t)
	rapid.Check(t, func(t *rapid.T) {
		must(t, Clear(source))
		must(t, Clear(target))

		dirs, files := []string{source}, []string(nil)
		for i := range rapid.IntRange(0, 25).Draw(t, "files") {
			name := rapid.SliceOfN(rapid.ByteMin(1), 0, 120).Draw(t, "name")
			path := rapid.SampledFrom(dirs).Draw(t, "parent") + "/" + strings.ReplaceAll(string(name), "/", "_") + fmt.Sprint("-", i)
			if rapid.IntRange(0, 3).Draw(t, "is a directory") == 0 {
				must(t, os.Mkdir(path, 0o700))
				dirs = append(dirs, path)
			} else {
				drawFile(t, path, files)
				files = append(files, path)
			}
		}

		for _, path := range append(files, dirs...) {
			drawMetadata(t, path)
		}
		roundTrip(t, source, target)
	})
}

func drawFile(t *rapid.T, path string, earlier []string) {
	switch kind := rapid.SampledFrom([]string{"plain", "sparse", "symlink", "special", "hard link"}).Draw(t, "kind"); {
	case kind == "sparse":
		var offsets []int64
		for _, page := range rapid.SliceOfN(rapid.Int64Range(0, 1<<12), 0, 5).Draw(t, "pages") {
			offsets = append(offsets, page<<12)
		}
		writeSparse(t, path, rapid.Int64Range(0, 1<<34).Draw(t, "size"), offsets...)
	case kind == "symlink":
		must(t, os.Symlink(string(rapid.SliceOfN(rapid.ByteMin(1), 1, 300).Draw(t, "target")), path))
	case kind == "special":
		must(t, unix.Mknod(path, rapid.SampledFrom([]uint32{unix.S_IFIFO, unix.S_IFSOCK}).Draw(t, "type")|0o600, 0))
	case kind == "hard link" && len(earlier) > 0:
		must(t, os.Link(rapid.SampledFrom(earlier).Draw(t, "target"), path))
	default:
		must(t, os.WriteFile(path, bytes.Repeat([]byte(path[len(path)-3:]), rapid.IntRange(0, 100_000).Draw(t, "size")), 0o600))
	}
}

func drawMetadata(t *rapid.T, path string) {
	info, err := os.Lstat(path)
	must(t, err)
	if isRoot() {
		id := rapid.IntRange(0, math.MaxUint32-1)
		must(t, os.Lchown(path, id.Draw(t, "uid"), id.Draw(t, "gid")))
	}

	if info.Mode().IsRegular() || info.IsDir() {
		must(t, unix.Chmod(path, 0o700))
		if rapid.Bool().Draw(t, "has an attribute") {
			name := "user." + string(rapid.SliceOfN(rapid.ByteMin(1), 1, 20).Draw(t, "attribute"))
			must(t, unix.Setxattr(path, name, rapid.SliceOfN(rapid.Byte(), 0, 100).Draw(t, "value"), 0))
		}
	}
	if info.IsDir() && rapid.Bool().Draw(t, "has a default ACL") {
		setACL(t, path, defaultACL, someACL)
	}
	if info.Mode()&os.ModeSymlink == 0 {
		if rapid.Bool().Draw(t, "has an ACL") {
			setACL(t, path, accessACL, someACL)
		}
		must(t, unix.Chmod(path, rapid.Uint32Range(0, 0o7777).Draw(t, "mode")|0o500))
	}

	nanos := rapid.Int64Range(-1<<60, 1<<62)
	times := []unix.Timespec{unix.NsecToTimespec(nanos.Draw(t, "atime")), unix.NsecToTimespec(nanos.Draw(t, "mtime"))}
	must(t, unix.UtimesNanoAt(unix.AT_FDCWD, path, times, unix.AT_SYMLINK_NOFOLLOW))
}
