package volumecall_test

import (
	"bytes"
	"io"
	"testing"

	"holdfast/internal/manager/engines/relay/volumecall"
)

// An archive and its result arrive whole, and no cut looks like the end.
func FuzzFrames(f *testing.F) {
	f.Add([]byte("first"), []byte{})
	f.Add([]byte{0, 0, 0, 0, 0, 0, 0, 0}, []byte("{}\n"))
	f.Fuzz(func(t *testing.T, first, second []byte) {
		var sent bytes.Buffer
		frames, want := volumecall.FrameWriter{To: &sent}, volumecall.Result{Files: 2}
		frames.Write(first)           //nolint:errcheck,gosec // a buffer never fails
		frames.Write(second)          //nolint:errcheck,gosec // see above
		frames.Close()                //nolint:errcheck,gosec // see above
		volumecall.Write(&sent, want) //nolint:errcheck,gosec // see above

		receive := func(data []byte) (archive []byte, r volumecall.Result, err error) {
			in := volumecall.NewReader(bytes.NewReader(data))
			if archive, err = io.ReadAll(&volumecall.FrameReader{From: in}); err == nil {
				r, err = volumecall.Read[volumecall.Result](in)
			}
			return archive, r, err
		}
		if archive, got, err := receive(sent.Bytes()); err != nil || got != want || string(archive) != string(first)+string(second) {
			t.Errorf("got %q, %+v, %v", archive, got, err)
		}
		for cut := range min(sent.Len(), 300) {
			if _, _, err := receive(sent.Bytes()[:cut]); err == nil {
				t.Errorf("a cut at %d of %d was accepted", cut, sent.Len())
			}
		}
		receive(first) //nolint:errcheck,gosec // any input may fail, but must not panic
	})
}
