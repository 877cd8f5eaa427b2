package command

import (
	"fmt"
	"io"
	"os"

	"holdfast/errkind"
)

// maxData fits into a request, and is more than the cluster accepts. Smaller data is sent, so that the cluster can
// report its own limit.
const maxData = 4<<20 - 64<<10

// ReadData reads the data of an object from a file, or from standard input for "-".
func (e *Env) ReadData(name string) (data []byte, err error) {
	in := e.Streams.In
	if name == "-" {
		if e.Streams.InIsTerminal() {
			e.Notef("reading from the terminal; press Ctrl-D to finish")
		}
	} else {
		f, err := os.Open(name)
		if err != nil {
			return nil, err
		}
		defer f.Close()
		in = f
	}
	data, err = io.ReadAll(io.LimitReader(in, maxData+1))
	if err != nil {
		return nil, err
	}
	if len(data) > maxData {
		e := errkind.Field("spec.data", "%s is larger than %d bytes, the size limit of a request", name, maxData)
		e.Kind, e.Max = errkind.Limit, fmt.Sprintf("%d bytes", maxData)
		return nil, e
	}
	return data, nil
}
