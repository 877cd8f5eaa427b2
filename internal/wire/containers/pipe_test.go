package containers

import (
	"errors"
	"io"
	"testing"
	"testing/iotest"
	"testing/synctest"
)

func TestPipeDeliversEverythingBeforeItsEnd(t *testing.T) {
	for _, end := range []error{nil, io.ErrUnexpectedEOF} {
		synctest.Test(t, func(t *testing.T) {
			p := NewPipe()
			go func() {
				buffer := make([]byte, 3)
				for _, piece := range []string{"one", "", "two"} {
					if _, err := p.Write(buffer[:copy(buffer, piece)]); err != nil {
						t.Error(err)
					}
				}
				p.End(end)
			}()

			if got, err := io.ReadAll(iotest.OneByteReader(p)); string(got) != "onetwo" || !errors.Is(err, end) {
				t.Errorf("got %q and %v, want the end %v", got, err, end)
			}
		})
	}
}

func TestClosingAPipeEndsWhatWaits(t *testing.T) {
	for name, call := range map[string]func(*Pipe, []byte) (int, error){"Read": (*Pipe).Read, "Write": (*Pipe).Write} {
		synctest.Test(t, func(t *testing.T) {
			p := NewPipe()
			go func() {
				synctest.Wait()
				p.Close() //nolint:errcheck // it cannot fail
				p.End(nil)
			}()
			if _, err := call(p, make([]byte, 1)); !errors.Is(err, io.ErrClosedPipe) {
				t.Errorf("%s returns %v", name, err)
			}
		})
	}
}
