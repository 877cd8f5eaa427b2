package supervised

import (
	"encoding/binary"
	"io"
)

// An engine ends the input of an exec in the same way whether it is complete or its connection is lost. A command must not take half a
// dump for the whole, so the input is in frames. Each begins with its length, and the last one is empty.
const (
	headerSize = 4
	frameSize  = 128 << 10
)

// Frame copies an input to w in frames. It writes the last frame only if the input ends without an error.
func Frame(w io.Writer, input io.Reader) error {
	for buffer := make([]byte, frameSize); ; {
		n, err := input.Read(buffer[headerSize:])
		if n > 0 {
			binary.BigEndian.PutUint32(buffer, uint32(n)) //nolint:gosec // at most a frame
			if _, err := w.Write(buffer[:headerSize+n]); err != nil {
				return err
			}
		}

		if err == io.EOF {
			_, err := w.Write(make([]byte, headerSize))
			return err
		}
		if err != nil {
			return err
		}
	}
}

// Unframe reverses Frame. It returns nil only if the input is complete.
func Unframe(w io.Writer, frames io.Reader) error {
	for header := make([]byte, headerSize); ; {
		if _, err := io.ReadFull(frames, header); err != nil {
			return err
		}
		size := int64(binary.BigEndian.Uint32(header))
		if size == 0 {
			return nil
		}
		if _, err := io.CopyN(w, frames, size); err != nil {
			return err
		}
	}
}
