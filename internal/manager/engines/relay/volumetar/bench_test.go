//go:build linux

package volumetar

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"testing"
)

// BenchmarkCopy compares a copy through a pipe with tar | tar. Unpack makes its copy durable, which tar does only with the added sync.
func BenchmarkCopy(b *testing.B) {
	needGNUTar(b)
	for _, volume := range []struct {
		name        string
		files, size int
	}{{"large", 1, 2 << 30}, {"small", 100_000, 4000}} {
		b.Run(volume.name, func(b *testing.B) {
			source, target := tempDir(b), tempDir(b)
			fillVolume(b, source, volume.files, volume.size)
			measure := func(name string, run func(b *testing.B)) {
				b.Run(name, func(b *testing.B) {
					b.SetBytes(int64(volume.files * volume.size))
					for b.Loop() {
						b.StopTimer()
						must(b, Clear(target))
						b.StartTimer()
						run(b)
					}
				})
			}

			pipeline := fmt.Sprintf("tar -C %s -cf - . | tar -xpf -", source)
			measure("volumetar", func(b *testing.B) { copyThroughPipe(b, source, target) })
			measure("tar", func(b *testing.B) { shell(b, target, pipeline, nil) })
			measure("tar+sync", func(b *testing.B) { shell(b, target, pipeline+"; sync -f .", nil) })
		})
	}
}

func fillVolume(b *testing.B, dir string, files, size int) {
	chunk := bytes.Repeat([]byte("data"), 1<<18)
	for i := range files {
		parent := fmt.Sprint(dir, "/", i/1000)
		must(b, os.MkdirAll(parent, 0o755))
		file, err := os.Create(fmt.Sprint(parent, "/", i))
		must(b, err)
		for left := size; left > 0; left -= len(chunk) {
			_, err := file.Write(chunk[:min(left, len(chunk))])
			must(b, err)
		}
		must(b, file.Close())
	}
}

func copyThroughPipe(b *testing.B, source, target string) {
	r, w, err := os.Pipe()
	must(b, err)
	packed := make(chan error)
	go func() {
		_, err := Pack(w, source, false)
		packed <- errors.Join(err, w.Close())
	}()

	_, err = Unpack(r, target)
	must(b, errors.Join(err, r.Close(), <-packed))
}
